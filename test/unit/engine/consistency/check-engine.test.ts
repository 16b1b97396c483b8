import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { checkEngine } from '../../../../src/engine/consistency/check-engine.js';
import { createStore, table } from '../../../../src/entries/index.js';
import type { Row } from '../../../../src/codecs/definitions/index-definition.js';
import { ExpressionIndex } from '../../../../src/engine/indexes/expression-index.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { EntryArray } from '../../../../src/engine/indexes/tree/entry-array.js';
import { FieldIndex } from '../../../../src/engine/indexes/field-index.js';
import { UniqueKeyMap } from '../../../../src/engine/indexes/unique-key-map.js';
import { IndexHistory } from '../../../../src/engine/indexes/removed-entries/index-history.js';
import { OrderedTree } from '../../../../src/engine/indexes/tree/ordered-tree.js';
import { RowVersions } from '../../../../src/engine/tables/row-versions.js';
import { RemovalQueue } from '../../../../src/engine/indexes/removed-entries/removal-queue.js';
import type { TableIndex } from '../../../../src/engine/indexes/table-index.js';
import { TableState } from '../../../../src/engine/tables/table-state.js';
import { used as usedEngines } from '../../../support/setup/used-engines.js';

const Item = t.strict({ id: t.string, n: t.number, tags: t.array(t.string) });
const items = table(Item, {
  primaryKey: 'id',
  indexes: {
    byN: { on: ['n'], unique: true },
    byTag: { each: 'tags' },
    byHalf: { by: ({ n }) => [Math.floor(n / 2)] },
    large: { on: ['n'], where: ({ n }) => n >= 3 },
  },
});

/** A store in which rows were inserted, updated and deleted, with its engine. */
function createUsedStore() {
  const engines: Engine[] = [];
  const spy = vi.spyOn(Engine.prototype, 'endTransaction').mockImplementation(function (this: Engine) {
    engines.push(this);
    return endTransaction.call(this);
  });
  const store = createStore({ tables: { items } });
  store.transact((tx) => {
    for (let n = 0; n < 6; n++) tx.items.insert({ id: `r${n}`, n, tags: [`t${n}`, 'all'] });
  });
  store.transact((tx) => tx.items.update('r1', { n: 10, tags: ['new', 'all'] }));
  store.transact((tx) => tx.items.delete('r2'));
  spy.mockRestore();
  const engine = engines[0]!;
  return { store, engine, state: engine.tables.get('items')! };
}

const { endTransaction } = Engine.prototype;
type UsedStore = ReturnType<typeof createUsedStore>;

/** Writes rows, during which a fault is injected. */
function write({ store }: UsedStore): void {
  store.transact((tx) => tx.items.update('r3', { n: 30, tags: ['other'] }));
  store.transact((tx) => tx.items.update('r4', { n: 2 }));
  store.transact((tx) => tx.items.delete('r5'));
  store.transact((tx) => tx.items.update('r1', { n: 11 }));
}

const indexOf = ({ state }: UsedStore, name: string): TableIndex =>
  state.indexes.find(({ plan }) => plan.name === name)!;

/** Replaces a method of a prototype while rows are written. */
const withMethod =
  <A extends object, K extends keyof A & string>(
    prototype: A,
    method: K,
    replacement: (this: A, ...args: never[]) => unknown,
  ) =>
  (used: UsedStore): void => {
    const real = Object.getOwnPropertyDescriptor(prototype, method)!;
    Object.defineProperty(prototype, method, { ...real, value: replacement });
    try {
      write(used);
    } finally {
      Object.defineProperty(prototype, method, real);
    }
  };

const { needsUpdate } = ExpressionIndex.prototype;
const { insert } = OrderedTree.prototype;
const { push } = RemovalQueue.prototype;
const { push: pushVersion } = RowVersions.prototype;

/** Makes the index of this name ignore updates. */
const ignoringUpdates = (name: string) =>
  withMethod(
    ExpressionIndex.prototype,
    'needsUpdate',
    function (slot: number, before: Row | undefined, after: Row | undefined) {
      const isUpdate = before !== undefined && after !== undefined;
      return this.plan.name === name && isUpdate ? false : needsUpdate.call(this, slot, before, after);
    },
  );

/** Each fault corrupts one structure. */
const faults: Readonly<Record<string, (used: UsedStore) => void>> = {
  'a multi-value index with the keys of an old row': ignoringUpdates('byTag'),
  'a computed index with the key of an old row': ignoringUpdates('byHalf'),
  'a partial index with a row that it should exclude': ignoringUpdates('large'),
  'a field index with a row at its old position': withMethod(FieldIndex.prototype, 'needsUpdate', () => false),
  'a tree entry with too high a version': withMethod(
    OrderedTree.prototype,
    'insert',
    function (ref: number, added: number) {
      insert.call(this, ref, added + 1);
    },
  ),
  'a missing tree entry': (used) => indexOf(used, 'byTag').tree.remove(0, new EntryArray(1)),
  'a row that differs from the indexed one': ({ state }) => {
    state.rows.set(state.slotOf(['r3']), { id: 'r3', n: 3, tags: ['elsewhere', 'all'] });
  },
  'a missing history entry': withMethod(IndexHistory.prototype, 'add', () => undefined),
  'a history entry that was removed too late': withMethod(RemovalQueue.prototype, 'push', function (
    this: RemovalQueue<unknown>,
    ...[source, slot, entry, removed, since]: Parameters<typeof push>
  ) {
    push.call(this, source, slot, entry, removed + 1, since);
  } as never),
  'a history entry with the wrong slot': withMethod(RemovalQueue.prototype, 'push', function (
    this: RemovalQueue<unknown>,
    ...[source, slot, entry, removed, since]: Parameters<typeof push>
  ) {
    push.call(this, source, slot + 1, entry, removed, since);
  } as never),
  'a history entry missing from a partition': (used) => {
    const partition = indexOf(used, 'byN').history.partitionsAt(1)[0]!;
    const { sources, columns } = partition.leafAt(0);
    partition.remove(sources[0], columns.lifetimes[0]!);
  },
  'a history entry with a changed removal version': (used) => {
    indexOf(used, 'byTag').history.partitionsAt(1)[0]!.leafAt(0).columns.lifetimes[1]! += 1;
  },
  'a key missing from the hash table of a unique index': withMethod(UniqueKeyMap.prototype, 'add', () => false),
  'a removed key in the hash table of a unique index': withMethod(UniqueKeyMap.prototype, 'remove', () => undefined),
  'a missing old row version': withMethod(RowVersions.prototype, 'push', () => 0),
  'an old row version that no slot refers to': withMethod(
    RowVersions.prototype,
    'push',
    function (this: RowVersions, ...args: never[]) {
      Reflect.apply(pushVersion, this, args);
      return 0;
    },
  ),
  'an undo log reference after its transaction': withMethod(TableState.prototype, 'endSlot', () => undefined),
  'a row that was never inserted': ({ state }) => state.rows.set(state.rows.length, { id: 'r9', n: 9, tags: [] }),
};

let broken: Engine | undefined;

afterEach(() => {
  // test/support/setup/check-stores.ts checks all stores after each test, and would fail for this one.
  if (broken !== undefined) usedEngines.delete(broken);
});

describe('checkEngine', () => {
  it('finds no fault after correct writes', () => {
    const used = createUsedStore();
    write(used);
    used.store.check();
    for (const index of used.state.indexes) index.history.partitionsAt(2);
    used.store.check();
  });

  it.each(Object.entries(faults))('finds %s', (_, fault) => {
    const used = createUsedStore();
    broken = used.engine;
    fault(used);
    expect(() => checkEngine(used.engine)).toThrow(expect.objectContaining({ code: 'Defect' }) as Error);
  });
});
