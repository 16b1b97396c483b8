/**
 * Strategy: random transactions while the clock goes on, on a table whose rows expire and one whose rows refer to it.
 * Some transactions throw, are dry runs, or undo an earlier one. A naive model looks at every row before each of them.
 * All batches are also applied to a replica, which has no clock.
 *
 * Invariants: a body finds exactly the rows of the model, which has none that has expired; the replica has the same
 * state; the structures of the store agree.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, openReplica, table } from '../../../../../src/entries/index.js';

const Lock = t.strict({ name: t.string, until: t.union([t.number, t.null]) });
const Holder = t.strict({ id: t.string, lock: t.string });
const locks = table(Lock, { primaryKey: 'name', expires: 'until' });
const holders = table(Holder, {
  primaryKey: 'id',
  references: { lock: { fields: ['lock'], to: () => locks, onDelete: 'cascade' } },
});

type Model = { locks: Map<string, t.TypeOf<typeof Lock>>; holders: Map<string, t.TypeOf<typeof Holder>> };

const name = fc.constantFrom('a', 'b', 'c', 'd');
const statement = fc.oneof(
  fc.record({ kind: fc.constant('lock' as const), name, ms: fc.option(fc.integer({ min: -2, max: 12 }), { freq: 6 }) }),
  fc.record({ kind: fc.constant('hold' as const), name, lock: name }),
  fc.record({ kind: fc.constant('free' as const), name }),
);
const step = fc.record({
  ms: fc.integer({ min: 0, max: 5 }),
  statements: fc.array(statement, { maxLength: 4 }),
  end: fc.constantFrom('commit' as const, 'commit' as const, 'throw' as const, 'dry' as const, 'undo' as const),
});

/** Deletes the rows that have expired, and those that refer to them. */
function expire(model: Model, now: number): void {
  for (const { name: key, until } of model.locks.values()) if (until !== null && until <= now) free(model, key);
}

function free(model: Model, key: string): void {
  model.locks.delete(key);
  for (const { id, lock } of model.holders.values()) if (lock === key) model.holders.delete(id);
}

const sorted = <A>(rows: Iterable<A>): A[] =>
  [...rows].sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));

it('no transaction finds a row that has expired, and every other one is there', async () => {
  await fc.assert(
    fc.property(fc.constantFrom('timer' as const, 'transactions' as const), fc.array(step), (expiry, steps) => {
      let now = 0;
      const tables = { locks, holders };
      const store = createStore({ tables, expiry, clock: () => now, stateHash: true });
      const replica = openReplica({ tables, stateHash: true });
      store.changes().subscribe((batch) => replica.apply(batch));
      let model: Model = { locks: new Map(), holders: new Map() };
      type Tx = Parameters<Parameters<typeof store.transact>[0]>[0];

      const check = (tx: Tx): void => {
        expect(sorted(tx.locks.scan())).toEqual(sorted(model.locks.values()));
        expect(sorted(tx.holders.scan())).toEqual(sorted(model.holders.values()));
      };
      const run = (tx: Tx, statements: (typeof steps)[0]['statements']): void => {
        check(tx);
        for (const one of statements) {
          if (one.kind === 'lock') {
            const row = { name: one.name, until: one.ms === null ? null : now + one.ms };
            model.locks.set(one.name, tx.locks.put(row));
          } else if (one.kind === 'free') {
            tx.locks.delete(one.name);
            free(model, one.name);
          } else if (model.locks.has(one.lock)) {
            model.holders.set(one.name, tx.holders.put({ id: one.name, lock: one.lock }));
          }
        }
        check(tx);
      };

      for (const { ms, statements, end } of steps) {
        now += ms;
        expire(model, now);
        const before: Model = { locks: new Map(model.locks), holders: new Map(model.holders) };
        if (end === 'commit') store.transact((tx) => run(tx, statements));
        else if (end === 'dry') store.with((tx) => run(tx, statements));
        else if (end === 'throw') {
          const fail = () =>
            store.transact((tx) => {
              run(tx, statements);
              throw new Error('undone');
            });
          expect(fail).toThrow('undone');
        } else if (store.head > 0) {
          try {
            store.undo(Math.max(1, store.head - statements.length));
          } catch (error) {
            if (!(error instanceof MemoirError)) throw error;
          }
          // The rows that have come back must not have expired. The others are those of the batch.
          const { result } = store.transact((tx) => [[...tx.locks.scan()], [...tx.holders.scan()]] as const);
          for (const { until } of result[0]) expect(until ?? Infinity).toBeGreaterThan(now);
          before.locks = new Map(result[0].map((row) => [row.name, row]));
          before.holders = new Map(result[1].map((row) => [row.id, row]));
        }
        if (end !== 'commit') model = before;
      }
      now += 100;
      expire(model, now);
      store.transact((tx) => check(tx), { evenEmpty: true });
      expect(replica.store.stateHash()).toBe(store.stateHash());
      store.check();
    }),
  );
});
