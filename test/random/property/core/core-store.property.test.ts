import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type CoreStore } from '../../../../src/entries/core.js';
import { createStore as createFullStore } from '../../../../src/entries/index.js';

const tables = {
  tasks: table(t.strict({ id: t.number, rank: t.number }), {
    primaryKey: 'id',
    indexes: { byRank: { on: ['rank'], unique: true } },
  }),
};

const small = fc.integer({ min: 0, max: 6 });
const write = fc.record({ id: small, rank: fc.option(small) });
const step = fc.record({ writes: fc.array(write, { maxLength: 3 }), isDry: fc.boolean(), back: small });
type Step = typeof step extends fc.Arbitrary<infer A> ? A : never;

/** Everything that a program sees of a store while it runs the steps. */
function observe(store: CoreStore<typeof tables>, steps: readonly Step[]): unknown[] {
  const seen: unknown[] = [];
  const attempt = (act: () => unknown) => {
    try {
      seen.push(act());
    } catch (error) {
      seen.push(String(error));
    }
  };
  store.live((db) => [...db.tasks.scan('byRank')]).subscribe((rows) => seen.push(rows));
  store.changes().subscribe((batch) => seen.push(batch));
  for (const { writes, isDry, back } of steps) {
    const body: Parameters<typeof store.with<void>>[0] = (tx) => {
      for (const { id, rank } of writes)
        if (rank === null) tx.tasks.delete(id);
        else tx.tasks.put({ id, rank });
    };
    attempt(() => (isDry ? store.with(body) : store.transact(body)));
    const past = Math.max(0, store.head - back);
    attempt(() => {
      using view = store.asOf(past);
      return [...view.tasks.scan('byRank')];
    });
    attempt(() => store.diff(past, store.head));
    attempt(() => store.history('tasks', back, { from: store.retainedFrom }));
  }
  return seen;
}

it('a store of memoir/core does what one of memoir does', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25 }), fc.integer({ min: 0, max: 8 }), (steps, batches) => {
      const options = { tables, keep: { batches }, clock: () => 1000, lineage: 'log' };
      expect(observe(createStore(options), steps)).toEqual(observe(createFullStore(options), steps));
    }),
  );
});
