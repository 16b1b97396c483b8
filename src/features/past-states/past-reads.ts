import type { PastChecks } from '../../core/store-parts.js';
import { historyOf } from '../../engine/history/row-history.js';
import { ResultLimit } from '../../log/history/result-limit.js';
import { diffWithoutRemovals, historyWithoutRemovals } from '../../projections/past/removed-versions.js';
import { warnOfStaleDiff, withoutStaleChanges } from '../../projections/stale-history.js';
import { checkSingleRow, migratedDiff } from './migrated-changes.js';
import type { PastStateParts } from './past-states-feature.js';
import { recomputedHistory } from './recomputed/recomputed-changes.js';
import { withRecomputedTables } from './recomputed/recomputed-tables.js';

/** Extends `asOf`, `history` and `diff` of the core to states outside memory, projections, releases and erasures. */
export function addPastReads(parts: PastStateParts): PastChecks {
  const { views, retention, reconstruction, projectionPast } = parts;
  views.needsReplay = (offset) => projectionPast.sourceOf(offset) === 'replay';
  views.pastState = function* (offset, label, pacer) {
    const isInMemory = projectionPast.sourceOf(offset) === 'memory';
    const recorded = isInMemory ? retention.pinState(offset, label) : yield* reconstruction.rebuild(offset, pacer);
    return yield* withRecomputedTables(parts, recorded, pacer);
  };
  return {
    resultLimit: (kind) => new ResultLimit(kind),
    *history(row, query, pacer) {
      const { from, to } = query;
      const boundary = projectionPast.boundaries.get(row.table.name) ?? 0;
      const older =
        from > boundary ? [] : yield* recomputedHistory(parts, row, { ...query, to: Math.min(to, boundary) }, pacer);
      if (to <= boundary) return older;
      const range = { ...query, from: Math.max(from, boundary + 1) };
      const changes = yield* historyOf(parts, row, range, pacer);
      yield* checkSingleRow(parts, row, range.from, changes, pacer);
      const current = yield* withoutStaleChanges(parts, row.table.name, range, changes, pacer);
      return older.concat(historyWithoutRemovals(parts, row.table.name, range, current));
    },
    *diff(from, to, pacer) {
      yield* warnOfStaleDiff(parts, from, to, pacer);
      return diffWithoutRemovals(parts, [from, to], yield* migratedDiff(parts, from, to, pacer));
    },
  };
}
