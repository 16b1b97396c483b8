import type { IndexDefinition, Row } from '../../../codecs/definitions/index-definition.js';
import type { AnyChange } from '../../../log/batch.js';
import type { SnapshotSink } from '../../../log/format/snapshot-decoder.js';
import type { Discontinuity } from '../../../log/history/archive.js';
import { guardRow } from '../../../codecs/values/row-guards.js';
import { settled, type Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { readableAt } from '../../../engine/indexes/index-registry.js';
import { definitionsOf } from '../../../engine/tables/engine-definitions.js';
import type { PinnedState } from '../../../engine/views/view.js';
import { LoadedRows } from '../loaded-rows.js';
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
} from '../state-sources.js';
import { PastTable } from './past-table.js';
import { TableBatches } from './table-batches.js';
import type { TableCache } from './table-cache.js';
import { THRESHOLDS } from './thresholds.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { PastChanges } from './shared-keys.js';

// Costs are estimates, in units of one batch that is read and applied.

/** The cost of a row that is loaded from a snapshot, and of one that is only passed over by the checksum. */
const LOADED_ROW_COST = 1 / 3;
const CHECKED_ROW_COST = 1 / 50;

/** The secondary indexes that are needed, by the name of their table. */
export type WantedTables = ReadonlyMap<string, readonly IndexDefinition[]>;

/** A state of some tables from which others can be reached. */
export interface TableSource extends ReplayStart {
  readonly isStored?: boolean;
  /** The cost of loading the state and moving it to the wanted offset. */
  readonly cost: number;
  readonly load: () => Steps<readonly PastTable[]>;
}

interface Reconstruction {
  readonly parts: StateSourceParts;
  readonly checkpoints: Checkpoints;
  readonly tables: TableCache;
}

/** Brings tables to one past offset by the cheapest way. */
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
  *loadIfCheap(wanted: WantedTables): Steps<readonly PastTable[] | undefined> {
    const [source] = this.#usable(this.#inMemory(wanted, 1, 0));
    if (source === undefined || source.cost > THRESHOLDS.cheap) return undefined;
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
    const rows = names.reduce((sum, name) => sum + this.base.tables.get(name)!.rowCountAt(Infinity), 0);
    const decoding = THRESHOLDS.cheap + LOADED_ROW_COST * rows + CHECKED_ROW_COST * parts.engine.rows;
    const decoded = encoded.map((source) => ({
      ...source,
      cost: decoding + share * Math.abs(source.offset - this.offset),
      load: () => this.#decode(source, wanted),
    }));
    parts.retained.checkState(this.offset, this.#pacer);
    // If an earlier snapshot exists, add a cost per row to starting empty: inserting rows from batches is slower.
    const inserting = encoded.some(({ offset }) => offset <= this.offset) ? rows : 0;
    const usable = this.#usable([...this.#inMemory(wanted, share, inserting), ...decoded]);
    return yield* preferContinuous(parts, usable, this.offset, this.#pacer, names);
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
  recordedRows(replayed: ReplayedTable): Steps<readonly Row[] | undefined> {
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
      const rows = yield* this.recordedRows({ table: name, offset, obstacles, rows: table.rows(this.base) });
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
      const isHidingMuch =
        table.base !== undefined && table.skipped > Math.max(THRESHOLDS.sample, table.size + table.weight);
      if (isHidingMuch) yield* table.rebuild(indexes, this.#pacer, base);
      else if (indexes.length < table.indexes.length) yield* table.rebuild(indexes, this.#pacer);
    }
    yield* this.#write(tables, changes ?? (yield* this.#diff(tables, tables[0]!.offset, offset)), 'set');
    for (const table of tables) table.offset = offset;
  }

  *#noteObstacles(tables: readonly PastTable[], from: ReplayStart, to: number): Steps<void> {
    const names = tables.map(({ name }) => name);
    for (const found of yield* obstaclesFrom(this.#reconstruction.parts, from, to, this.#pacer, names)) {
      const table = tables.find(({ name }) => name === found.table)!;
      table.obstacles = [...table.obstacles, found];
    }
  }

  *#diff(tables: readonly PastTable[], from: number, to: number): Steps<Iterable<AnyChange>> {
    const names = tables.map(({ name }) => name);
    const { retained, engine } = this.#reconstruction.parts;
    const net = new PastChanges(engine);
    yield* new TableBatches(retained, names, this.#pacer).collect(from, to, new LoadedRows(engine), net);
    return from <= to ? net : net.inverted();
  }

  *#write(tables: readonly PastTable[], changes: Iterable<AnyChange>, method: 'set' | 'keep'): Steps<void> {
    const byName = new Map(tables.map((table) => [table.name, table]));
    let last: AnyChange | undefined;
    for (const change of changes) {
      const table = byName.get(change.table);
      if (method === 'set') table?.apply(change, this.base);
      // Of several changes of a key, the first has the row of the old base.
      else if (last?.table !== change.table || !equalPlain(last.key, change.key))
        table?.keep(table.own.toPrimaryKey(change.key), change.before, this.base);
      last = change;
      if (this.#pacer.isDue()) yield this.#pacer.pause();
    }
    for (const table of tables) table.commit();
  }

  /**
   * The sources that need no snapshot.
   *
   * @param share the fraction of the batches that have to be read
   * @param inserting the extra cost of starting from the empty state
   */
  #inMemory(wanted: WantedTables, share: number, inserting: number): TableSource[] {
    const { base, offset } = this;
    const { tables: cache, parts } = this.#reconstruction;
    // Use the cache only for a single table: several tables are moved together, in one pass over the log.
    const cached = wanted.size === 1 ? [...wanted.keys()].flatMap((name) => cache.of(name)) : [];
    const overlays = (): readonly PastTable[] => this.#fromMemory(this.#empty(wanted, base.offset, base));
    return [
      ...cached
        .filter((table) => (table.base ?? Infinity) >= parts.retained.floorFor(this.#pacer) - 1)
        .map((table) => ({
          offset: table.offset,
          cost: share * (Math.abs(table.offset - offset) + Math.abs((table.base ?? base.offset) - base.offset)),
          load: () => settled(cache.take(table) ? [table] : overlays()),
        })),
      {
        offset: base.offset,
        isFromMemory: true,
        cost: share * (base.offset - offset),
        load: () => settled(overlays()),
      },
      { offset: 0, cost: inserting + share * offset, load: () => settled(this.#empty(wanted, 0)) },
    ];
  }

  #usable(sources: readonly TableSource[]): readonly TableSource[] {
    const { parts } = this.#reconstruction;
    const oldest = oldestSource(parts, this.offset, this.#pacer);
    return sources
      .filter(({ offset }) => offset >= oldest && offset <= parts.retained.head)
      .sort((a, b) => a.cost - b.cost);
  }

  #empty(wanted: WantedTables, offset: number, base?: PinnedState): readonly PastTable[] {
    return Array.from(wanted, ([name, indexes]) => {
      const readable = offset === 0 ? indexes : this.#readable(name, indexes, offset);
      return new PastTable(this.base.tables.get(name)!, readable, offset, base);
    });
  }

  #readable(name: string, indexes: readonly IndexDefinition[], offset: number): readonly IndexDefinition[] {
    const readable = readableAt(this.base.tables.get(name)!.registry, offset);
    return indexes.filter((index) => readable.some(({ plan }) => plan === index));
  }

  *#decode(source: EncodedSource, wanted: WantedTables): Steps<readonly PastTable[]> {
    const { schema, engine, guards } = this.#reconstruction.parts;
    const tables = this.#empty(wanted, source.offset);
    const byName = new Map<string | undefined, PastTable>(tables.map((table) => [table.name, table]));
    const rows = new LoadedRows(engine);
    const sink: SnapshotSink = {
      wants: ({ table }) => byName.has(table),
      row(row, { table }) {
        guardRow(row, guards);
        byName.get(table)!.load(rows.row(table, row));
      },
      state: () => undefined,
      rememberedId: () => undefined,
    };
    yield* paced((yield* source.read()).decode(schema(definitionsOf(engine)), sink), this.#pacer);
    for (const table of tables) table.commit();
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
