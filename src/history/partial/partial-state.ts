import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { tupleOf, type AnyChange } from '../../log/batch.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import { changeIn } from '../../engine/history/row-history.js';
import { rowId } from '../../log/streams/net-changes.js';
import { continued, type Steps } from '../../platform/async/steps.js';
import { platform } from '../../platform/platform.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import { readableAt } from '../../engine/indexes/index-registry.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { PinnedState } from '../../engine/views/view.js';
import type { StateReconstruction } from '../state-reconstruction.js';
import { isUnreadable } from '../loader/state-sources.js';
import { mayShareKeys, reverted, rowsAfter } from '../loader/shared-keys.js';
import { PastTableReader, type PastRows } from './past-table-reader.js';
import type { PastTable } from '../loader/past-table.js';
import { Suspension } from './suspension.js';
import { TableLoader, type WantedTables } from '../loader/table-loader.js';
import { THRESHOLDS } from '../loader/thresholds.js';
import { checkReplayed } from '../../projections/past/refusals.js';

/** About how long one unit of the loader's costs takes, in ms. */
const MS_PER_COST = 0.005;

/** The bytes that a row takes in a past table, with its index entries. */
const ROW_BYTES = 250;

/** How many batches one index search returns. The first is wrong only after a hash collision or a failed migration. */
const CANDIDATES = 2;

/** The most changes that are read to find out whether a key had several rows. */
const CHAIN_MAX = 2 ** 10;

/** The rows of a table that were looked up one by one. */
interface LookedUp {
  readonly rows: Map<string, Row | undefined>;
  /** The time spent on these lookups, including the runs that they have interrupted. */
  spentMs: number;
  /** The time that loading the table would take, once that has been estimated. */
  tableMs: number | undefined;
}

/**
 * The parts of a past state that one reader has needed so far: single rows, and tables with some of their indexes. The
 * reader can move the state to another offset while no view of it is open.
 */
export class PartialState implements PastRows {
  readonly #reconstruction: StateReconstruction;
  readonly #label: string;
  readonly #pacer: Pacer;
  readonly #isMetered: boolean;
  readonly #tables = new Map<string, PastTable>();
  readonly #lookedUp = new Map<string, LookedUp>();
  readonly #suspension = new Suspension();
  #stamp: HistoryStamp;
  /** The offset of the loaded tables and rows. */
  #offset = 0;
  /** Set while a state is open that is not in the store's memory. */
  #loader: TableLoader | undefined;
  /** When the present run began, or its last lookup ended. */
  #countedUntil = 0;
  #preloaded: readonly string[] = [];
  #endTurn: (() => void) | undefined;

  /**
   * @param label the reader's name in `store.holders()`
   * @param isMetered see `PastWorkOptions`
   */
  constructor(reconstruction: StateReconstruction, label: string, pacer: Pacer, isMetered = false) {
    this.#isMetered = isMetered;
    this.#reconstruction = reconstruction;
    this.#label = label;
    this.#pacer = pacer;
    this.#stamp = reconstruction.parts.retained.stamp();
  }

  /** The names of the tables that are loaded, fully or in part. */
  get names(): readonly string[] {
    return [...this.#tables.keys(), ...this.#lookedUp.keys()];
  }

  /** An estimate of the memory that it takes, or keeps the store from freeing. */
  get bytes(): number {
    const rows = [...this.#tables.values()].reduce((sum, { weight }) => sum + weight, 0);
    const base = this.#loader?.base.offset;
    return ROW_BYTES * rows + (base === undefined ? 0 : this.#reconstruction.parts.retention.pinnedBytesFrom(base));
  }

  hasWholeTable(name: string): boolean {
    return this.#tables.has(name);
  }

  /** True if the change affects loaded data, and so is needed to move this state to another offset. */
  needs({ table, key }: AnyChange): boolean {
    return this.#tables.has(table) || this.#lookedUp.get(table)?.rows.has(rowId('', tupleOf(key))) === true;
  }

  /**
   * Runs `work` on the state at an offset. Restarts it whenever it needs data that must be loaded asynchronously.
   *
   * @param changes the changes from the previous offset to this one that pass `needs`; iterated more than once
   * @param preloaded tables to load before `work` starts
   */
  *run<A>(
    offset: number,
    work: (state: PinnedState) => Steps<A>,
    { changes = [], preloaded = [] }: { changes?: Iterable<AnyChange>; preloaded?: readonly string[] } = {},
  ): Steps<A> {
    const state = yield* this.open(offset, changes, preloaded);
    try {
      return yield* this.#suspension.repeat(() => this.#runOnce(work, { ...state, release: () => undefined }));
    } finally {
      state.release();
    }
  }

  /** As `run`, for a caller that reads only the preloaded tables. It must release the state before the next call. */
  *open(offset: number, changes: Iterable<AnyChange>, preloaded: readonly string[]): Steps<PinnedState> {
    const { retained, retention, projectionPast } = this.#reconstruction.parts;
    if (offset < retention.oldestInMemory && retained.archive !== undefined)
      yield* retained.archive.inspectState(offset, this.#pacer);
    retained.checkState(offset, this.#pacer);
    const isInMemory = projectionPast.sourceOf(offset) === 'memory';
    if (isInMemory || !this.#stamp.isValid) this.close();
    if (isInMemory) return retention.pinState(offset, this.#label, this.#isMetered);
    // Use `oldestKept` as the base: overlapping readers would keep an older state pinned for ever.
    const base = retention.pinState(Math.max(offset, retention.oldestKept), this.#label, this.#isMetered);
    const loader = new TableLoader(this.#reconstruction, offset, base, this.#pacer);
    this.#loader = loader;
    const release = (): void => {
      base.release();
      // The finalizer of a view calls this again, when another state may be open.
      if (this.#loader !== loader) return;
      this.#loader = undefined;
      this.#leaveTurn();
    };
    try {
      yield* this.#move(changes);
      yield* this.#preload(preloaded);
      this.#leaveTurn();
    } catch (error) {
      this.#tables.clear();
      this.#lookedUp.clear();
      release();
      throw error;
    }
    return { ...base, offset, readerOf: (table, context) => new PastTableReader(table, context, this), release };
  }

  /** Moves the loaded tables to the cache, for later readers. This object can still be used afterwards. */
  close(): void {
    const { tables: cache, parts } = this.#reconstruction;
    cache.add(this.#tables.values(), this.#stamp);
    this.#tables.clear();
    this.#lookedUp.clear();
    this.#stamp = parts.retained.stamp();
  }

  row(table: TableState, key: Key): Row | undefined {
    const past = this.#tables.get(table.name);
    if (past !== undefined) return checked(past).get(key, this.#loader!.base);
    const id = rowId('', key);
    const rows = this.#lookedUp.get(table.name)?.rows;
    if (rows?.has(id) === true) return rows.get(id);
    const found = this.#suspension.now(this.#lookUp(table, key, id));
    // The lookup may have loaded the table, which must be checked.
    return this.#tables.has(table.name) ? this.row(table, key) : found;
  }

  table(table: TableState, index?: TableIndex): PastTable {
    const past = this.#tables.get(table.name);
    const isReady = index === undefined || this.#preloaded.includes(table.name) || past?.isSorted(index) === true;
    return checked(past !== undefined && isReady ? past : this.#suspension.now(this.#loadTable(table, index)));
  }

  *#runOnce<A>(work: (state: PinnedState) => Steps<A>, state: PinnedState): Steps<A> {
    this.#countedUntil = platform.elapsed();
    const steps = work(state);
    const first = steps.next();
    // Release the loading turn if the work suspends, so that it does not block other readers.
    if (first.done !== true) this.#leaveTurn();
    return yield* continued(steps, first);
  }

  *#move(changes: Iterable<AnyChange>): Steps<void> {
    const { offset } = this.#loader!;
    const { replays } = this.#reconstruction.parts.projectionPast;
    // The changes do not lead across a discontinuity, so such a table is loaded again.
    for (const { table } of yield* replays.discontinuitiesBetween([this.#offset, offset], this.#pacer, this.names)) {
      this.#tables.delete(table);
      this.#lookedUp.delete(table);
    }
    this.#offset = offset;
    yield* this.#loader!.move([...this.#tables.values()], changes);
    if (this.#lookedUp.size === 0) return;
    for (const change of changes) {
      const rows = this.#lookedUp.get(change.table)?.rows;
      if (rows === undefined || !this.needs(change)) continue;
      const id = rowId('', tupleOf(change.key));
      // If a second row gets the same key, discard the cached lookup: see shared-keys.ts.
      if (change.before === undefined && rows.get(id) !== undefined) rows.delete(id);
      else rows.set(id, change.after);
    }
  }

  *#preload(names: readonly string[]): Steps<void> {
    this.#preloaded = names;
    if (names.length === 0) return;
    const { base, offset } = this.#loader!;
    const indexesOf = (name: string) =>
      readableAt(base.tables.get(name)!.registry, offset)
        .slice(1)
        .map(({ plan }) => plan);
    const missing = names.filter((name) => !this.#tables.has(name));
    if (missing.length > 0) yield* this.#load(new Map(missing.map((name) => [name, indexesOf(name)])));
    for (const name of names) yield* this.#tables.get(name)!.addIndexes(indexesOf(name), this.#pacer);
  }

  /** Looks rows up one by one, until that has taken as long as loading their table would. */
  *#lookUp(table: TableState, key: Key, id: string): Steps<Row | undefined> {
    const { name } = table;
    const loader = this.#loader!;
    const known = this.#lookedUp.getOrInsertComputed(name, () => ({ rows: new Map(), spentMs: 0, tableMs: undefined }));
    if (known.spentMs > THRESHOLDS.cheap * MS_PER_COST)
      known.tableMs ??= MS_PER_COST * (yield* loader.sources(new Map([[name, []]])))[0]!.cost;
    const isSlow = known.spentMs > (known.tableMs ?? Infinity);
    const found = this.#cachedRow(name, key) ?? (isSlow ? undefined : yield* this.#rowAt(table, key));
    if (found === undefined) return (yield* this.#loadTable(table)).get(key, loader.base);
    const now = platform.elapsed();
    known.spentMs += now - this.#countedUntil;
    this.#countedUntil = now;
    known.rows.set(id, found.row);
    return found.row;
  }

  /** Reads a row from a cached table without taking the table, so that a reader of a few rows does not hold it. */
  #cachedRow(name: string, key: Key): { readonly row: Row | undefined } | undefined {
    const { offset, base } = this.#loader!;
    const fits = (table: PastTable) => table.offset === offset && (table.base ?? base.offset) === base.offset;
    const cached = this.#reconstruction.tables.of(name).find(fits);
    return cached && { row: cached.get(key, base) };
  }

  *#rowAt(table: TableState, key: Key): ReturnType<typeof rowAt> {
    const { offset, base } = this.#loader!;
    try {
      if ((yield* this.#loader!.obstaclesFrom({ offset: base.offset, isFromMemory: true }, [table.name])).length > 0)
        return undefined;
      return yield* rowAt(this.#reconstruction.parts.retained, { table, key, offset }, base, this.#pacer);
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  *#loadTable(table: TableState, index?: TableIndex): Steps<PastTable> {
    const { name } = table;
    const indexes = index === undefined || index === table.primary ? [] : [index.plan];
    if (!this.#tables.has(name)) yield* this.#load(new Map([[name, indexes]]));
    const past = this.#tables.get(name)!;
    yield* past.addIndexes(indexes, this.#pacer);
    if (index !== undefined) yield* past.sort(index.plan.name, this.#pacer);
    return past;
  }

  *#load(wanted: WantedTables): Steps<void> {
    const loader = this.#loader!;
    let tables = yield* loader.loadIfCheap(wanted);
    if (tables === undefined && !this.#pacer.isSync) this.#endTurn ??= yield* this.#reconstruction.tables.turns.take();
    tables ??= yield* loader.load(yield* loader.sources(wanted));
    for (const table of tables) {
      this.#tables.set(table.name, table);
      this.#lookedUp.delete(table.name);
    }
  }

  #leaveTurn(): void {
    this.#endTurn?.();
    this.#endTurn = undefined;
  }
}

/** @throws `ProjectionStale` if the table has wrong rows */
function checked(past: PastTable): PastTable {
  if (past.obstacles.length > 0) checkReplayed(past.obstacles, past.name, past.offset);
  return past;
}

/**
 * Finds a row as of an offset: the `before` of its next change, or else the row in the state `later`. Before a
 * migration, other rows may have had the same key, so all changes up to the migration are undone.
 *
 * @returns undefined if the log has no index that helps, or if only the whole table can tell
 */
function* rowAt(
  retained: RetainedLog,
  { table, key, offset }: { readonly table: TableState; readonly key: Key; readonly offset: number },
  later: PinnedState,
  pacer: Pacer,
): Steps<{ readonly row: Row | undefined } | undefined> {
  const { archive } = retained;
  if (archive === undefined) return undefined;
  const chain: AnyChange[] = [];
  const undoneFrom = (row: Row | undefined) => {
    const rows = rowsAfter([row], reverted(chain));
    return rows.length > 1 ? undefined : { row: rows[0] };
  };
  for (let from = offset + 1; from <= later.offset;) {
    const limit = chain.length === 0 ? CANDIDATES : CHAIN_MAX;
    const found = yield* archive.batchesOfRow(table.name, key, { from, to: later.offset, limit }, pacer);
    if (found === undefined) return undefined;
    // Check that the range is still retained: the index silently omits batches that were removed meanwhile.
    retained.checkBatch(from, pacer);
    const batches = retained.reader(pacer, found.reader, { tables: [table.name], events: [], key });
    for (const candidate of found.offsets) {
      const change = changeIn(yield* batches.at(candidate), table, key);
      if (change === undefined) continue;
      if (!(yield* mayShareKeys(retained, table, candidate, pacer))) return undoneFrom(change.before);
      if (chain.push(change) > CHAIN_MAX) return undefined;
    }
    if (found.offsets.length < limit) break;
    from = found.offsets.at(-1)! + 1;
  }
  return undoneFrom(table.rowByKey(key, later.version));
}
