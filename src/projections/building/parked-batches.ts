import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Change } from '../../log/batch.js';
import { MemoirError } from '../../platform/errors.js';

/** A batch that a projection skipped because one of its folds failed on it. */
export interface Parked {
  readonly offset: number;
  readonly error: MemoirError;
  /**
   * Set if only this change was skipped, not a whole batch. This happens while a projection is built with
   * `from: 'rows'`, where each row is folded as an insert at the offset at which it was read. Snapshots do not store
   * this property, so it is absent after a restart from a snapshot.
   */
  readonly change?: Change<Tables>;
}

/** Adds a parked batch. @throws its error if none may be parked; `ProjectionFailed` if `parkedMax` are already */
export function withParked(
  parked: readonly Parked[],
  added: Parked,
  { parkedMax }: { readonly parkedMax: number },
): readonly Parked[] {
  if (parked.length < parkedMax) return [...parked, added];
  const { error, offset } = added;
  if (parkedMax === 0) throw error;
  const { projection } = error;
  throw new MemoirError(
    'ProjectionFailed',
    `${projection} has stopped: it has parked ${parkedMax} batches (parkedMax) and cannot fold another. Fix its ` +
      `folds. ${error.message}`,
    { cause: error, limit: parkedMax, ...(projection !== undefined && { projection }), offset },
  );
}
