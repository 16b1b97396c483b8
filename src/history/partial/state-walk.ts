import { PRIMARY } from '../../codecs/definitions/check-index.js';
import { roleOf } from '../../codecs/schema/table-roles.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import { projectionsIn } from '../../log/system-catalog/projection-versions.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { inReadScope, type ReadScope } from '../../platform/async/read-scope.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { ConflictCheck } from '../../engine/views/live/conflict-check.js';
import type { ResultSource } from '../../engine/views/live/last-result.js';
import type { OpenTracked } from '../../engine/views/live/live-queries.js';
import { tablesOf } from '../../engine/views/read-set.js';
import type { PinnedState } from '../../engine/views/view.js';
import { LoadedRows } from '../loader/loaded-rows.js';
import type { PastStateParts } from '../past-states-feature.js';
import type { FurtherProjections } from '../recomputed/further-projections.js';
import { RecomputedTables } from '../recomputed/recomputed-tables.js';
import { PartialState } from './partial-state.js';
import { TableBatches } from '../loader/table-batches.js';
import { PastChanges } from '../loader/shared-keys.js';

/** A function of a view. */
export type AnyQuery = (view: never) => unknown;

/** The result of a query, and what it has read. */
export interface Evaluation extends ResultSource {
  readonly value: unknown;
  /** The tables that it has asked for, including those that the view has refused. */
  readonly opened: readonly string[];
}

/** The scope in which the program's functions of a past state run. */
export function pastScope({ settings }: { readonly settings: { readonly family: object } }): ReadScope {
  return { family: settings.family, kind: 'past' };
}

/** @throws `LazyResult`, `UntrackedRead`, and what the query throws */
export function evaluate(parts: PastStateParts, query: AnyQuery, state: PinnedState): Evaluation {
  const { liveQueries, views } = parts;
  let value: unknown;
  const opened: string[] = [];
  const substitute: PinnedState['substitute'] = (table, context) => {
    opened.push(table);
    return state.substitute?.(table, context);
  };
  const open: OpenTracked = (readSet) => views.trackedOn({ ...state, substitute }, readSet);
  const reads = liveQueries.readsOf((view) => (value = inReadScope(pastScope(parts), () => query(view))), open);
  return { value, reads, opened, tables: state.tables };
}

interface WalkOptions {
  /** The reader's name in `store.holders()`. */
  readonly label: string;
  readonly further?: FurtherProjections | undefined;
}

/** Follows a query forwards through the log, in one pass over the batches of the tables that it reads. */
export class StateWalk {
  offset: number;
  readonly #parts: PastStateParts;
  readonly #query: AnyQuery;
  readonly #pacer: Pacer;
  readonly #state: PartialState;
  readonly #recomputed: RecomputedTables;
  /** The last evaluation's tables that were recomputed, or refused because they cannot be. */
  #folded: readonly string[] = [];
  /** The changes since the last evaluation. */
  #changes: PastChanges;
  #batches: TableBatches;
  /** The tables of which `#batches` omits the updates of rows that the query has not read. */
  #filtered: readonly string[] = [];
  #reads = new ConflictCheck([]);
  /**
   * The last evaluation's tables that are unreadable at some offsets, and whether each was readable. That can change
   * without a row change, when a release that lacks the table's projection starts or stops writing.
   */
  #refusable: readonly (readonly [table: string, isReadable: boolean])[] = [];
  readonly #allBatches: BatchReader;
  readonly #rows: LoadedRows;

  constructor(parts: PastStateParts, query: AnyQuery, offset: number, { label, further }: WalkOptions, pacer: Pacer) {
    this.offset = offset;
    this.#parts = parts;
    this.#query = query;
    this.#changes = new PastChanges(parts.engine);
    this.#pacer = pacer;
    this.#state = new PartialState(parts.reconstruction, label, pacer);
    this.#recomputed = new RecomputedTables(parts, pacer, further);
    this.#batches = new TableBatches(parts.retained, [], pacer);
    this.#rows = new LoadedRows(parts.engine);
    this.#allBatches = parts.retained.reader(pacer);
  }

  /** Runs the query at the present offset. */
  *evaluate(): Steps<Evaluation> {
    if (this.#pacer.isDue()) yield this.#pacer.pause();
    const recomputed = this.#recomputed;
    recomputed.refresh();
    const query = (state: PinnedState) => settled(evaluate(this.#parts, this.#query, state));
    const work = (state: PinnedState) => recomputed.run(state, query, this.#folded);
    const result = yield* this.#state.run(this.offset, work, { changes: this.#changes });
    this.#changes = new PastChanges(this.#parts.engine);
    this.#reads = new ConflictCheck(result.reads);
    const recorded = recomputed.recordedAt(this.offset, result.opened);
    this.#folded = [...new Set(result.opened)].filter((table) => !recorded.includes(table));
    this.#refusable = recorded
      .map((table) => [table, this.#isReadable(table)] as const)
      .filter(([table, isReadable]) => !isReadable || roleOf(this.#parts, table).owner === 'projection');
    const tables = [...new Set([...this.#state.names, ...recomputed.recordedAt(this.offset, tablesOf(result.reads))])];
    this.#follow(tables, result);
    return result;
  }

  /** Moves to the next batch that may change the result, or else to `last`. Returns that batch, possibly partial. */
  *toNextChange(last: number): Steps<AnyBatch | undefined> {
    const { archive } = this.#parts.retained;
    const isWatching = this.#refusable.length + this.#folded.length > 0;
    const watched = this.#folded.length > 0 ? this.#allBatches : this.#batches.reader;
    while (this.offset < last) {
      const next = this.offset + 1;
      const batch = isWatching ? yield* watched.at(next) : (this.#batches.find(next) ?? (yield* this.#next(last)));
      if (batch === undefined) break;
      // On a shared log, only `inspectState` detects that a release lacked a projection.
      if (isWatching && archive !== undefined && projectionsIn(batch.sequences).length > 0)
        yield* archive.inspectState(batch.offset, this.#pacer);
      this.#pass(batch);
      if (!isWatching && batch.changes.length === 0) continue;
      if (yield* this.#changesReadRows(batch)) return batch;
      if (this.#refusable.some(([table, wasReadable]) => this.#isReadable(table) !== wasReadable)) return batch;
      if (isWatching && (yield* this.#isDiscontinuous(batch))) return batch;
    }
    this.offset = last;
    return undefined;
  }

  /** Moves to the last batch up to `last` that was made at a time or before. */
  *toTime(time: number, last: number): Steps<void> {
    const { retention } = this.#parts;
    const isLater = ({ offset, at }: AnyBatch): boolean => (retention.times.correctionOf(offset) ?? at) > time;
    let later = yield* this.#next(last);
    for (; later !== undefined && !isLater(later); later = yield* this.#next(last)) this.#pass(later);
    // Search the other tables' batches in between by time. Start with small steps, since the target may be very near.
    for (let end = later?.offset ?? last + 1, step = 1; this.offset + 1 < end; step *= 2) {
      const probe = this.offset + Math.min(step, Math.floor((end - this.offset) / 2));
      if (isLater(yield* this.#allBatches.at(probe))) end = probe;
      else this.offset = probe;
    }
  }

  close(): void {
    this.#state.close();
    this.#recomputed.close();
  }

  /** Makes sure that `#batches` has all changes of the tables that the state or the query's result depends on. */
  #follow(tables: readonly string[], { reads }: Evaluation): void {
    const isReadByKey = (table: string): boolean =>
      !this.#state.hasWholeTable(table) &&
      reads.every(({ index: { place } }) => place.table !== table || place.index === PRIMARY);
    if (tables.every((table) => this.#batches.tables.includes(table)) && this.#filtered.every(isReadByKey)) return;
    const isNeeded = (update: AnyChange): boolean => this.#state.needs(update) || this.#reads.isConflict(update);
    this.#filtered = tables.filter(isReadByKey);
    const filters = new Map(this.#filtered.map((table) => [table, isNeeded]));
    this.#batches = new TableBatches(this.#parts.retained, tables, this.#pacer, { updateFilters: filters });
  }

  #next(last: number): Steps<AnyBatch | undefined> {
    return this.#batches.first(this.offset + 1, last);
  }

  *#changesReadRows(batch: AnyBatch): Steps<boolean> {
    if (this.#folded.length === 0) return this.#reads.firstConflict(batch) !== undefined;
    // At a boundary, the query must go on with recorded rows. After a refusal, it gets the error, and may catch it.
    if (this.#recomputed.recordedAt(batch.offset, this.#folded).length > 0) return true;
    const refused: string[] = [];
    const converted = yield* this.#recomputed.convert(batch, this.#folded, (_, table) => refused.push(table));
    return refused.length > 0 || this.#reads.firstConflict(converted) !== undefined;
  }

  /** True if rows of the last evaluation may have changed without a change in the batch. */
  *#isDiscontinuous({ offset }: AnyBatch): Steps<boolean> {
    const tables = this.#refusable.map(([table]) => table);
    const { replays } = this.#parts.projectionPast;
    return (yield* replays.discontinuitiesBetween([offset - 1, offset], this.#pacer, tables)).length > 0;
  }

  #isReadable(table: string): boolean {
    const boundary = this.#recomputed.plan.boundaryOf(table);
    return typeof this.#parts.projectionPast.sourceOf(this.offset, table, boundary) === 'string';
  }

  #pass({ offset, changes }: AnyBatch): void {
    if (changes.length > 0)
      this.#changes.add(this.#rows.changes(changes.filter((change) => this.#state.needs(change))));
    this.offset = offset;
  }
}
