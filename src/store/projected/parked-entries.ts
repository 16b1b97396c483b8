import { MemoirError } from '../../platform/errors.js';
import type { Parked } from '../../projections/building/parked-batches.js';

export interface ParkedEntry extends Parked {
  /** True if an erasure has removed its `change`. */
  readonly hadChange?: boolean;
}

export function isWholeBatch({ change, hadChange }: ParkedEntry): boolean {
  return change === undefined && hadChange !== true;
}

/** Removes a parked entry's row and error, since both may contain erased values. */
export function withoutValues(entry: ParkedEntry, projection: string): ParkedEntry {
  const { offset } = entry;
  const message = `${projection} could not fold batch ${offset}. An erasure removed the details: replay it to see them`;
  const error = new MemoirError('ProjectionFailed', message, { reason: 'HistoryErased', projection, offset });
  return { offset, error, hadChange: !isWholeBatch(entry) };
}
