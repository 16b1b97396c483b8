import { assert } from '../../platform/assert.js';
import { invalidDefinition, MemoirError, show } from '../../platform/errors.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { IndexBuild } from './index-build.js';
import type { MaintainedIndex, TableIndex } from './table-index.js';

/** The registry that a reconstructed table delegates to, and how the indexes of both correspond. */
interface Delegate {
  readonly registry: IndexRegistry;
  readonly own: ReadonlyMap<TableIndex, TableIndex>;
  readonly other: ReadonlyMap<TableIndex, TableIndex>;
}

/** The first offset at which an index can be read, and its version. */
interface ReadableFrom {
  readonly offset: number;
  readonly version: number;
}

/** A list of indexes; longer lists that start with it are cached, so that equal lists are one object. */
class InternedList {
  readonly #longer = new Map<MaintainedIndex, InternedList>();

  constructor(readonly indexes: readonly MaintainedIndex[]) {}

  with(index: MaintainedIndex): InternedList {
    let longer = this.#longer.get(index);
    if (longer === undefined) this.#longer.set(index, (longer = new InternedList([...this.indexes, index])));
    return longer;
  }
}

/** The indexes of a table, including those being built and those dropped. */
export class IndexRegistry {
  readonly #table: string;
  readonly #builds: IndexBuild[] = [];
  /** The indexes that were added later, with the offset from which they can be read; see `#delegate`. */
  #readableFrom: Map<TableIndex, ReadableFrom> | undefined;
  /** Dropped indexes that a reader may still hold; undefined if there are none. */
  #droppedIndexes: WeakSet<TableIndex> | undefined;
  readonly #droppedNames = new Set<string>();
  /** For the table of a reconstructed state: the registry that decides which indexes can be read. */
  #delegate: Delegate | undefined;
  #byName: ReadonlyMap<string, TableIndex> = new Map();
  #unique: readonly TableIndex[] = [];
  #maintained: readonly MaintainedIndex[];
  /** The empty list, from which `changedBy` starts. Allocating a list per write was a tenth of a write's garbage. */
  #emptyList = new InternedList([]);
  /** The indexes that the last update changed. The next one is likely to change the same. */
  #lastUpdated: readonly MaintainedIndex[] = [];

  /** @param all the primary index, then the others */
  constructor(
    table: string,
    public all: readonly TableIndex[],
  ) {
    this.#table = table;
    this.#maintained = all;
    this.#setIndexes(all);
  }

  /** The unique indexes except the primary one, whose keys the table itself looks up. */
  get unique(): readonly TableIndex[] {
    return this.#unique;
  }

  /** The indexes that every write updates, including those being built. */
  get maintained(): readonly MaintainedIndex[] {
    return this.#maintained;
  }

  get builds(): readonly IndexBuild[] {
    return this.#builds;
  }

  /** The indexes whose entries change when a slot is written. */
  changedBy(slot: number, before: Row | undefined, after: Row | undefined): readonly MaintainedIndex[] {
    if ((before === undefined) !== (after === undefined)) return this.#maintained;
    let changed = this.#emptyList;
    for (const index of this.#maintained) if (index.needsUpdate(slot, before, after)) changed = changed.with(index);
    return (this.#lastUpdated = changed.indexes);
  }

  /** Reads the entries that a write to a slot is likely to remove. The result has no meaning. */
  prefetch(slot: number, isDeletion: boolean): number {
    const indexes = isDeletion ? this.#maintained : this.#lastUpdated;
    let sum = 0;
    for (let i = 0; i < indexes.length; i++) sum += indexes[i]!.tree.leaves.prefetch(slot);
    return sum;
  }

  /** Call before the row of a slot is replaced or deleted, even if its keys stay the same. */
  invalidateCaches(slot: number): void {
    for (const { tree } of this.all) tree.leaves.cache.invalidateRow(slot);
  }

  /** The version from which an index is complete; 0 if it was there from the beginning. */
  readableSince(index: TableIndex): number {
    return this.#readableFrom?.get(index)?.version ?? 0;
  }

  readableAt(offset: number): readonly TableIndex[] {
    const since = this.#readableFrom;
    return since === undefined ? this.all : this.all.filter((index) => (since.get(index)?.offset ?? 0) <= offset);
  }

  /** For a table that reconstructs another's state at an offset: has the indexes that are readable there. */
  delegateTo(other: IndexRegistry, offset: number): void {
    const theirs = other.readableAt(offset);
    const pairs = theirs.map((index, i) => [index, this.all[i]!] as const);
    this.#delegate = { registry: other, own: new Map(pairs), other: new Map(pairs.map(([a, b]) => [b, a])) };
  }

  /** Finds an index by name, for a reader at an offset. @throws `RangeInvalid`, `IndexDropped`, `IndexNotYet` */
  find(name: unknown, offset: number): TableIndex {
    if (this.#delegate !== undefined) return this.#delegate.own.get(this.#delegate.registry.find(name, offset))!;
    const index = this.#byName.get(name as string);
    if (index === undefined) throw this.#unknownError(name);
    const since = this.#readableFrom?.get(index);
    if (since !== undefined && offset < since.offset) throw this.#notYetError(index, since.offset);
    return index;
  }

  /** Checks that an index which a scan is reading has not been dropped. @throws `IndexDropped` */
  assertNotDropped(index: TableIndex): void {
    if (this.#delegate !== undefined) return this.#delegate.registry.assertNotDropped(this.#delegate.other.get(index)!);
    if (this.#droppedIndexes?.has(index) === true) throw this.#droppedError(index.plan.name);
  }

  /** Checks that no index has this name, including those being built. @throws `DefinitionInvalid` */
  assertNameFree(name: string): void {
    const built = this.#builds.some(({ plan }) => plan.name === name);
    if (!built && !this.#byName.has(name)) return;
    const problem = `${this.#table} ${built ? 'is building' : 'has'} an index of this name`;
    throw invalidDefinition(`indexes.${name}`, `${problem}: choose another name, or drop that index first`);
  }

  /** Starts updating an index that cannot be read yet. */
  addBuild(build: IndexBuild): void {
    this.#builds.push(build);
    this.#setIndexes(this.all);
  }

  removeBuild(build: IndexBuild): void {
    const at = this.#builds.indexOf(build);
    assert(at >= 0, 'the index is being built');
    this.#builds.splice(at, 1);
    this.#setIndexes(this.all);
  }

  publish(build: IndexBuild, since: ReadableFrom): void {
    this.removeBuild(build);
    this.#readableFrom ??= new Map();
    this.#readableFrom.set(build.index, since);
    this.#setIndexes([...this.all, build.index]);
  }

  drop(index: TableIndex): void {
    this.#droppedNames.add(index.plan.name);
    this.discard(index);
  }

  /** Takes over the names of dropped indexes from a previous registry of this table, for error messages. */
  inheritDropped(other: IndexRegistry): void {
    for (const name of other.#droppedNames) this.#droppedNames.add(name);
  }

  /** Removes an index without remembering its name. */
  discard(index: TableIndex): void {
    this.#droppedIndexes ??= new WeakSet();
    this.#droppedIndexes.add(index);
    this.#readableFrom?.delete(index);
    this.#setIndexes(this.all.filter((one) => one !== index));
  }

  #setIndexes(all: readonly TableIndex[]): void {
    this.all = all;
    this.#maintained = this.#builds.length === 0 ? all : [...all, ...this.#builds];
    this.#emptyList = new InternedList([]);
    this.#lastUpdated = [];
    this.#unique = all.slice(1).filter(({ plan }) => plan.unique);
    this.#byName = new Map(all.map((index) => [index.plan.name, index]));
  }

  #unknownError(name: unknown): MemoirError {
    if (this.#droppedNames.has(name as string)) return this.#droppedError(name as string);
    const table = this.#table;
    const names = [...this.#byName.keys()].join(', ');
    return new MemoirError('RangeInvalid', `${table} has no index ${show(name)}: it has ${names}`, { table });
  }

  #droppedError(index: string): MemoirError {
    const table = this.#table;
    const names = [...this.#byName.keys()].join(', ');
    return new MemoirError('IndexDropped', `${table}.${index} was dropped: use one of ${names}`, { table, index });
  }

  #notYetError({ plan }: TableIndex, offset: number): MemoirError {
    return new MemoirError(
      'IndexNotYet',
      `the index ${this.#table}.${plan.name} was added at offset ${offset}, after this view: ` +
        'use another index, or a view at that offset or later',
      { table: this.#table, index: plan.name, offset },
    );
  }
}
