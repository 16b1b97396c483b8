import { assert } from '../../platform/assert.js';
import { invalidDefinition, MemoirError } from '../../platform/errors.js';
import type { IndexLookup, IndexRegistry, ReadableFrom } from '../../engine/indexes/index-registry.js';
import type { TableIndex, UnfinishedIndex } from '../../engine/indexes/table-index.js';

/** Adds and drops the indexes of a table, and tells readers why they cannot use one. */
export class IndexChanges implements IndexLookup {
  readonly #registry: IndexRegistry;
  /** Dropped indexes that a reader may still hold. */
  readonly #dropped = new WeakSet<TableIndex>();
  readonly #droppedNames = new Set<string>();

  static of(registry: IndexRegistry): IndexChanges {
    if (registry.lookup instanceof IndexChanges) return registry.lookup;
    const changes = new IndexChanges(registry);
    registry.lookup = changes;
    return changes;
  }

  private constructor(registry: IndexRegistry) {
    this.#registry = registry;
  }

  find(name: unknown, offset: number): TableIndex {
    const registry = this.#registry;
    const index = registry.byName.get(name as string);
    if (index === undefined && this.#droppedNames.has(name as string)) throw this.#droppedError(name as string);
    if (index === undefined) return registry.named(name);
    const since = registry.readableFrom.get(index);
    if (since !== undefined && offset < since.offset) throw this.#notYetError(index, since.offset);
    return index;
  }

  assertNotDropped(index: TableIndex): void {
    if (this.#dropped.has(index)) throw this.#droppedError(index.plan.name);
  }

  /** Passes on the names of dropped indexes, for error messages. */
  handOver(to: IndexRegistry): void {
    for (const name of this.#droppedNames) IndexChanges.of(to).#droppedNames.add(name);
  }

  /** Starts updating an index that cannot be read yet. @throws `DefinitionInvalid` if its name is taken */
  addBuild(build: UnfinishedIndex): void {
    const { table, all, builds, byName } = this.#registry;
    const { name } = build.plan;
    const isBuilt = builds.some(({ plan, isConstraint }) => plan.name === name && !isConstraint);
    if (isBuilt || byName.has(name)) {
      const problem = `${table} ${isBuilt ? 'is building' : 'has'} an index of this name`;
      throw invalidDefinition(`indexes.${name}`, `${problem}: choose another name, or drop that index first`);
    }
    this.#registry.setIndexes(all, [...builds, build]);
  }

  removeBuild(build: UnfinishedIndex): void {
    const { all, builds } = this.#registry;
    assert(builds.includes(build), 'the index is being built');
    this.#registry.setIndexes(all, builds.toSpliced(builds.indexOf(build), 1));
  }

  publish(build: UnfinishedIndex, since: ReadableFrom): void {
    this.removeBuild(build);
    this.#registry.readableFrom.set(build.index, since);
    this.#registry.setIndexes([...this.#registry.all, build.index]);
  }

  drop(index: TableIndex): void {
    this.#droppedNames.add(index.plan.name);
    this.discard(index);
  }

  /** Removes an index without remembering its name. */
  discard(index: TableIndex): void {
    this.#dropped.add(index);
    this.#registry.readableFrom.delete(index);
    this.#registry.setIndexes(this.#registry.all.filter((one) => one !== index));
  }

  #droppedError(index: string): MemoirError {
    const { table, byName } = this.#registry;
    const names = [...byName.keys()].join(', ');
    return new MemoirError('IndexDropped', `${table}.${index} was dropped: use one of ${names}`, { table, index });
  }

  #notYetError({ plan }: TableIndex, offset: number): MemoirError {
    const { table } = this.#registry;
    return new MemoirError(
      'IndexNotYet',
      `the index ${table}.${plan.name} was added at offset ${offset}, after this view: ` +
        'use another index, or a view at that offset or later',
      { table, index: plan.name, offset },
    );
  }
}
