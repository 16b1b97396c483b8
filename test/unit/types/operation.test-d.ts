import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { openControlSocket } from '../../../src/entries/control.js';
import type { SyncStore } from '../../../src/store/types/writable-store.js';
import { openStore, table, undoStacks } from '../../../src/entries/index.js';
import type {
  Appended,
  DurableStore,
  FollowingStore,
  LogPlan,
  NoEvents,
  ProjectedStore,
  Replica,
  SharedStore,
  Store,
  Unchanged,
} from '../../../src/entries/index.js';
import type { SharedLogPlan } from '../../../src/entries/log-shared.js';
import { metrics, type StoreMetrics } from '../../../src/entries/metrics.js';
import { tables } from './fixture.js';

type S = typeof tables;
declare const memory: Store<S>;
declare const durable: DurableStore<S>;
declare const shared: SharedStore<S>;
declare const sync: SyncStore<S>;
declare const following: FollowingStore<S>;
declare const replica: Replica<S>;
declare const projected: ProjectedStore<S>;

describe('metrics', () => {
  it('accept every kind of store, alone or by name', () => {
    for (const store of [memory, durable, shared, following, replica.store, projected])
      expectTypeOf(metrics(store)).toEqualTypeOf<StoreMetrics>();
    metrics({ memory, durable, shared, following, replica: replica.store, projected });
  });

  it('refuse what is no store', () => {
    // @ts-expect-error a view has no statistics
    metrics(memory.now());
    // @ts-expect-error a list has no names
    metrics([memory, 3]);
  });
});

describe('openStore with sync', () => {
  const log = {} as LogPlan;

  it('returns a store whose transactions are synchronous', async () => {
    const store = await openStore({ tables, log, sync: true });
    expectTypeOf(store).toEqualTypeOf<SyncStore<S>>();
    const batch = store.transact(() => 1);
    expectTypeOf(batch).toEqualTypeOf<Appended<S, number> | Unchanged<number>>();
    expectTypeOf(store.undo(1).offset).toEqualTypeOf<number>();
    expectTypeOf(undoStacks(store).undo('ada')).not.toExtend<Promise<unknown>>();
    expectTypeOf(await openStore({ tables, log, sync: false })).toEqualTypeOf<DurableStore<S>>();
  });

  it('can be used as a store in memory, except that its past is asynchronous', () => {
    expectTypeOf<SyncStore<S>>().toExtend<Store<S, NoEvents, true>>();
    expectTypeOf<SyncStore<S>>().not.toExtend<Store<S>>();
    expectTypeOf<SyncStore<S>['close']>().returns.toEqualTypeOf<Promise<void>>();
  });

  it('stays such a store when its tables and indexes change', async () => {
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const indexed = await sync.addIndex('tasks', 'urgent', ['priority']);
    const changed = indexed.dropIndex('tasks', 'byQueue').addTable('notes', notes);
    expectTypeOf(changed.saveSnapshot()).toEqualTypeOf<Promise<number>>();
    expectTypeOf(changed.now().notes.get('a')).toEqualTypeOf<{ id: string } | undefined>();
    changed.now().tasks.scan('urgent', { gte: [5] });
    // @ts-expect-error it was dropped
    changed.now().tasks.scan('byQueue');
    const plain: Store<S, NoEvents, true> = sync;
    expectTypeOf(plain.dropIndex('tasks', 'byQueue')).not.toHaveProperty('saveSnapshot');
    // @ts-expect-error the rows have no such field
    void sync.addIndex('tasks', 'byOwner', ['owner']);
  });

  it('refuses logs that processes share, and read-only stores', () => {
    // @ts-expect-error a database cannot be written to synchronously
    void openStore({ tables, log: {} as SharedLogPlan, sync: true });
    // @ts-expect-error it does not write
    void openStore({ tables, log, sync: true, readOnly: true });
  });
});

describe('openControlSocket', () => {
  it('accepts stores with a durable log only', () => {
    void openControlSocket(durable, { dir: 'data' });
    void openControlSocket(shared, { dir: 'data' });
    void openControlSocket(sync, { dir: 'data' });
    // @ts-expect-error no other process can have its folder open
    void openControlSocket(memory, { dir: 'data' });
    // @ts-expect-error it cannot write
    void openControlSocket(following, { dir: 'data' });
  });
});
