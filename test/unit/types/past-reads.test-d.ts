import { describe, expectTypeOf, it } from 'vitest';
import { z } from 'zod';

import {
  createStore,
  openReplica,
  openStore,
  projection,
  table,
  type AsyncEventStream,
  type Batch,
  type Change,
  type FirstState,
  type MemoryEventStream,
  type ReadableStore,
  type RowChange,
  type Step,
  type Store,
  type StreamEvent,
  type View,
} from 'memoir';
import { createStore as createCoreStore } from 'memoir/core';
import { createFsm, openNode, type ConsensusPlan } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { fileLogs, openStores } from 'memoir/stores';

const Order = z.object({ id: z.string() });
const tables = { orders: table(Order, { primaryKey: 'id' }) };
const events = { Placed: z.object({ id: z.string() }) };
type S = typeof tables;
type E = typeof events;
type Changes = readonly RowChange<z.infer<typeof Order>>[];

const log = fileLog({ dir: 'data' });
declare const consensus: ConsensusPlan;
declare const signal: AbortSignal;

describe('the reads of the past', () => {
  it('return values on each store in memory', () => {
    const stores = [
      createStore({ tables, events }),
      openReplica({ tables, events }).store,
      createFsm({ tables, events, commands: {} }).store,
    ] as const;
    for (const store of stores) {
      expectTypeOf(store.asOf(1)).toEqualTypeOf<View<S>>();
      expectTypeOf(store.batch(1)).toEqualTypeOf<Batch<S, E>>();
      expectTypeOf(store.batchOf('id')).toEqualTypeOf<Batch<S, E> | undefined>();
      expectTypeOf(store.diff(0, 1)).toEqualTypeOf<readonly Change<S>[]>();
      expectTypeOf(store.history('orders', 'o1')).toEqualTypeOf<Changes>();
      expectTypeOf(store.firstWhere(() => true)).toEqualTypeOf<FirstState<S, E> | undefined>();
      expectTypeOf(store.steps()).toEqualTypeOf<Iterable<Step<S, E>>>();
      expectTypeOf(store.stream('s')).toEqualTypeOf<MemoryEventStream<E>>();
      expectTypeOf(store.stream('s').read({ from: 2 })).toEqualTypeOf<Iterable<StreamEvent<E>>>();
      expectTypeOf(store.stream('s').read({ signal })).toEqualTypeOf<AsyncIterable<StreamEvent<E>>>();
    }
    expectTypeOf(createCoreStore({ tables }).asOf(1)).toEqualTypeOf<View<S>>();
  });

  it('return promises and async iterables on each store that may have to read a log', async () => {
    const tenants = await openStores({ tables, events, logs: fileLogs({ dir: 'tenants' }) });
    const stores = [
      await openStore({ tables, events, log }),
      await openStore({ tables, events, log, sync: true }),
      await openStore({ tables, events, log, readOnly: true }),
      await openStore({ tables, events, log: postgresLog({ name: 'shop' }) }),
      await tenants.use('acme', (tenant) => tenant),
      (await openNode({ tables, events, commands: {}, consensus })).store,
      await createStore({ tables, events }).fork(),
    ] as const;
    for (const store of stores) {
      expectTypeOf(store.asOf(1)).toEqualTypeOf<Promise<View<S>>>();
      expectTypeOf(store.batch(1)).toEqualTypeOf<Promise<Batch<S, E>>>();
      expectTypeOf(store.batchOf('id')).toEqualTypeOf<Promise<Batch<S, E> | undefined>>();
      expectTypeOf(store.diff(0, 1)).toEqualTypeOf<Promise<readonly Change<S>[]>>();
      expectTypeOf(store.history('orders', 'o1', { signal })).toEqualTypeOf<Promise<Changes>>();
      expectTypeOf(store.firstWhere(() => true)).toEqualTypeOf<Promise<FirstState<S, E> | undefined>>();
      expectTypeOf(store.steps()).toEqualTypeOf<AsyncIterable<Step<S, E>>>();
      const stream = store.stream('s');
      expectTypeOf(stream).toEqualTypeOf<AsyncEventStream<E>>();
      expectTypeOf(stream.head).toEqualTypeOf<number>();
      expectTypeOf(stream.floor).toEqualTypeOf<Promise<number>>();
      expectTypeOf(stream.read({ signal })).toEqualTypeOf<AsyncIterable<StreamEvent<E>>>();
    }
  });

  it('return promises on a background projection', async () => {
    const copies = projection({ name: 'copies', events, tables: { copies: tables.orders }, on: { Placed() {} } });
    const store = await createStore({ tables, events }).project(copies);
    expectTypeOf(store.history('copies', 'o1')).toEqualTypeOf<Promise<Changes>>();
    expectTypeOf(store.asOf(1)).toExtend<Promise<unknown>>();
  });

  it('must be awaited if they have a signal, or if the store can be of either kind', () => {
    const store = createStore({ tables, events });
    expectTypeOf(store.asOf(1, { signal })).toEqualTypeOf<View<S> | Promise<View<S>>>();
    expectTypeOf(store.history('orders', 'o1', { signal })).toEqualTypeOf<Changes | Promise<Changes>>();
    expectTypeOf((store as ReadableStore<S, E>).asOf(1)).toEqualTypeOf<View<S> | Promise<View<S>>>();
  });

  it('have no twins, and one name for the oldest batch', async () => {
    const store = await openStore({ tables, events, log });
    expectTypeOf<Extract<keyof typeof store, `${string}Async` | 'floor'>>().toEqualTypeOf<'transactAsync'>();
    expectTypeOf(store.stats()).not.toHaveProperty('floor');
    expectTypeOf(store.stats().retainedFrom).toEqualTypeOf<number>();
  });
});

it('the third parameter of `Store` tells forks and sync stores from stores in memory', async () => {
  const inMemory = createStore({ tables, events });
  const others = [await inMemory.fork(), await openStore({ tables, events, log, sync: true })] as const;
  expectTypeOf(inMemory).toExtend<Store<S, E, boolean>>();
  expectTypeOf(inMemory).not.toExtend<Store<S, E, true>>();
  for (const store of others) {
    expectTypeOf(store).toExtend<Store<S, E, true>>();
    expectTypeOf(store).toExtend<Store<S, E, boolean>>();
    expectTypeOf(store).not.toExtend<Store<S, E>>();
  }
});
