import * as t from 'io-ts';
import { describe, expectTypeOf, it } from 'vitest';

import { createStore, projection, table, valueProjection } from 'memoir';
import { tables } from './fixture.js';

const { tasks } = tables;
const events = { Shipped: t.strict({ id: t.string, n: t.Int }) };
const countTables = {
  counts: table(t.strict({ queue: t.string, n: t.number }), { primaryKey: 'queue', indexes: { byN: ['n'] } }),
};

const counts = projection({
  name: 'counts',
  sources: { tasks },
  events,
  tables: countTables,
  on: {
    changes: {
      tasks(tx, { before, after }, batch) {
        expectTypeOf(after?.queue).toEqualTypeOf<string | undefined>();
        expectTypeOf(before?.priority).toMatchTypeOf<number | undefined>();
        expectTypeOf(batch.offset).toEqualTypeOf<number>();
        expectTypeOf(tx.at).toEqualTypeOf<number>();
        tx.counts.put({ queue: 'q', n: tx.tasks.size });
        // @ts-expect-error -- sources are readonly
        tx.tasks.delete('t1');
        // @ts-expect-error -- a field is missing
        tx.counts.put({ queue: 'q' });
        // @ts-expect-error -- not a source of the projection
        tx.seats.get(['a', 1]);
        // @ts-expect-error -- folds cannot emit events
        tx.emit('Shipped', { id: 'o', n: 1 });
      },
    },
    Shipped(tx, { data }) {
      expectTypeOf(data).toEqualTypeOf<{ id: string; n: t.Branded<number, t.IntBrand> }>();
      tx.counts.delete(data.id);
    },
  },
});
const total = valueProjection({
  name: 'total',
  events,
  value: t.number,
  initial: 0,
  on: { Shipped: (sum, { data }) => sum + data.n },
});
const store = createStore({ tables, events, projections: [counts, total] });

describe('projections', () => {
  it('have tables that transactions can read but not write', () => {
    const queue = (): string | undefined => store.now().counts.first('byN')?.queue;
    expectTypeOf(queue).toBeFunction();
    expectTypeOf(total.read).returns.toEqualTypeOf<number>();
    const writing = (): unknown =>
      store.transact((tx) => {
        expectTypeOf(tx.counts.get('q')?.n).toEqualTypeOf<number | undefined>();
        // @ts-expect-error -- only folds write the table
        tx.counts.put({ queue: 'q', n: 1 });
        // @ts-expect-error -- only folds write the table
        tx.total.delete('value');
      });
    expectTypeOf(writing).toBeFunction();
    // @ts-expect-error -- there is no such index
    const misspelt = (): unknown => store.now().counts.scan('byM');
    expectTypeOf(misspelt).toBeFunction();
  });

  it('can fold only their sources and events, into values of their codec', () => {
    const wrong = (): unknown => [
      // @ts-expect-error -- not a source of the projection
      projection({ name: 'p', sources: { tasks }, tables: countTables, on: { changes: { seats: () => {} } } }),
      // @ts-expect-error -- not an event of the projection
      projection({ name: 'p', events, tables: countTables, on: { shipped: () => {} } }),
      // @ts-expect-error -- the fold returns a value of the wrong type
      valueProjection({ name: 'p', events, value: t.number, initial: 0, on: { Shipped: () => 'one' } }),
      // @ts-expect-error -- the initial value has the wrong type
      valueProjection({ name: 'p', events, value: t.number, initial: 'none', on: { Shipped: () => 1 } }),
    ];
    expectTypeOf(wrong).toBeFunction();
  });

  it('have typed rows when they are rebuilt or follow a store', () => {
    const rebuilding = () =>
      store.rebuild(counts, { accept: (changes) => changes.every(({ after }) => (after?.n ?? 0) > 0) });
    expectTypeOf(rebuilding).toBeFunction();
    const following = async () => {
      const follower = await store.project(counts);
      expectTypeOf(follower.now().tasks.get('t')?.queue).toEqualTypeOf<string | undefined>();
      // @ts-expect-error -- not a source of the projection
      follower.now().seats.get(['a', 1]);
      // @ts-expect-error -- a follower is read-only
      follower.transact(() => {});
    };
    expectTypeOf(following).toBeFunction();
  });
});
