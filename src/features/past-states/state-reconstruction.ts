import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { BatchReader } from '../../log/history/archive.js';
import type { Feed, Listener } from '../../log/memory/feed.js';
import { MemoirError } from '../../platform/errors.js';
import { SYNC, type Pacer } from '../../platform/scheduling/pacer.js';
import { runStepsNow, type Steps } from '../../platform/async/steps.js';
import { readableAt, type IndexRegistry } from '../../engine/indexes/index-registry.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { PinnedState } from '../../engine/views/view.js';
import { replaceRowsInSteps, rowsOf } from '../../engine/tables/copy-rows.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { definitionsOf } from '../../engine/tables/engine-definitions.js';
import { Engine } from '../../engine/tables/engine.js';
import { checkEngine } from '../consistency/check-engine.js';
import { MERGE_THRESHOLD } from '../snapshots/merge/net-rows.js';
import { Checkpoints, type CheckpointParts } from './checkpoints.js';
import { LoadedRows } from './loaded-rows.js';
import { netChanges } from './net-changes.js';
import { FoldCache } from './recomputed/fold-cache.js';
import { ReplayedRange } from './replayed-range.js';
import type { HistorySettings } from '../../engine/history/retention.js';
import { TableCache } from './partial/table-cache.js';
import { TableLoader } from './partial/table-loader.js';
import {
  fromFirstUsable,
  isUnreadable,
  oldestSource,
  paced,
  preferContinuous,
  stateSources,
  type ChangesAfter,
  type StateSource,
  type StateSourceParts,
} from './state-sources.js';

export interface StateReconstructionParts extends CheckpointParts, StateSourceParts {
  readonly feed: Feed;
  readonly history: HistorySettings;
}

/** Each cached range is a copy of the tables, with the row versions of up to `checkpointEvery` batches. */
const RANGES_MAX = 2;

/**
 * Rebuilds past states whose row versions are not in the store's engine: loads the nearest available state into another
 * engine, and replays the batches from there. Each engine has a range of states and is cached, since a reader often
 * asks for a neighbouring state next.
 */
export class StateReconstruction implements Listener {
  readonly checkpoints: Checkpoints;
  /** Past states of single tables, for reads that need no whole state. */
  readonly tables: TableCache;
  /** Past states of recomputed projections. */
  readonly folds: FoldCache;
  readonly parts: StateReconstructionParts;
  /** The most recently used one comes first. */
  #ranges: readonly ReplayedRange[] = [];
  #isBusy = false;
  /** Unsubscribes from the feed. Set while there are cached ranges. */
  #unsubscribe: (() => void) | undefined;

  constructor(parts: StateReconstructionParts) {
    this.parts = parts;
    this.checkpoints = new Checkpoints(parts);
    this.tables = new TableCache(parts);
    this.folds = new FoldCache(parts.retained);
    // Without a limit of `history.batches`, all states stay in memory and checkpoints are not needed.
    if (parts.history.batches !== Infinity) parts.feed.add(this.checkpoints);
  }

  get ranges(): readonly ReplayedRange[] {
    return this.#ranges;
  }

  /** The state at an offset; the log must have the next batch. It pins nothing, so it needs no release. */
  stateAt(offset: number): PinnedState {
    return runStepsNow(this.rebuild(offset, SYNC));
  }

  /** Like `stateAt`, with pauses if the pacer allows them. */
  *rebuild(offset: number, pacer: Pacer): Steps<PinnedState> {
    const range = yield* this.#withoutCallbacks(this.#rangeWith(offset, pacer), pacer);
    this.#ranges = [range, ...this.#ranges.filter((other) => other !== range)].slice(0, RANGES_MAX);
    this.#unsubscribe ??= this.parts.feed.add(this);
    return range.stateAt(offset);
  }

  /** True if a range has the tables and indexes that a view at an offset can read. */
  #canShow(offset: number, { indexes }: ReplayedRange): boolean {
    return isSame(indexes, this.#indexesAt(offset));
  }

  /**
   * Runs a reconstruction, and refuses a nested one from a callback of a table definition. Asynchronous work needs no
   * such guard, because it has exclusive use of its range.
   */
  *#withoutCallbacks<A>(work: Steps<A>, { isSync }: Pacer): Steps<A> {
    if (!isSync) return yield* work;
    if (this.#isBusy) throw new MemoirError('NestedTransaction', 'a table callback used asOf; it may only use its row');
    this.#isBusy = true;
    try {
      return yield* work;
    } finally {
      this.#isBusy = false;
    }
  }

  /** Call when values were erased from batches: the rebuilt states may have them. */
  forget(): void {
    this.dropCaches();
    this.checkpoints.reset();
    this.parts.retained.archive?.forget();
  }

  dropCaches(): void {
    this.tables.clear();
    this.folds.clear();
    this.#keep([]);
  }

  check(): void {
    for (const { engine } of this.#ranges) checkEngine(engine);
  }

  deliver(): void {
    this.trim();
  }

  trim(): void {
    this.checkpoints.trim();
    this.tables.trim();
    this.#keep(this.#ranges.filter(({ newest }) => newest >= this.parts.retained.retainedFrom - 1));
  }

  reset(): void {
    this.#keep([]);
  }

  #keep(ranges: readonly ReplayedRange[]): void {
    this.#ranges = ranges;
    if (ranges.length > 0) return;
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  *#rangeWith(offset: number, pacer: Pacer): Steps<ReplayedRange> {
    const { retained, retention } = this.parts;
    const { checkpointEvery } = retention;
    if (retained.archive !== undefined) yield* retained.archive.inspectState(offset, pacer);
    const ranges = this.#ranges.filter((range) => this.#canShow(offset, range));
    const cached = ranges.find((one) => one.has(offset));
    if (cached !== undefined) return cached;
    // A range can be extended only if the log still has the batch after it.
    const oldest = oldestSource(this.parts, offset, pacer);
    const near = ranges.find((one) => one.newest >= oldest && one.canReach(offset, checkpointEvery));
    if (near === undefined) return yield* this.#newRange(offset, checkpointEvery, pacer);
    // Take the range out of the cache, so that no other reader extends it meanwhile.
    this.#ranges = this.#ranges.filter((other) => other !== near);
    if (yield* this.#hasDiscontinuity(near.oldest, offset, pacer))
      return yield* this.#newRange(offset, checkpointEvery, pacer);
    yield* near.extendTo(offset, this.#batchReader(pacer));
    return near;
  }

  /**
   * A range that ends at an offset. If the nearest state is of no use, or the batches from there cannot be read, it
   * tries others.
   *
   * @param length the most states that it keeps before the one at the offset
   */
  *#newRange(offset: number, length: number, pacer: Pacer): Steps<ReplayedRange> {
    this.parts.retained.usage.beforeCaching();
    const cached = { ranges: this.#ranges, checkpoints: this.checkpoints.all };
    const indexes = this.#indexesAt(offset);
    // Skip sources from before an index was added: their rows, deleted since, may not fit that index.
    const sources = (yield* stateSources(this.parts, cached, offset, pacer)).filter(
      (source) => source.offset >= offset || this.#indexesAt(source.offset).length >= indexes.length,
    );
    const batches = this.#batchReader(pacer);
    // A merge leaves out most states on its way. A reader who returns to the same region gets a range with all of them.
    const isNewRegion = this.#ranges.every(
      ({ oldest, newest }) => offset < oldest - length || offset > newest + length,
    );
    return yield* fromFirstUsable(
      yield* preferContinuous(this.parts, sources, offset, pacer),
      offset,
      (source) =>
        isNewRegion && Math.abs(offset - source.offset) > MERGE_THRESHOLD.batches
          ? this.#loadMerged(source, indexes, offset, Math.min(length, MERGE_THRESHOLD.batches), pacer)
          : this.#load(source, indexes, offset),
      (range) => this.#replay(range, offset, range.skipTo(offset, length, batches), pacer),
    );
  }

  /** Runs the replay of a new range to an offset, and records which tables it gets wrong. */
  *#replay(range: ReplayedRange, offset: number, replay: Steps<void>, pacer: Pacer): Steps<void> {
    const onTheWay = yield* this.parts.projectionPast.replays.obstacles([range.oldest, offset], pacer);
    range.obstacles = [...range.obstacles, ...onTheWay];
    yield* replay;
    if (range.obstacles.length > 0) yield* this.#correct(range, offset, pacer);
    if (yield* this.#hasDiscontinuity(range.newest, range.oldest, pacer)) range.keepOnlyEnd();
  }

  /** Replaces the wrong tables at the end of a new range, where the log determines their rows. */
  *#correct(range: ReplayedRange, offset: number, pacer: Pacer): Steps<void> {
    const { retention } = this.parts;
    const base = retention.pinState(Math.max(offset, retention.oldestKept), 'the rebuild of a past state');
    try {
      const loader = new TableLoader(this, offset, base, pacer);
      for (const [table, obstacles] of Map.groupBy(range.obstacles, (one) => one.table)) {
        const replayed = rowsOf(range.engine.tables.get(table)!, Infinity);
        const rows = yield* loader.recordedRows({ table, offset, obstacles, rows: replayed });
        if (rows === undefined) continue;
        yield* paced(replaceRowsInSteps(range.engine, table, rows), pacer);
        range.keepOnlyEnd();
        range.obstacles = range.obstacles.filter((one) => one.table !== table);
      }
    } finally {
      base.release();
    }
  }

  *#hasDiscontinuity(from: number, to: number, pacer: Pacer): Steps<boolean> {
    return (yield* this.parts.projectionPast.replays.discontinuitiesBetween([from, to], pacer)).length > 0;
  }

  #batchReader(pacer: Pacer): BatchReader {
    const batches = this.parts.retained.reader(pacer);
    const rows = new LoadedRows(this.parts.engine);
    return {
      *at(offset) {
        const batch = yield* batches.at(offset);
        return { ...batch, changes: rows.changes(batch.changes) };
      },
    };
  }

  /** A range with the state of a source, and the indexes that a view at an offset can read. */
  *#load(source: StateSource, indexes: readonly TableIndex[], offset: number): Steps<ReplayedRange> {
    const start = source.offset;
    const engine = this.#emptyEngine(offset);
    yield* source.load(engine);
    return this.#withObstacles(new ReplayedRange(engine, indexes, start, offset), source, start);
  }

  /**
   * Like `#load`, but merges the source with the batches towards the offset. It falls back to `#load` if that fails.
   *
   * @param left the number of batches that remain to be applied
   */
  *#loadMerged(
    source: StateSource,
    indexes: readonly TableIndex[],
    offset: number,
    left: number,
    pacer: Pacer,
  ): Steps<ReplayedRange> {
    const { parts } = this;
    const engine = this.#emptyEngine(offset);
    const hasDiscontinuity = (from: number): Steps<boolean> => this.#hasDiscontinuity(from, offset, pacer);
    const start = source.offset;
    const merge = { hasBegun: false, reached: start };
    const changesAfter: ChangesAfter = function* (from) {
      if (yield* hasDiscontinuity(from)) return undefined;
      merge.hasBegun = true;
      const changes = yield* netChanges(parts, engine, [from, offset - Math.sign(offset - from) * left], pacer);
      merge.reached = changes.offset;
      return changes.net;
    };
    try {
      yield* source.load(engine, changesAfter);
    } catch (error) {
      if (!merge.hasBegun || !isUnreadable(toMemoirError(error, 'a row'))) throw error;
      return yield* this.#load(source, indexes, offset);
    }
    return this.#withObstacles(new ReplayedRange(engine, indexes, merge.reached, offset), source, start);
  }

  #emptyEngine(offset: number): Engine {
    const { engine: current } = this.parts;
    const engine = new Engine(definitionsOf(current, offset), current.filterRows);
    engine.warn = current.warn;
    for (const [name, { registry }] of engine.tables) delegate(registry, current.tables.get(name)!.registry, offset);
    // An index may have become unique after this offset, so rows that share a key are allowed.
    trackDuplicates(engine);
    return engine;
  }

  /** @param start the offset that the source had when it was loaded */
  #withObstacles(range: ReplayedRange, { isFromMemory }: StateSource, start: number): ReplayedRange {
    if (isFromMemory === true) range.obstacles = this.parts.projectionPast.replays.obstaclesInMemory(start);
    return range;
  }

  /** The indexes of all tables that a view at an offset can read. */
  #indexesAt(offset: number): readonly TableIndex[] {
    return [...this.parts.engine.tables.values()].flatMap(({ registry }) => readableAt(registry, offset));
  }
}

function isSame(some: readonly TableIndex[], others: readonly TableIndex[]): boolean {
  return some.length === others.length && some.every((index, i) => index === others[i]);
}

/** Makes a reconstructed table look up indexes through the current table, which knows which ones are readable. */
function delegate(registry: IndexRegistry, current: IndexRegistry, offset: number): void {
  const pairs = readableAt(current, offset).map((index, i) => [index, registry.all[i]!] as const);
  const own = new Map(pairs);
  const theirs = new Map(pairs.map(([a, b]) => [b, a]));
  registry.lookup = {
    find: (name, at) => own.get(current.find(name, at))!,
    assertNotDropped: (index) => current.assertNotDropped(theirs.get(index)!),
  };
}
