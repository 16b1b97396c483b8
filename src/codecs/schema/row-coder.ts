import { TextCache } from '../../platform/collections/text-cache.js';
import { shapeToJson } from '../shapes/shape-json.js';
import type { Shape } from '../shapes/shape.js';
import type { ByteCodec, RowCoder } from './byte-codec.js';

/** Limits the coder cache to about 500 tables. A coder takes about 20 times the memory of its shape's JSON. */
const TEXT_LENGTH_MAX = 1 << 18;

const coders = new WeakMap<ByteCodec, TextCache<RowCoder>>();

/** As `codec.coder`, but compiled once for equal shapes, whether they come from definitions or from files. */
export function rowCoder(codec: ByteCodec, shape: Shape, namespace: string): RowCoder {
  const ofCodec = coders.getOrInsertComputed(codec, () => new TextCache(TEXT_LENGTH_MAX));
  return ofCodec.get(`${namespace} ${shapeToJson(shape)}`, () => codec.coder(shape, namespace));
}
