// An undo reverts the changes that a batch made in the store, but that batch may have made different ones in the fork.

import { isPlainObject } from '../../../codecs/values/plain-data.js';
import { createBatch, type AnyBatch } from '../../../log/batch.js';
import { platform } from '../../../platform/platform.js';
import type { Steps } from '../../../platform/async/steps.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { invertChange } from '../../../engine/tables/diff.js';
import { EXACT } from '../report/comparison.js';
import { isProgramTable, programChanges } from './program-changes.js';
import type { ReplayTarget } from './replay-target.js';

/**
 * Returns the batch to merge. An undo of a batch that differs in the fork is rewritten to revert the fork's changes.
 * Returns undefined if the correct undo cannot be determined.
 */
export function* batchToMerge(target: ReplayTarget, batch: AnyBatch): Steps<AnyBatch | undefined> {
  const { link, parts, firstDifference } = target;
  const { undoes, undoesRange } = batch.meta;
  if (isPlainObject(undoesRange)) return Number(undoesRange['to']) < firstDifference ? batch : undefined;
  if (typeof undoes !== 'number' || undoes < firstDifference || undoes >= batch.offset) return batch;
  const replayed = target.batchFor(undoes);
  if (replayed === undefined || undoes < link.parent.retained.retainedFrom) return undefined;
  const original = yield* link.parentBatches(new TimeSlice(platform)).at(undoes);

  const inverseOf = (one: AnyBatch) => programChanges(parts, one).map(invertChange);
  // The events and further changes of an undo come from `compensate`, which got the original batch.
  if (batch.events.length > 0 && !EXACT.sameEvents(original.events, replayed.events)) return undefined;
  if (EXACT.identicalChanges(inverseOf(original), inverseOf(replayed))) return batch;
  if (!EXACT.identicalChanges(inverseOf(original), programChanges(parts, batch))) return undefined;
  const others = batch.changes.filter(({ table }) => !isProgramTable(parts, table));
  return createBatch({ ...batch, changes: [...inverseOf(replayed), ...others] });
}
