import { tablesOf, type ReadSet } from '../../engine/views/read-set.js';
import type { StoreParts } from '../../core/store-parts.js';
import { erasureConflict, lastErasure } from '../../txn/metadata/erases.js';
import type { ReadConflict } from './read-conflict.js';

interface Reads {
  /** The offset of the state that was read. */
  readonly offset: number;
  readonly readSet: ReadSet;
  readonly hasReadStream: boolean;
}

/** Finds an erasure of data that a transaction may have read. Stream positions do not reveal erased events. */
export function erasedReads(
  { pending, committer, log }: StoreParts,
  { offset, readSet, hasReadStream }: Reads,
): ReadConflict | undefined {
  const source = { metadata: pending, committer, log };
  const erased = erasureConflict(source, offset, () => tablesOf(readSet.reads()));
  if (erased !== undefined)
    return { what: `batch ${erased.offset} erased values from ${erased.table}`, fields: erased };
  const last = lastErasure(source);
  if (!hasReadStream || last <= offset) return undefined;
  return { what: `batch ${last} erased values, which a stream may have had`, fields: { offset: last } };
}
