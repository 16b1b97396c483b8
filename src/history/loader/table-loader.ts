import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { AnyChange } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { readableAt } from '../../engine/indexes/index-registry.js';
import { copyRowsInSteps } from '../../engine/tables/copy-rows.js';
import type { Engine } from '../../engine/tables/engine.js';
import { decodedRows, type RowSource } from '../../snapshots/row-sources.js';
import { LoadedState } from '../../snapshots/snapshot-loader.js';
import { definitionAt, definitionsOf } from '../../engine/tables/engine-definitions.js';
import type { PinnedState } from '../../engine/views/view.js';
import { LoadedRows } from './loaded-rows.js';
import type { Checkpoints } from '../checkpoints.js';
import { RecordedRows, type ReplayedTable } from '../recorded/recorded-rows.js';
import {
  encodedStates,
  fromFirstUsable,
  isUnreadable,
  obstaclesFrom,
  oldestSource,
  paced,
  preferContinuous,
  type EncodedSource,
  type ReplayStart,
  type StateSourceParts,
} from './state-sources.js';
import { engineFor, PastTable } from './past-table.js';
import { TableBatches } from './table-batches.js';
import { isSameList, type TableCache } from './table-cache.js';
import { THRESHOLDS } from './thresholds.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { needsChains, PastChanges } from './shared-keys.js';

// Costs are estimates, in units of one batch that is read and applied.

/** The cost of a row that is loaded from a snapshot, and of one that is only passed over by the checksum. */
const LOADED_ROW_COST = 1 / 3;
const CHECKED_ROW_COST = 1 / 50;

/** The secondary indexes that are needed, by the name of their table. */
export type WantedTables = ReadonlyMap<string, readonly IndexDefinition[]>;

/** A state of some tables from which others can be reached. */
export interface TableSource extends ReplayStart {
  /** The cost of loading the state and moving it to the wanted offset. */
  readonly cost: number;
  readonly load: () => Steps<readonly PastTable[]>;
}

interface Reconstruction {
  readonly parts: StateSourceParts;
  readonly checkpoints: Checkpoints;
  readonly tables: TableCache;
}

/**
 * Brings tables to one past offset by the cheapest way, for whole and for partial states. It chooses a source, applies
 * the net changes from there, and corrects the tables that have crossed a discontinuity.
 */
export class TableLoader {
  readonly offset: number;
  /** A later state in memory. */
  readonly base: PinnedState;
  readonly #reconstruction: Reconstruction;
  readonly #pacer: Pacer;

  constructor(reconstruction: Reconstruction, offset: number, base: PinnedState, pacer: Pacer) {
    this.#reconstruction = reconstruction;
    this.offset = offset;
    this.base = base;
    this.#pacer = pacer;
  }

  /** Loads the tables if a state in memory is near enough to make that cheap; otherwise returns undefined. */
  loadIfCheap(wanted: WantedTables): Steps<readonly PastTable[] | undefined> {
    const sources = [...this.#cached(wanted, 1), this.#overlays(wanted, 1), this.#start(wanted, 1, 0)];
    return this.#loadWithin(THRESHOLDS.cheap, sources, wanted);
  }

  /** Loads the cheapest source, unless it costs too much, gives wrong rows, or cannot be read. */
  *#loadWithin(
    costMax: number,
    sources: readonly TableSource[],
    wanted: WantedTables,
  ): Steps<readonly PastTable[] | undefined> {
    const [source] = this.#usable(sources);
    if (source === undefined || source.cost > costMax) return undefined;
    try {
      if ((yield* this.obstaclesFrom(source, [...wanted.keys()])).length > 0) return undefined;
      return yield* this.load([source]);
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  /** All sources, the cheapest first, unless a replay from there gives wrong rows. See `encodedStates`. */
  *sources(wanted: WantedTables, wantsAll = false): Steps<readonly TableSource[]> {
    const { parts, checkpoints } = this.#reconstruction;
    const names = [...wanted.keys()];
    const share = yield* this.#shareOfBatches(names);
    const encoded = yield* encodedStates(parts, checkpoints.all, this.#pacer, wantsAll);
    const rows = this.#rowCount(wanted);
    const decoding = THRESHOLDS.cheap + LOADED_ROW_COST * rows + CHECKED_ROW_COST * parts.engine.rows;
    const decoded = encoded.map((source) => this.#decoded(source, wanted, share, decoding));
    parts.retained.checkState(this.offset, this.#pacer);
    // If an earlier snapshot exists, add a cost per row to starting empty: inserting rows from batches is slower.
    const inserting = encoded.some(({ offset }) => offset <= this.offset) ? rows : 0;
    const inMemory = [
      ...this.#cached(wanted, share),
      this.#overlays(wanted, share),
      this.#start(wanted, share, inserting),
    ];
    return yield* preferContinuous(parts, this.#usable([...inMemory, ...decoded]), this.offset, this.#pacer, names);
  }

  /**
   * Loads all tables, with the indexes that a view at the offset can read. None of them is an overlay.
   *
   * @param usesCache false to get tables that no view reads
   */
  *loadAll(usesCache: boolean): Steps<readonly PastTable[]> {
    const { base, offset } = this;
    const wanted = new Map(Array.from(base.tables, ([name, table]) => [name, definitionAt(table, offset).indexes]));
    // Every source but the cache has to write all rows, so the nearest of them is the cheapest.
    const writing = 1 + LOADED_ROW_COST * this.#rowCount(wanted);
    const copies = this.#copies(wanted, writing);
    const cached = usesCache ? this.#cached(wanted, 1, copies) : [];
    const tables =
      (yield* this.#loadWithin(writing, cached, wanted)) ??
      (yield* this.load(yield* this.#wholeSources(wanted, [...cached, copies], writing)));
    for (const table of tables) {
      const indexes = this.#readable(table.name, wanted.get(table.name)!, offset);
      if (!isSameList(table.indexes, indexes)) yield* table.rebuild(indexes, this.#pacer);
    }
    return tables;
  }

  *#wholeSources(
    wanted: WantedTables,
    inMemory: readonly TableSource[],
    writing: number,
  ): Steps<readonly TableSource[]> {
    const { parts, checkpoints } = this.#reconstruction;
    parts.retained.usage.beforeCaching();
    const encoded = yield* encodedStates(parts, checkpoints.all, this.#pacer);
    parts.retained.checkState(this.offset, this.#pacer);
    const decoded = encoded.map((source) => this.#decoded(source, wanted, 1, writing));
    const usable = this.#usable([this.#start(wanted, 1, writing), ...inMemory, ...decoded]);
    return yield* preferContinuous(parts, usable, this.offset, this.#pacer, [...wanted.keys()]);
  }

  /** What makes a replay of some tables from a state to this offset give wrong rows. */
  obstaclesFrom(start: ReplayStart, tables: readonly string[]): Steps<readonly Discontinuity[]> {
    return obstaclesFrom(this.#reconstruction.parts, start, this.offset, this.#pacer, tables);
  }

  /** Loads the tables from the first usable source. They may lack indexes that did not exist at its offset. */
  *load(sources: readonly TableSource[]): Steps<readonly PastTable[]> {
    const tables = yield* this.#replay(sources);
    yield* this.#correct(tables);
    return tables;
  }

  /** The correct rows for a table that was replayed across obstacles; undefined if the log does not determine them. */
  #recordedRows(replayed: ReplayedTable): Steps<readonly Row[] | undefined> {
    const replay = (offset: number) =>
      new TableLoader(this.#reconstruction, offset, this.base, this.#pacer).#rowsWithoutObstacles(replayed.table);
    return new RecordedRows(this.#reconstruction.parts, replayed, replay, this.#pacer).find();
  }

  *#rowsWithoutObstacles(name: string): Steps<Iterable<Row> | undefined> {
    const sources: TableSource[] = [];
    for (const source of yield* this.sources(new Map([[name, []]]), true))
      if ((yield* this.obstaclesFrom(source, [name])).length === 0) sources.push(source);
    try {
      const [table] = sources.length === 0 ? [] : yield* this.#replay(sources);
      return table?.obstacles.length === 0 ? table.rows(this.base) : undefined;
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  *#correct(tables: readonly PastTable[]): Steps<void> {
    for (const table of tables) {
      const { name, offset, obstacles } = table;
      if (obstacles.length === 0) continue;
      const rows = yield* this.#recordedRows({ table: name, offset, obstacles, rows: table.rows(this.base) });
      if (rows !== undefined) yield* table.correct(rows, this.#pacer);
    }
  }

  #replay(sources: readonly TableSource[]): Steps<readonly PastTable[]> {
    return fromFirstUsable(
      sources,
      this.offset,
      (source) => source.load(),
      (tables) => this.#move(tables),
    );
  }

  /**
   * Moves tables that are all at the same offset, and whose overlays have the same base.
   *
   * @param changes those that lead from there to this offset, if they are known
   */
  *move(tables: readonly PastTable[], changes?: Iterable<AnyChange>): Steps<void> {
    // A table that could not be corrected before is not tried again at each step.
    const correct = tables.filter(({ obstacles }) => obstacles.length === 0);
    yield* this.#move(tables, changes);
    yield* this.#correct(correct);
  }

  *#move(tables: readonly PastTable[], changes?: Iterable<AnyChange>): Steps<void> {
    const { base, offset } = this;
    const overlays = tables.filter((table) => table.base !== undefined && table.base !== base.offset);
    if (overlays.length > 0) {
      // The overlays get the old rows of the base from the batches, as in a backward replay.
      yield* this.#noteObstacles(overlays, { offset: base.offset, isFromMemory: true }, overlays[0]!.base!);
      const differences = yield* this.#diff(overlays, overlays[0]!.base!, base.offset);
      yield* this.#write(overlays, differences, 'keep');
      for (const table of overlays) table.base = base.offset;
    }
    if (tables.length === 0) return;
    if (tables[0]!.offset === offset) return yield* this.#write(tables, [], 'set');
    yield* this.#noteObstacles(tables, tables[0]!, offset);
    for (const table of tables) {
      // Keep only the indexes that existed at the offset: older rows may not fit a later index.
      const indexes = this.#readable(table.name, table.indexes, offset);
      if (table.needsCopy) yield* table.rebuild(indexes, this.#pacer, base);
      else if (indexes.length < table.indexes.length) yield* table.rebuild(indexes, this.#pacer);
    }
    yield* this.#write(tables, changes ?? (yield* this.#changesFrom(tables)), 'set');
    for (const table of tables) table.offset = offset;
  }

  *#noteObstacles(tables: readonly PastTable[], from: ReplayStart, to: number): Steps<void> {
    const names = tables.map(({ name }) => name);
    for (const found of yield* obstaclesFrom(this.#reconstruction.parts, from, to, this.#pacer, names)) {
      const table = tables.find(({ name }) => name === found.table)!;
      table.obstacles = [...table.obstacles, found];
    }
  }

  /** The changes that bring tables to this offset. On the way forwards, the old rows of updates are not decoded. */
  *#changesFrom(tables: readonly PastTable[]): Steps<Iterable<AnyChange>> {
    const from = tables[0]!.offset;
    if (from > this.offset) return yield* this.#diff(tables, from, this.offset);
    // Only the old rows tell apart the rows that share a key.
    const withoutBefore = tables.filter(({ own }) => !needsChains(own)).map(({ name }) => name);
    return (yield* this.#collect(tables, from, this.offset, withoutBefore)).unfiltered();
  }

  *#diff(tables: readonly PastTable[], from: number, to: number): Steps<Iterable<AnyChange>> {
    const net = yield* this.#collect(tables, from, to);
    return from <= to ? net : net.inverted();
  }

  *#collect(tables: readonly PastTable[], from: number, to: number, withoutBefore?: string[]): Steps<PastChanges> {
    const names = tables.map(({ name }) => name);
    const { retained, engine } = this.#reconstruction.parts;
    const net = new PastChanges(engine);
    yield* new TableBatches(retained, names, this.#pacer, { withoutBefore }).collect(
      from,
      to,
      new LoadedRows(engine),
      net,
    );
    return net;
  }

  *#write(tables: readonly PastTable[], changes: Iterable<AnyChange>, method: 'set' | 'keep'): Steps<void> {
    const byName = new Map(tables.map((table) => [table.name, table]));
    let last: AnyChange | undefined;
    try {
      for (const change of changes) {
        const table = byName.get(change.table);
        if (method === 'set') table?.apply(change, this.base);
        // Of several changes of a key, the first has the row of the old base.
        else if (last?.table !== change.table || !equalPlain(last.key, change.key))
          table?.keep(table.own.toPrimaryKey(change.key), change.before, this.base);
        last = change;
        if (this.#pacer.isDue()) yield this.#pacer.pause();
      }
    } finally {
      // After a failure, the tables are discarded, but views may still read their older versions.
      for (const table of tables) table.commit();
    }
  }

  // In the sources below, `share` is the fraction of the batches that have to be read, and `extra` is a fixed cost.

  /**
   * The cached states that have all wanted tables at one offset, so that one pass over the log moves them together.
   *
   * @param whole given to accept no overlays. It is loaded instead if another reader takes a table first.
   */
  #cached(wanted: WantedTables, share: number, whole?: TableSource): TableSource[] {
    const { base, offset } = this;
    const { tables: cache, parts } = this.#reconstruction;
    const floor = whole === undefined ? parts.retained.retainedFrom - 1 : Infinity;
    const fallback = whole ?? this.#overlays(wanted, share);
    return cache
      .groupsOf([...wanted.keys()])
      .filter(([table]) => (table!.base ?? Infinity) >= floor)
      .map((tables) => {
        const { offset: from, base: oldBase = base.offset } = tables[0]!;
        return {
          offset: from,
          cost: share * (Math.abs(from - offset) + Math.abs(oldBase - base.offset)),
          load: () => (cache.take(tables, from) ? settled(tables) : fallback.load()),
        };
      });
  }

  /** The base, as overlays without rows of their own. */
  #overlays(wanted: WantedTables, share: number): TableSource {
    const { base } = this;
    const load = () => settled(this.#fromMemory(tablesOf(this.#engineFor(wanted, base.offset), base.offset, base)));
    return { offset: base.offset, isFromMemory: true, cost: share * (base.offset - this.offset), load };
  }

  /** The base, as whole tables with the same row objects. */
  #copies(wanted: WantedTables, extra: number): TableSource {
    const { offset } = this.base;
    return { offset, isFromMemory: true, cost: extra + (offset - this.offset), load: () => this.#copy(wanted) };
  }

  /** The empty state before the first batch. */
  #start(wanted: WantedTables, share: number, extra: number): TableSource {
    const load = () => settled(tablesOf(this.#engineFor(wanted, this.offset), 0));
    return { offset: 0, cost: extra + share * this.offset, load };
  }

  #decoded(source: EncodedSource, wanted: WantedTables, share: number, extra: number): TableSource {
    const cost = extra + share * Math.abs(source.offset - this.offset);
    return { ...source, cost, load: () => this.#decode(source, wanted) };
  }

  #rowCount(wanted: WantedTables): number {
    return wanted.keys().reduce((sum, name) => sum + this.base.tables.get(name)!.rowCountAt(Infinity), 0);
  }

  #usable(sources: readonly TableSource[]): readonly TableSource[] {
    const { parts } = this.#reconstruction;
    const oldest = oldestSource(parts, this.offset);
    return sources
      .filter(({ offset }) => offset >= oldest && offset <= parts.retained.head)
      .sort((a, b) => a.cost - b.cost);
  }

  /** Empty tables, with those of the wanted indexes that existed at an offset. Older rows may not fit the others. */
  #engineFor(wanted: WantedTables, offset: number): Engine {
    const { tables } = this.base;
    return engineFor(
      Array.from(wanted, ([name, indexes]) => [tables.get(name)!, this.#readable(name, indexes, offset)]),
    );
  }

  #readable(name: string, indexes: readonly IndexDefinition[], offset: number): readonly IndexDefinition[] {
    const readable = readableAt(this.base.tables.get(name)!.registry, offset);
    return indexes.filter((index) => readable.some(({ plan }) => plan === index));
  }

  *#copy(wanted: WantedTables): Steps<readonly PastTable[]> {
    const { tables, version, offset } = this.base;
    const copy = this.#engineFor(wanted, offset);
    yield* paced(copyRowsInSteps(tables, version, copy), this.#pacer);
    return this.#fromMemory(tablesOf(copy, offset));
  }

  *#decode(source: EncodedSource, wanted: WantedTables): Steps<readonly PastTable[]> {
    const { schema, engine, guards } = this.#reconstruction.parts;
    const current = schema(definitionsOf(engine));
    const decoded = decodedRows(yield* source.read(), current, (table) => wanted.has(table));
    const counted = new LoadedRows(engine);
    const rows: RowSource = (put) =>
      decoded((table, row, isMigrated) => put(table, counted.row(table, row), isMigrated));
    const loaded = this.#engineFor(wanted, source.offset);
    const options = { current, guards, stateHash: false, allowsDuplicates: true };
    yield* paced(LoadedState.ofRows(rows, loaded, options), this.#pacer);
    const tables = tablesOf(loaded, source.offset);
    return source.isFromMemory === true ? this.#fromMemory(tables) : tables;
  }

  /** Marks the tables whose rows are wrong in the store's row versions, from which they were taken. */
  #fromMemory(tables: readonly PastTable[]): readonly PastTable[] {
    const { projectionPast } = this.#reconstruction.parts;
    for (const past of tables)
      past.obstacles = projectionPast.replays.obstaclesInMemory(past.offset).filter(({ table }) => table === past.name);
    return tables;
  }

  /** Estimates the fraction of batches that change the tables, by sampling those after the offset. */
  *#shareOfBatches(tables: readonly string[]): Steps<number> {
    const { archive } = this.#reconstruction.parts.retained;
    const range = { from: this.offset + 1, to: this.offset + THRESHOLDS.sample };
    if (archive === undefined || range.to > this.base.offset) return 1;
    const found = yield* archive.batchesOfTables(tables, range, this.#pacer);
    return found === undefined ? 1 : (found.offsets.length + 1) / (THRESHOLDS.sample + 1);
  }
}

function tablesOf(engine: Engine, offset: number, base?: PinnedState): readonly PastTable[] {
  return [...engine.tables.keys()].map((name) => new PastTable(engine, name, offset, base));
}
