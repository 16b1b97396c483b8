/**
 * Records what a store does during random transactions, and checks docs/reference/guarantees.md with
 * validators. Some transactions fail, and some are written by a subscriber. Each validator must also reject a faulty
 * record.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type ViewOf } from '../../../../src/entries/index.js';
import { runs } from '../../../support/setup/runs.js';
import { folded, validators, type History, type Rows, type SeenBatch } from '../../../support/assertions/validators.js';

const tables = {
  users: table(t.strict({ id: t.string, email: t.string }), {
    primaryKey: 'id',
    indexes: { byEmail: { on: ['email'], unique: true } },
  }),
  totals: table(t.strict({ name: t.string, count: t.number }), { primaryKey: 'name' }),
};
const open = (keep: number) => {
  let now = 0;
  return createStore({ tables, keep: { batches: keep }, clock: () => now++ % 7, lineage: 'one' });
};
type Db = ViewOf<ReturnType<typeof open>>;

const stateOf = (db: Db): Rows =>
  new Map<string, unknown>([
    ...[...db.users.scan()].map((row) => [JSON.stringify(['users', row.id]), row] as const),
    ...[...db.totals.scan()].map((row) => [JSON.stringify(['totals', row.name]), row] as const),
  ]);

const statement = fc.record({ id: fc.constantFrom('a', 'b', 'c', 'd'), email: fc.constantFrom('x', 'y', 'z', '') });
const transaction = fc.record({
  statements: fc.array(statement, { maxLength: 4 }),
  fail: fc.boolean(),
  echo: fc.boolean(),
});
type Transaction = typeof transaction extends fc.Arbitrary<infer A> ? A : never;

/** Runs the transactions. An empty email deletes the user; a duplicate one is an error that the body catches. */
function run(transactions: readonly Transaction[], keep: number): Omit<History, 'twin'> {
  const store = open(keep);
  const batches: SeenBatch[] = [];
  const told: Rows[] = [];
  const resumed = new Map<number, SeenBatch[]>();
  let echoes = 0;
  store.changes().subscribe(({ offset }) => {
    if (echoes-- > 0) store.transact((tx) => tx.totals.put({ name: 'echo', count: offset }));
  });
  store.changes().subscribe((batch) => {
    batches.push(batch);
    told.push(stateOf(store.asOf(batch.offset)));
  });
  for (const { statements, fail, echo } of transactions) {
    echoes = echo ? 1 : 0;
    const body = (): unknown =>
      store.transact((tx) => {
        for (const row of statements) {
          try {
            if (row.email === '') tx.users.delete(row.id);
            else tx.users.put(row);
          } catch {
            tx.totals.put({ name: 'rejected', count: (tx.totals.get('rejected')?.count ?? 0) + 1 });
          }
        }
        tx.totals.put({ name: 'users', count: tx.users.size });
        if (fail) throw new RangeError('abort');
      });
    if (fail) expect(body).toThrow(RangeError);
    else body();
  }
  const states = [new Map() as Rows];
  for (const batch of batches) states.push(folded(states.at(-1)!, batch));
  for (let offset = Math.max(0, store.retainedFrom - 1); offset <= store.head; offset++)
    states[offset] = stateOf(store.asOf(offset));
  for (let from = store.retainedFrom; from <= store.head + 1; from++) {
    const suffix: SeenBatch[] = [];
    store.changes({ from }).subscribe((batch) => suffix.push(batch));
    resumed.set(from, suffix);
  }
  store.check();
  const uniqueKeys = states.map((state) =>
    [...state].filter(([at]) => at.startsWith('["users"')).map(([, row]) => (row as { email: string }).email),
  );
  return { batches, told, states, resumed, uniqueKeys, keep, floor: store.retainedFrom };
}

const transactions = fc.array(transaction, { maxLength: 20 });

describe('a store', () => {
  it.each(Object.keys(validators))('has the guarantee %s for random transactions', async (name) => {
    await fc.assert(
      fc.property(transactions, fc.constantFrom(3, 1_000), (list, keep) => {
        const history = { ...run(list, keep), twin: run(list, keep).batches };
        expect(validators[name]!(history)).toBeUndefined();
      }),
      { numRuns: runs(20) },
    );
  });
});

describe('a validator', () => {
  const writes = [1, 2, 3].map((n) => ({ statements: [{ id: 'a', email: `e${n}` }], fail: false, echo: n === 2 }));
  const valid: History = { ...run(writes as never, 1_000), twin: run(writes as never, 1_000).batches };
  const last = valid.batches.at(-1)!;
  const other: Rows = new Map([['["users","a"]', { id: 'a', email: 'torn' }]]);
  const faults: Readonly<Record<string, Partial<History>>> = {
    Ordered: { batches: [...valid.batches.slice(1), valid.batches[0]!] },
    Atomic: { batches: [...valid.batches.slice(0, -1), { ...last, changes: last.changes.slice(1) }] },
    Unique: { uniqueKeys: [['x', 'x']] },
    Isolated: { told: [...valid.told.slice(0, -1), other] },
    Resumable: { resumed: new Map([[1, valid.batches.slice(1)]]) },
    'Replay-equal': { states: [...valid.states.slice(0, -1), other] },
    Deterministic: { twin: valid.batches.slice(1) },
    Bounded: { keep: 1 },
  };
  it.each(Object.keys(validators))('rejects a record that violates the guarantee %s', (name) => {
    expect(validators[name]!(valid)).toBeUndefined();
    expect(validators[name]!({ ...valid, ...faults[name] })).toBeTypeOf('string');
  });
});
