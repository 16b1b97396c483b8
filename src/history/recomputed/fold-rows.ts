import type { Steps } from '../../platform/async/steps.js';
import { sharingGuard } from '../../platform/runtime/purity-guard.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { insertBatches } from '../../projections/building/standalone-projection.js';
import { rowsOf } from '../../engine/tables/copy-rows.js';
import type { PastStateParts } from '../past-states-feature.js';
import type { FoldCursor } from './fold-cursor.js';

/** Runs folds, which must not write to the store. The read itself may be a part of a transaction. */
export function runFolds({ transactions }: PastStateParts, folds: () => void): void {
  sharingGuard(transactions.isRunning ? folds : () => transactions.forbidDuring(folds));
}

/** Fills an empty cursor of projections with `from: 'rows'`, from the rows that their inputs had at its offset. */
export function* foldRows(parts: PastStateParts, cursor: FoldCursor, pacer: Pacer): Steps<void> {
  const { retention, retained, reconstruction, projectionPast } = parts;
  const { offset, group } = cursor;
  const at = offset < retained.retainedFrom ? 0 : (yield* retained.reader(pacer).at(offset)).at;
  retained.checkState(offset, pacer);
  const state =
    projectionPast.sourceOf(offset) === 'memory'
      ? retention.pinState(offset, 'a recomputed projection')
      : yield* reconstruction.rebuild(offset, pacer);
  try {
    for (const name of group.inputs) {
      projectionPast.tableCheck()(name, offset);
      state.checkTable?.(name);
      const table = state.tables.get(name)!;
      for (const batch of insertBatches(table, rowsOf(table, state.version), { offset, at })) {
        runFolds(parts, () => cursor.fold(batch));
        if (pacer.isDue()) yield pacer.pause();
      }
    }
    cursor.changes = undefined;
  } finally {
    state.release();
  }
}
