/**
 * Strategy: two tables get a backlog of expired rows, at different times. Random transactions, which may throw or be
 * asynchronous, run on a store that can leave a backlog to its timer, and on one that deletes them before each body.
 *
 * Invariants: each statement has the same outcome in both, and they end with the same rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type MemoirError } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const BACKLOG = 1100;
const Row = t.strict({ id: t.number, parent: t.union([t.number, t.null]), until: t.number });
const users = table(Row, { primaryKey: 'id' });
const ofUser = { user: { fields: ['parent'], to: () => users } } as const;
const sessions = table(Row, { primaryKey: 'id', references: ofUser, expires: 'until' });
const ofSession = (onDelete: 'cascade' | 'setNull') =>
  table(Row, { primaryKey: 'id', references: { session: { fields: ['parent'], to: () => sessions, onDelete } } });
const tables = {
  users,
  sessions,
  carts: ofSession('cascade'),
  visits: ofSession('setNull'),
  orders: table(Row, { primaryKey: 'id', references: ofUser }),
  pages: table(Row, { primaryKey: 'id', expires: 'until' }),
};
const names = Object.keys(tables) as (keyof typeof tables)[];

const statement = fc.record({
  name: fc.constantFrom('orders' as const, 'orders' as const, ...names),
  kind: fc.constantFrom('read', 'insert', 'delete'),
  id: fc.nat(4),
  parent: fc.nat(4),
});
const step = fc.record({
  ms: fc.nat(2),
  statements: fc.array(statement, { maxLength: 3 }),
  end: fc.constantFrom('commit', 'commit', 'throw', 'async', 'undo'),
});
type Steps = typeof step extends fc.Arbitrary<infer A> ? readonly A[] : never;

async function outcomesOf(expiry: 'timer' | 'transactions', steps: Steps): Promise<unknown> {
  let now = 0;
  const store = createStore({ tables, expiry, clock: () => now });
  type Tx = Parameters<Parameters<typeof store.transact>[0]>[0];
  store.transact((tx) => {
    for (const name of names) {
      const until = name === 'pages' ? 4 : 1;
      const count = name === 'pages' || name === 'sessions' ? BACKLOG : 3;
      for (let id = 0; id < count; id++) tx[name].insert({ id, parent: name === 'orders' ? 0 : id % 3, until });
    }
  });
  const run = (tx: Tx, { name, kind, id, parent }: Steps[0]['statements'][0]): unknown => {
    const rows = tx[name];
    try {
      if (kind === 'read') return [rows.size, rows.get(id)];
      return kind === 'delete' ? rows.delete(id) : rows.insert({ id, parent, until: now + 2 });
    } catch (error) {
      return (error as MemoirError).code;
    }
  };
  const outcomes: unknown[] = [];
  for (const [i, { ms, statements, end }] of steps.entries()) {
    now += ms;
    const body = (tx: Tx): void => {
      outcomes[i] = statements.map((one) => run(tx, one));
      if (end === 'throw') throw new RangeError('abort');
    };
    if (end === 'async') await store.transactAsync(body as () => void);
    else if (end === 'throw') expect(() => store.transact(body)).toThrow(RangeError);
    else if (end === 'undo') store.undo(store.transact(body));
    else store.transact(body);
  }
  const { result } = store.transact((tx) => names.map((name) => [tx[name].size, ...tx[name].scan({ limit: 6 })]));
  store.check();
  store.close();
  return [outcomes, result];
}

it('no statement can tell whether a backlog was left to the timer', () =>
  fc.assert(
    fc.property(fc.array(step, { minLength: 3, maxLength: 8 }), async (steps) => {
      expect(await outcomesOf('timer', steps)).toEqual(await outcomesOf('transactions', steps));
    }),
    { numRuns: runs(25) },
  ));
