import { sizeOf } from '../codecs/values/plain-data.js';
import type { Meta } from './batch.js';

/** The property of a batch's `meta` that holds its recorded command. */
export const RECORDING = 'memoirRecord';

/** A record belongs to its batch alone. Whatever keeps `meta` elsewhere, or passes it to a fold, takes this. */
export function withoutRecording(meta: Meta): Meta {
  if (meta[RECORDING] === undefined) return meta;
  const { [RECORDING]: _, ...rest } = meta;
  return rest;
}

/** What a record adds to the estimated size of its batch. */
export function recordBytes(meta: Meta): number {
  return meta[RECORDING] === undefined ? 0 : sizeOf(meta[RECORDING]);
}
