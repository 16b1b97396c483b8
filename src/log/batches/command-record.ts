import { sizeOf } from '../../codecs/values/plain-data.js';
import type { Meta } from '../batch.js';

/**
 * The property of a batch's `meta` that holds its recorded command.
 *
 * The record is in `meta`, so it is stored atomically with its batch, leaves memory with that batch, and is within
 * reach of an erasure. As a row, it would stay in memory and go into snapshots. As an event, it would keep `undo` from
 * reverting the batch.
 */
export const RECORDING = 'memoirRecord';

/** Removes the recorded command from `meta`. Use it wherever `meta` is kept outside its batch, or passed to a fold. */
export function withoutRecording(meta: Meta): Meta {
  if (meta[RECORDING] === undefined) return meta;
  const { [RECORDING]: _, ...rest } = meta;
  return rest;
}

/** What a record adds to the estimated size of its batch. */
export function recordBytes(meta: Meta): number {
  return meta[RECORDING] === undefined ? 0 : sizeOf(meta[RECORDING]);
}
