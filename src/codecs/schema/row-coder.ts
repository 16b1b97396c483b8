import { getOrInsert } from '../../platform/collections/maps.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { Shape } from '../shapes/shape.js';
import type { ByteCodec, RowCoder } from './byte-codec.js';

/** Room for about 500 tables. A coder takes some 20 times as many bytes as the text of its shape. */
const TEXT_LENGTH_MAX = 1 << 18;

const coders = new WeakMap<ByteCodec, TextCache<RowCoder>>();

/** As `codec.coder`, but compiled once for equal shapes, whether they come from definitions or from files. */
export function rowCoder(codec: ByteCodec, shape: Shape, namespace: string): RowCoder {
  const ofCodec = getOrInsert(coders, codec, () => new TextCache(TEXT_LENGTH_MAX));
  return ofCodec.get(`${namespace} ${shapeToJson(shape)}`, () => codec.coder(shape, namespace));
}
