import * as t from 'io-ts';
import type { Observable } from 'rxjs';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, date, decideOn, decider, event, openStore, table } from 'memoir';
import type { Batch, Decided, DomainEvent, DurableStore, LogPlan, Store, Transaction } from 'memoir';
import { specificationOf } from 'memoir/testing';
import { store as bare, tables } from './fixture.js';

const Line = t.strict({ sku: t.string, n: t.Int });
const events = {
  Placed: t.strict({ order: t.string, lines: t.array(Line) }),
  Shipped: t.strict({ at: date }),
  Renamed: event(t.strict({ to: t.string }), { aliases: ['Named'], fields: { to: { default: '' } } }),
};
type Event = DomainEvent<typeof events>;
const store = createStore({ tables, events });

describe('events', () => {
  it('can be state in every kind of store, and only a transaction can truncate their stream', () => {
    void openStore({ tables, events, streamsAsState: ['order-'], readOnly: true, log: {} as LogPlan });
    createStore({ tables, events, streamsAsState: true }).transact((tx) => tx.stream('order-1').truncate(2));
    expectTypeOf(store.stream('order-1')).not.toHaveProperty('truncate');
  });

  it('are inferred from their codecs', () => {
    expectTypeOf(store).toEqualTypeOf<Store<typeof tables, typeof events>>();
    expectTypeOf<Event['type']>().toEqualTypeOf<'Placed' | 'Shipped' | 'Renamed'>();
    expectTypeOf<Extract<Event, { type: 'Shipped' }>['data']>().toEqualTypeOf<{ at: Date }>();
    expectTypeOf<Extract<Event, { type: 'Renamed' }>['data']>().toEqualTypeOf<{ to: string }>();
    expectTypeOf<Event['stream']>().toEqualTypeOf<string | undefined>();
    expectTypeOf<Event['position']>().toEqualTypeOf<number | undefined>();
    const open = (log: LogPlan) => openStore({ tables, events, log });
    expectTypeOf(open).returns.resolves.toEqualTypeOf<DurableStore<typeof tables, typeof events>>();
    expectTypeOf<Store<typeof tables>>().toEqualTypeOf(bare);
  });

  it('can be narrowed by type in batches and streams', () => {
    const dataOf = (batch: Batch<typeof tables, typeof events>): unknown =>
      batch.events.map((one) => (one.type === 'Placed' ? one.data.lines[0]!.n : one.data));
    expectTypeOf(dataOf).toBeFunction();
    expectTypeOf(store.changes()).toEqualTypeOf<
      Observable<Batch<Pick<typeof tables, keyof typeof tables>, Pick<typeof events, keyof typeof events>>>
    >();
    store.changes({ events: ['Placed'] }).subscribe(({ events: [first] }) => {
      expectTypeOf(first!.type).toEqualTypeOf<'Placed'>();
    });
    // @ts-expect-error -- there is no such event
    store.changes({ events: ['placed'] });
    expectTypeOf(bare.batch(1).events).toEqualTypeOf<readonly never[]>();
  });

  it('are emitted with a type and matching data', () => {
    const body = (tx: Transaction<typeof tables, typeof events>): void => {
      // A plain number is accepted for the branded type of t.Int.
      const emitted = tx.emit('Placed', { order: 'o', lines: [{ sku: 'a', n: 1 }] }, { stream: 's' });
      expectTypeOf(emitted.type).toEqualTypeOf<'Placed'>();
      // @ts-expect-error -- there is no such event
      tx.emit('placed', { order: 'o', lines: [] });
      // @ts-expect-error -- a field is missing
      tx.emit('Placed', { order: 'o' });
      // @ts-expect-error -- an unknown field
      tx.emit('Shipped', { at: new Date(), by: 'me' });
      // @ts-expect-error -- the data of another event
      tx.emit('Shipped', { to: 'me' });
      // @ts-expect-error -- a misspelt option
      tx.emit('Shipped', { at: new Date() }, { streams: 's' });
      // @ts-expect-error -- events are readonly
      emitted.type = 'Placed';
    };
    expectTypeOf(body).toBeFunction();
  });

  it('must be codecs, and can only be emitted in a store that has them', () => {
    // @ts-expect-error -- the store has no events
    const body = (): unknown => bare.transact((tx) => tx.emit('Placed', {}));
    expectTypeOf(body).toBeFunction();
    // @ts-expect-error -- a default of the wrong type
    event(t.strict({ n: t.number }), { fields: { n: { default: 'x' } } });
    // @ts-expect-error -- an event must be a codec
    createStore({ tables, events: { Placed: 'string' } });
    // @ts-expect-error -- a table is not a codec
    createStore({ tables, events: { Placed: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
  });

  it('have their types when a stream is read, and can be used in expectations', () => {
    const read = (): unknown => {
      for (const one of store.stream('s').read({ from: 2, reverse: true })) {
        expectTypeOf(one.position).toEqualTypeOf<number>();
        if (one.type === 'Shipped') expectTypeOf(one.data).toEqualTypeOf<{ at: Date }>();
      }
      store.transact((tx) => tx.stream('s').head, {
        expect: [3, { stream: 's', is: 'absent' }, { query: (db) => db.tasks.get('t1')?.queue, since: 2 }],
      });
      // @ts-expect-error -- no such expectation
      store.transact(() => 1, { expect: { stream: 's', is: 'gone' } });
      // @ts-expect-error -- no such table
      store.transact(() => 1, { expect: { query: (db) => db.task.get('t1'), since: 2 } });
      // @ts-expect-error -- since is missing
      store.transact(() => 1, { expect: { query: (db) => db.tasks.size } });
      // @ts-expect-error -- a misspelt option
      return store.stream('s').read({ form: 1 });
    };
    expectTypeOf(read).toBeFunction();
  });

  it('type the query of an expectation on a durable store, also with an id', () => {
    const write = async (durable: DurableStore<typeof tables>): Promise<void> => {
      await durable.transact(() => 1, { id: 'a', expect: { query: (db) => db.tasks.get('t1')?.queue, since: 2 } });
      // @ts-expect-error -- no such table
      await durable.transact(() => 1, { id: 'a', expect: { query: (db) => db['task']?.size, since: 2 } });
    };
    expectTypeOf(write).toBeFunction();
  });

  it('must include those that a decider returns', () => {
    type Renamed = { readonly type: 'Renamed'; readonly data: { readonly to: string } };
    const renaming = decider({
      initialState: () => '',
      evolve: (_: string, { data }: Renamed) => data.to,
      decide: (to: string, from): Renamed[] => (to === from ? [] : [{ type: 'Renamed', data: { to } }]),
    });
    type Lost = { readonly type: 'Lost'; readonly data: { readonly n: number } };
    const other = decider({
      initialState: () => 0,
      evolve: (n: number, { data }: Lost) => n + data.n,
      decide: (n: number): Lost => ({ type: 'Lost', data: { n } }),
    });
    const decide = () =>
      store.transact((tx) => {
        // @ts-expect-error -- the command must be a string
        decideOn(tx, 's', renaming, 5);
        // @ts-expect-error -- the store has no such event
        decideOn(tx, 's', other, 5);
        return decideOn(tx, 's', renaming, 'x', { expect: 'exists', from: { position: 3, state: 'w' } });
      });
    expectTypeOf(decide).returns.toHaveProperty('result').toEqualTypeOf<Decided<string, typeof events>>();
    specificationOf(renaming)([])
      .when('x')
      .then({ type: 'Renamed', data: { to: 'x' } })
      .thenState('x');
    // @ts-expect-error -- an event of another decider
    specificationOf(renaming)([{ type: 'Lost', data: { n: 1 } }]);
    // @ts-expect-error -- the store has no events
    expectTypeOf(() => bare.transact((tx) => decideOn(tx, 's', renaming, 'x'))).toBeFunction();
  });
});
