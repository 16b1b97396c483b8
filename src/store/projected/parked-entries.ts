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

/** The entry of a batch that the projection had skipped before its snapshot was taken. */
export function parkedBefore(projection: string, offset: number): Parked {
  const message =
    `${projection} could not fold batch ${offset} and skipped it before the snapshot was taken: fix the fold, and ` +
    'call `project` without the snapshot';
  return { offset, error: new MemoirError('ProjectionFailed', message, { projection, offset }) };
}

export function incompleteSnapshotError(projection: string, parked: readonly Parked[]): MemoirError {
  const { offset } = parked[0]!;
  const message =
    `the snapshot of ${projection} lacks parked batches, from batch ${offset} on, and the log lacks the first ` +
    `batches for a rebuild. To accept that, call \`project\` with a \`parkedMax\` of at least ${parked.length}`;
  return new MemoirError('ProjectionFailed', message, { projection, offset });
}
