import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import {
  createStore,
  openStore,
  table,
  undoStacks,
  type DurableStore,
  type EventSchemas,
  type LogPlan,
  type ReadableStore,
  type Store,
  type Tables,
  type Undone,
  type UndoStacks,
  type View,
  type ViewOf,
} from 'memoir';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';

const tables = { orders: table(t.strict({ id: t.string, cents: t.number }), { primaryKey: 'id' }) };
const events = { Refunded: t.strict({ id: t.string }) };
const store = createStore({ tables, events });
const log = {} as LogPlan;

/** Type-checked, never run. */
const compiled = (_name: string, _body: () => void | Promise<void>): void => undefined;

describe('the types of steps and searches', () => {
  it('are those of the tables and events', () => {
    compiled('steps', () => {
      for (const { batch, view } of store.steps({ from: 1 })) {
        expectTypeOf(view.orders.getOrThrow('o1').cents).toEqualTypeOf<number>();
        expectTypeOf(batch.events[0]!.type).toEqualTypeOf<'Refunded'>();
        // @ts-expect-error a view is read-only
        view.orders.delete('o1');
        // @ts-expect-error no such table
        void view.order;
      }
      expectTypeOf(store.firstWhere((db) => db.orders.has('o1'))?.offset).toEqualTypeOf<number | undefined>();
      // @ts-expect-error the start is an offset, a date or a position
      void store.firstWhere((db) => db.orders.has('o1'), { from: 'log' });
    });
  });

  it('name the view of any store', () => {
    expectTypeOf<ViewOf<typeof store>>().toEqualTypeOf<View<typeof tables>>();
    expectTypeOf<ViewOf<ReadableStore<typeof tables>>>().toEqualTypeOf<View<typeof tables>>();
    expectTypeOf<ViewOf<DurableStore<typeof tables, typeof events>>>().toEqualTypeOf<View<typeof tables>>();
  });

  it('tell a search in a durable log, which returns a promise', () => {
    compiled('durable', async () => {
      const durable = await openStore({ tables, log });
      expectTypeOf((await durable.firstWhere(() => true, { from: 1 }))?.offset).toEqualTypeOf<number | undefined>();
      expectTypeOf((await durable.firstWhere(() => true))?.offset).toEqualTypeOf<number | undefined>();
    });
  });
});

describe('the types of undo', () => {
  it('infer the result from `compensate`', () => {
    compiled('undo', async () => {
      expectTypeOf(store.undo(1).result).toEqualTypeOf<undefined>();
      const undone = store.undo(1, { compensate: (tx, batch) => tx.orders.getOrThrow('o1').cents + batch.offset });
      expectTypeOf(undone.result).toEqualTypeOf<number | undefined>();
      const durable = await openStore({ tables, log });
      expectTypeOf((await durable.undo(1, { compensate: () => 'done' })).result).toEqualTypeOf<string | undefined>();
      expectTypeOf((await undoStacks(durable).undo('ada'))?.offset).toEqualTypeOf<number | undefined>();
      expectTypeOf(undoStacks(store).redo('ada')?.offset).toEqualTypeOf<number | undefined>();
    });
  });

  it('are inferred in code that is generic in the tables', () => {
    compiled('generic', <S extends Tables, E extends EventSchemas>() => {
      const inMemory: UndoStacks<S, E, Undone<S, E, unknown>> = undoStacks({} as Store<S, E>);
      const durable: UndoStacks<S, E, Promise<Undone<S, E, unknown>>> = undoStacks({} as DurableStore<S, E>);
      void [inMemory, durable];
    });
    expectTypeOf(undoStacks(store)).toEqualTypeOf<
      UndoStacks<typeof tables, typeof events, Undone<typeof tables, typeof events, unknown>>
    >();
  });

  it('refuse what cannot be undone, and an async `compensate`', () => {
    compiled('misuse', async () => {
      // @ts-expect-error a transaction is synchronous
      store.undo(1, { compensate: (tx) => Promise.resolve(tx.orders.delete('o1')) });
      // @ts-expect-error an undo always appends a batch
      store.undo(1, { evenEmpty: true });
      // @ts-expect-error no such event
      store.undo(1, { compensate: (tx) => tx.emit('Refundd', { id: 'o1' }) });
      const reader = await openStore({ tables, log, readOnly: true });
      // @ts-expect-error a read-only store has no transactions
      await reader.undo(1);
      // @ts-expect-error nor stacks of them
      undoStacks(reader);
      const fsm = createFsm({ tables, commands: { clear: commandOn(tables)(t.strict({}), () => undefined) } });
      // @ts-expect-error a state machine is written by commands only
      fsm.store.undo(1);
    });
  });
});
