import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import { equalFields } from '../../codecs/values/equality.js';
import { duplicateKeyError } from '../../log/format/primary-key-migration.js';
import { rowId } from '../../log/streams/net-changes.js';
import type { Steps } from '../../platform/async/steps.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import { copyRowsInSteps, rowsOf } from '../../engine/tables/copy-rows.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { PinnedState } from '../../engine/views/view.js';
import { rowsAfter, sharedKeyError } from './shared-keys.js';
import { paced } from './state-sources.js';
import { THRESHOLDS } from './thresholds.js';
import type { AnyChange } from '../../log/batch.js';
import type { Discontinuity } from '../../log/history/archive.js';

/** A move to another offset commits after this many writes, so that no commit blocks for long. */
const WRITES_PER_COMMIT = 2 ** 12;

/** A table is copied once it has this many more old row versions than rows. The copying then costs O(1) per write. */
const SPARE_VERSIONS = 2 ** 4;

/**
 * One table at one past offset, with only the indexes that are in use. It is either whole, or an *overlay*: the rows
 * that differ from those of a later state in the store's memory, its *base*.
 *
 * It belongs to one reader at a time, who moves it by writing the differences. After a failure, it is discarded.
 * A state that the table has `shown` stays readable, as a version of `own`, wherever the table is moved later.
 */
export class PastTable {
  readonly name: string;
  offset: number;
  /** The offset of the base; undefined if the table is whole. */
  base: number | undefined;
  /** The number of rows at the offset, including those of the base. */
  size: number;
  /** The rows that are stored here, not in the base. */
  own: TableState;
  /** The number of base rows that scans have skipped. */
  skipped = 0;
  /** What the moves of this table have crossed. With any, its rows are wrong. */
  obstacles: readonly Discontinuity[] = [];
  #engine: Engine;
  /** The rows of the base that do not exist at the offset. */
  readonly #absent = new Set<string>();
  /** The rows of each key that has several: see shared-keys.ts. The table itself has one of them. */
  readonly #shared = new Map<string, readonly Row[]>();
  #duplicates: PastTable[] | undefined;
  #writes = 0;
  /** True until the first commit of a table that starts empty. Rows are then bulk-loaded, which is cheap. */
  #isLoading: boolean;
  /** True if views may read old versions of `own`, which must then not be trimmed. */
  #isShown = false;

  /**
   * @param engine has the table's own rows, which are taken out of it
   * @param base the base of an overlay; undefined for a whole table
   */
  constructor(engine: Engine, name: string, offset: number, base?: PinnedState) {
    this.name = name;
    this.offset = offset;
    this.base = base?.offset;
    this.own = engine.tables.get(name)!;
    this.size = base === undefined ? this.own.rowCountAt(Infinity) : base.tables.get(name)!.rowCountAt(base.version);
    this.#engine = new Engine(new Map());
    this.#engine.takeTable(engine, name);
    this.#isLoading = engine.version === 0;
  }

  /** Has `own` as its only table. */
  get engine(): Engine {
    return this.#engine;
  }

  /** True if copying the rows would save the time of later scans, or the memory of old versions. */
  get needsCopy(): boolean {
    if (this.base !== undefined) return this.skipped > Math.max(THRESHOLDS.sample, this.size + this.weight);
    return this.own.retainedVersions > this.size + SPARE_VERSIONS;
  }

  /** Keeps the current rows of a whole table readable at a version of `own`. It must not be an older one. */
  show(version: number): void {
    this.#engine.skipTo(version);
    this.#isShown = true;
  }

  /** The secondary indexes. */
  get indexes(): readonly IndexDefinition[] {
    return this.own.definition.indexes;
  }

  /** The number of entries that the table keeps in memory. */
  get weight(): number {
    return this.own.rowCountAt(Infinity) + this.#absent.size;
  }

  /** True if the row of the base with this key is overridden or absent at the offset. */
  replaces(key: Key): boolean {
    return this.own.rowByKey(key) !== undefined || (this.#absent.size > 0 && this.#absent.has(rowId('', key)));
  }

  /** The rows with duplicate primary keys, distributed over several tables so that each has unique keys. */
  get duplicates(): readonly PastTable[] {
    if (this.#duplicates !== undefined) return this.#duplicates;
    const tables: PastTable[] = [];
    for (const rows of this.#shared.values())
      for (const [i, row] of rows.entries()) (tables[i] ??= this.#emptyCopy(this.indexes)).#load(row);
    for (const table of tables) table.commit();
    return (this.#duplicates = tables);
  }

  /** @throws `SchemaIncompatible` if several rows have the key */
  get(key: Key, base: PinnedState): Row | undefined {
    if (this.#shared.size > 0 && this.#shared.has(rowId('', key))) throw sharedKeyError(this.name, key, this.offset);
    return this.#find(key, base);
  }

  #find(key: Key, base: PinnedState): Row | undefined {
    return this.base === undefined || this.replaces(key) ? this.own.rowByKey(key) : this.#inBase(key, base);
  }

  /** Applies a change on the way to the offset that the table moves to. Call `commit` after the last one. */
  apply(change: AnyChange, base: PinnedState): void {
    const key = this.own.toPrimaryKey(change.key);
    const present = this.#find(key, base);
    const { isMigrated = false, aliases } = this.own.definition;
    const isInsertOver = change.before === undefined && present !== undefined;
    // An equal row is not a conflict, because `addTable` reinserts the rows that were kept for its table.
    if (isInsertOver && !isMigrated && aliases.length > 0 && !equalFields(present, change.after!))
      throw sharedKeyError(this.name, key, undefined, aliases);
    const row = isMigrated ? this.#trackShared(key, present, change) : change.after;
    this.size += Number(row !== undefined) - Number(present !== undefined);
    this.#write(key, row, base);
  }

  /** Returns one of the rows that have a key after a change. */
  #trackShared(key: Key, present: Row | undefined, change: AnyChange): Row | undefined {
    const id = rowId('', key);
    const rows = rowsAfter(this.#shared.get(id) ?? [present], [change]);
    if (this.#shared.delete(id) || rows.length > 1) this.#duplicates = undefined;
    if (rows.length > 1) this.#shared.set(id, rows);
    return rows[0];
  }

  /** Copies a row of the old base into the overlay, because the new base differs. Call `commit` after the last one. */
  keep(key: Key, row: Row | undefined, base: PinnedState): void {
    if (!this.replaces(key)) this.#write(key, row, base);
  }

  /** Adds a row to a whole table that is being loaded. Call `commit` after the last one. */
  #load(row: Row): void {
    const { own } = this;
    const key = own.keyOf(row);
    if (own.slotOf(key) >= 0) throw duplicateKeyError(this.name, own.definition.bare ? key[0] : key, undefined, []);
    if (this.#writes++ === 0) this.#engine.begin();
    own.prepare(row);
    this.#engine.load(own, own.ensureSlot(key, -1), row);
    this.size++;
  }

  commit(): void {
    this.#isLoading = false;
    if (this.#writes === 0) return;
    this.#writes = 0;
    const version = this.#engine.endTransaction();
    if (!this.#isShown) this.#engine.trim(version, Infinity);
  }

  /**
   * Copies the rows to a table with other indexes. Scans that are under way go on in the old one.
   *
   * @param base given to take over the rows of the base, too, which makes the table whole
   */
  *rebuild(indexes: readonly IndexDefinition[], pacer: Pacer, base?: PinnedState): Steps<void> {
    if (this.base !== undefined && base !== undefined) return yield* this.#reload(this.rows(base), indexes, pacer);
    const engine = engineFor([[this.own, indexes]]);
    yield* paced(copyRowsInSteps(this.#engine.tables, Infinity, engine), pacer);
    this.#use(engine);
  }

  /** Replaces the rows that obstacles have made wrong. */
  *correct(rows: readonly Row[], pacer: Pacer): Steps<void> {
    yield* this.#reload(rows, this.indexes, pacer);
    this.#shared.clear();
    this.size = rows.length;
    this.obstacles = [];
  }

  /** Makes the table whole, with the given rows. */
  *#reload(rows: Iterable<Row>, indexes: readonly IndexDefinition[], pacer: Pacer): Steps<void> {
    const copy = this.#emptyCopy(indexes);
    for (const row of rows) {
      copy.#load(row);
      if (pacer.isDue()) yield pacer.pause();
    }
    copy.commit();
    this.#use(copy.#engine);
    this.base = undefined;
    this.#absent.clear();
  }

  #emptyCopy(indexes: readonly IndexDefinition[]): PastTable {
    return new PastTable(engineFor([[this.own, indexes]]), this.name, this.offset);
  }

  #use(engine: Engine): void {
    this.#engine = engine;
    this.own = engine.tables.get(this.name)!;
    this.#duplicates = undefined;
    this.#isLoading = false;
    this.#isShown = false;
  }

  /** Adds the wanted indexes that the table lacks. */
  *addIndexes(wanted: readonly IndexDefinition[], pacer: Pacer): Steps<void> {
    if (wanted.every((index) => this.indexes.includes(index))) return;
    const others = this.indexes.filter(({ name }) => !wanted.some((index) => index.name === name));
    yield* this.rebuild([...others, ...wanted], pacer);
  }

  /** True if this table has the given index of the store's table, ready to be scanned. */
  isSorted({ plan }: TableIndex): boolean {
    // An index may have been dropped, and its name given to another one.
    const hasIt = plan.name === PRIMARY || this.indexes.includes(plan);
    return hasIt && !this.own.registry.named(plan.name).tree.isBehind;
  }

  /** Sorts an index in time slices. Otherwise, its first scan would sort it in one blocking step. */
  *sort(index: string, pacer: Pacer): Steps<void> {
    const { tree } = this.own.registry.named(index);
    while (tree.isBehind && !pacer.isSync) {
      tree.catchUp();
      if (pacer.isDue()) yield pacer.pause();
    }
  }

  /** Yields the rows in any order. Without `base`, yields only the rows stored in `own`. */
  *rows(base?: PinnedState): Generator<Row> {
    yield* rowsOf(this.own, Infinity);
    if (base === undefined || this.base === undefined) return;
    const table = base.tables.get(this.name)!;
    for (const row of rowsOf(table, base.version)) if (!this.replaces(table.keyOf(row))) yield row;
  }

  #inBase(key: Key, { tables, version }: PinnedState): Row | undefined {
    return tables.get(this.name)!.rowByKey(key, version);
  }

  #write(key: Key, row: Row | undefined, base: PinnedState): void {
    const { own } = this;
    if (row !== undefined) own.prepare(row);
    else if (this.base !== undefined && this.#inBase(key, base) !== undefined) this.#absent.add(rowId('', key));
    if (row === undefined && own.rowByKey(key) === undefined) return;
    if (this.#writes++ === 0) this.#engine.begin();
    if (this.#isLoading) return this.#engine.load(own, own.ensureSlot(key), row);
    this.#engine.put(own, key, own.slotOf(key), row);
    if (this.#writes === WRITES_PER_COMMIT) this.commit();
  }
}

/** An engine with empty copies of some tables, each with the given secondary indexes. */
export function engineFor(tables: readonly (readonly [TableState, readonly IndexDefinition[]])[]): Engine {
  const engine = new Engine(
    new Map(tables.map(([{ name, definition }, indexes]) => [name, { ...definition, indexes }])),
  );
  // Allow duplicate keys: they occur between two writes, and in states from before an index became unique.
  trackDuplicates(engine);
  return engine;
}
