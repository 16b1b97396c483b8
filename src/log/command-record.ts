import { sizeOf } from '../codecs/values/plain-data.js';
import type { Meta } from './batch.js';

/** The property of a batch's `meta` that holds its recorded command. */
export const RECORD = 'memoirRecord';

/** A record belongs to its batch alone. Whatever keeps `meta` elsewhere, or passes it to a fold, takes this. */
export function withoutRecord(meta: Meta): Meta {
  if (meta[RECORD] === undefined) return meta;
  const { [RECORD]: _, ...rest } = meta;
  return rest;
}

/** What a record adds to the estimated size of its batch. */
export function recordBytes(meta: Meta): number {
  return meta[RECORD] === undefined ? 0 : sizeOf(meta[RECORD]);
}
