import { allowsIncomplete } from '../core/read-bounds.js';
import type { DiffQuery, HistoryQuery, PastSource } from '../engine/history/past-source.js';
import { historyOf, type RowRef } from '../engine/history/row-history.js';
import type { AnyBatch } from '../log/batch.js';
import { ResultLimit } from '../log/history/result-limit.js';
import type { Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import { certainDiff, certainHistory } from '../projections/past/earlier-reads.js';
import { refusalOf, staleProjectionOf, type CheckTable } from '../projections/past/refusals.js';
import { refuseStaleDiff, refuseStaleHistory } from '../projections/stale-history.js';
import { checkSingleRow, migratedDiff } from './migrated-changes.js';
import type { PastStateParts } from './past-states-feature.js';
import { recomputedHistory } from './recomputed/recomputed-changes.js';
import { withRecomputedTables } from './recomputed/recomputed-tables.js';
import { SlicedRead } from './sliced-read.js';

/** The past of a store with all features: with states outside memory, projections, releases and erasures. */
export class FullPast implements PastSource {
  readonly #parts: () => PastStateParts;
  readonly #warnOfSplit: CheckTable | undefined;

  /** @param warnOfSplit gets each table that a view, a batch, `history` or `diff` shows */
  constructor(parts: () => PastStateParts, warnOfSplit: CheckTable | undefined) {
    this.#parts = parts;
    this.#warnOfSplit = warnOfSplit;
  }

  *stateAt(offset: number, label: string, pacer: Pacer) {
    const parts = this.#parts();
    const { retention, reconstruction, projectionPast } = parts;
    const isInMemory = projectionPast.sourceOf(offset) === 'memory';
    const recorded = isInMemory ? retention.pinState(offset, label) : yield* reconstruction.rebuild(offset, pacer);
    return yield* withRecomputedTables(parts, recorded, pacer);
  }

  needsReplay(offset: number): boolean {
    return this.#parts().projectionPast.sourceOf(offset) === 'replay';
  }

  tableCheck(): CheckTable {
    const check = this.#parts().projectionPast.tableCheck();
    const warn = this.#warnOfSplit;
    if (warn === undefined) return check;
    return (table, offset) => {
      check(table, offset);
      warn(table, offset);
    };
  }

  canRead(table: string): boolean {
    const { projectionPast, log, logKind } = this.#parts();
    try {
      return refusalOf(projectionPast.tableCheck(), table, log.head) === undefined;
    } catch (error) {
      if (logKind.node?.awaitsRelease(error) === true) return false;
      throw error;
    }
  }

  awaitsRebuild(error: unknown): boolean {
    if (this.#parts().logKind.node?.awaitsRelease(error) === true) return true;
    const projection = staleProjectionOf(error);
    return projection !== undefined && this.#parts().rebuilds.isAwaited(projection);
  }

  *history(row: RowRef, query: HistoryQuery, pacer: Pacer) {
    this.#parts().refusedReads.check(row.table.name);
    const changes = yield* pastHistory(this.#parts(), row, query, pacer);
    const [first] = changes;
    if (first !== undefined)
      this.#warnOfSplit?.(row.table.name, first.before === undefined ? first.offset : first.offset - 1);
    return changes;
  }

  *diff(query: DiffQuery, pacer: Pacer) {
    const parts = this.#parts();
    const { from, to, tables = parts.engine.tables } = query;
    for (const table of tables.keys()) parts.refusedReads.check(table);
    const isLenient = allowsIncomplete(parts);
    if (!isLenient) yield* refuseStaleDiff(parts, query, pacer);
    const changes = yield* migratedDiff(parts, query, pacer);
    const warn = this.#warnOfSplit;
    // Also a table without changes, since a change of only the moved fields is missing.
    if (warn !== undefined && from !== to)
      for (const table of tables.keys()) for (const end of [from, to]) warn(table, end);
    return isLenient ? certainDiff(parts, [from, to], changes) : changes;
  }

  resultLimit(kind: 'history' | 'diff'): ResultLimit {
    return new ResultLimit(kind);
  }

  inspect({ offset, changes }: AnyBatch): void {
    const warn = this.#warnOfSplit;
    if (warn !== undefined) for (const { table } of changes) warn(table, offset);
  }

  checkChanges(table: string): void {
    this.#parts().refusedReads.check(table);
  }

  inSlices(work: (pacer: Pacer) => Steps<number>): Promise<number> {
    return new SlicedRead(this.#parts(), undefined).run(work);
  }

  trim(): void {
    this.#parts().reconstruction.trim();
  }
}

function* pastHistory(parts: PastStateParts, row: RowRef, query: HistoryQuery, pacer: Pacer) {
  const { from, to } = query;
  const boundary = parts.projectionPast.boundaries.get(row.table.name) ?? 0;
  const older =
    from > boundary ? [] : yield* recomputedHistory(parts, row, { ...query, to: Math.min(to, boundary) }, pacer);
  if (to <= boundary) return older;
  const range = { ...query, from: Math.max(from, boundary + 1) };
  const changes = yield* historyOf(parts, row, range, pacer);
  yield* checkSingleRow(parts, row, range.from, changes, pacer);
  if (allowsIncomplete(parts)) return older.concat(yield* certainHistory(parts, row.table.name, range, changes, pacer));
  yield* refuseStaleHistory(parts, row.table.name, range, changes, pacer);
  return older.concat(changes);
}
