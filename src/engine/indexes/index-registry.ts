import { MemoirError, show } from '../../platform/errors.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { MaintainedIndex, TableIndex, UnfinishedIndex } from './table-index.js';

/** Resolves index names for readers when availability varies, as with indexes added or dropped at run time. */
export interface IndexLookup {
  find(name: unknown, offset: number): TableIndex;
  assertNotDropped(index: TableIndex): void;
  /** Called when another table replaces this one. */
  handOver?(to: IndexRegistry): void;
}

/** The first offset at which an index can be read, and its version. */
export interface ReadableFrom {
  readonly offset: number;
  readonly version: number;
}

/** A list of indexes; longer lists that start with it are cached, so that equal lists are one object. */
class InternedList {
  readonly #longer = new Map<MaintainedIndex, InternedList>();

  constructor(readonly indexes: readonly MaintainedIndex[]) {}

  with(index: MaintainedIndex): InternedList {
    let longer = this.#longer.get(index);
    if (longer === undefined) {
      longer = new InternedList([...this.indexes, index]);
      this.#longer.set(index, longer);
    }
    return longer;
  }
}

/** The indexes of a table, including those being built. */
export class IndexRegistry {
  /** The indexes that were added later, with the offset from which they can be read. */
  readonly readableFrom = new Map<TableIndex, ReadableFrom>();
  /** Undefined while the table has the indexes that it was defined with, and none is deferred. */
  lookup: IndexLookup | undefined;
  /** The indexes that every write updates, including those being built. `DeferredIndexes` substitutes some. */
  maintained: readonly MaintainedIndex[];
  #builds: readonly UnfinishedIndex[] = [];
  #byName: ReadonlyMap<string, TableIndex> = new Map();
  #unique: readonly TableIndex[] = [];
  /** The empty list, from which `changedBy` starts. Allocating a list per write was a tenth of a write's garbage. */
  #emptyList = new InternedList([]);
  /** The indexes that the last update changed. The next one is likely to change the same. */
  #lastUpdated: readonly MaintainedIndex[] = [];

  /** @param all the primary index, then the others */
  constructor(
    readonly table: string,
    public all: readonly TableIndex[],
  ) {
    this.maintained = all;
    this.setIndexes(all);
  }

  /** The unique indexes except the primary one, whose keys the table itself looks up. */
  get unique(): readonly TableIndex[] {
    return this.#unique;
  }

  get builds(): readonly UnfinishedIndex[] {
    return this.#builds;
  }

  /** The indexes whose entries change when a slot is written. */
  changedBy(slot: number, before: Row | undefined, after: Row | undefined): readonly MaintainedIndex[] {
    const isInsertOrDelete = before === undefined ? after !== undefined : after === undefined;
    if (isInsertOrDelete) return this.maintained;
    let changed = this.#emptyList;
    for (const index of this.maintained) if (index.needsUpdate(slot, before, after)) changed = changed.with(index);
    this.#lastUpdated = changed.indexes;
    return this.#lastUpdated;
  }

  /** Prefetches the index entries that a write to a slot is likely to remove. The result is meaningless. */
  prefetch(slot: number, isDeletion: boolean): number {
    const indexes = isDeletion ? this.maintained : this.#lastUpdated;
    let sum = 0;
    for (let i = 0; i < indexes.length; i++) sum += indexes[i]!.tree.leaves.prefetch(slot);
    return sum;
  }

  /** Call before the row of a slot is replaced or deleted, even if its keys stay the same. */
  invalidateCaches(slot: number): void {
    for (const { tree } of this.all) tree.leaves.cache.invalidateRow(slot);
  }

  /** The indexes that can be read, by name. */
  get byName(): ReadonlyMap<string, TableIndex> {
    return this.#byName;
  }

  /** Finds an index by name, for a reader at an offset. @throws `RangeInvalid`, `IndexDropped`, `IndexNotYet` */
  find(name: unknown, offset: number): TableIndex {
    return this.lookup === undefined ? this.named(name) : this.lookup.find(name, offset);
  }

  /** @throws `RangeInvalid` */
  named(name: unknown): TableIndex {
    const index = this.#byName.get(name as string);
    if (index !== undefined) return index;
    const { table } = this;
    const names = [...this.#byName.keys()].join(', ');
    throw new MemoirError('RangeInvalid', `${table} has no index ${show(name)}: it has ${names}`, { table });
  }

  /** Checks that an index which a scan is reading has not been dropped. @throws `IndexDropped` */
  assertNotDropped(index: TableIndex): void {
    this.lookup?.assertNotDropped(index);
  }

  setIndexes(all: readonly TableIndex[], builds = this.#builds): void {
    this.all = all;
    this.#builds = builds;
    this.maintained = builds.length === 0 ? all : [...all, ...builds];
    this.#emptyList = new InternedList([]);
    this.#lastUpdated = [];
    const constraints = builds.filter(({ isConstraint }) => isConstraint).map(({ index }) => index);
    this.#unique = [...all.slice(1).filter(({ plan }) => plan.unique), ...constraints];
    this.#byName = new Map(all.map((index) => [index.plan.name, index]));
  }
}

/** The indexes that a view at an offset can read. */
export function readableAt({ all, readableFrom }: IndexRegistry, offset: number): readonly TableIndex[] {
  return readableFrom.size === 0 ? all : all.filter((index) => (readableFrom.get(index)?.offset ?? 0) <= offset);
}
