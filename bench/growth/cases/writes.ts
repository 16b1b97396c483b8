import { deepStrictEqual, strictEqual } from 'node:assert';

import { createStore, projection, table, type Projection } from 'memoir';
import * as folds from 'memoir/folds';
import * as z from 'zod';

import { commitAll, fill, inMemory, retitle, tables, tickets, users } from '../desk.js';
import { steps, timed, times, type Pair, type SideOf } from '../side.js';

export const topN: SideOf = async (n) => {
  const best = folds.topN({ name: 'best', of: { tickets }, index: 'byHours', n });
  const store = await fill(createStore({ tables, projections: [best] }), n + 500);
  return {
    measure: steps(500, (i) => store.transact((tx) => tx.tickets.update(n + (i % 500), { hours: 2 * n + 500 + i }))),
    check() {
      store.transact((tx) => tx.tickets.update(n, { hours: -1 }));
      const ranked = store.read((db) => Array.from(db.best.scan(), ({ row }) => row.id));
      deepStrictEqual(ranked, [n, ...times(n - 1, (i) => i)]);
    },
  };
};

async function joined(n: number) {
  const teams = folds.join({
    name: 'teams',
    left: { tickets },
    right: { users },
    on: ['byUser', 'primaryKey'],
    row: z.object({ id: z.int(), team: z.string() }),
    primaryKey: 'id',
    select: ({ id }, { team }) => ({ id, team }),
  });
  const store = await fill(createStore({ tables, projections: [teams] }), n);
  const read = () =>
    store.read((db) => Array.from(db.tickets.scan('byUser', { prefix: [0] }), ({ id }) => db.teams.get(id)?.team));
  const visit = (i: number) => store.transact((tx) => tx.users.update(0, { lastSeen: i + 1 }));
  const check = () => {
    store.transact((tx) => tx.users.update(0, { team: 'sales' }));
    deepStrictEqual(new Set(read()), new Set(['sales']));
  };
  return { read, visit, check };
}

export const join: Pair = [
  (n) => joined(n).then(({ visit, check }) => ({ measure: steps(20, visit), check })),
  (n) => joined(n).then(({ read }) => ({ measure: steps(100, read) })),
];

/** Three of four updates change a field that the projection does not read. */
const updatesWith = (totals: Projection) => async (n: number) => {
  const store = await fill(createStore({ tables, projections: [totals] }), n);
  const update = (i: number) =>
    store.transact((tx) => tx.tickets.update(i % n, i % 4 === 0 ? { hours: n + i } : { title: `Title ${i}` }));
  return { measure: steps(2000, update) };
};

const measures = { tickets: folds.count(), hours: folds.sum('hours') };
const Total = z.object({ user: z.int(), tickets: z.int(), hours: z.int() });

export const groupBy: Pair = [
  updatesWith(folds.groupBy({ name: 'totals', of: { tickets }, by: 'user', measures })),
  updatesWith(
    projection({
      name: 'totals',
      sources: { tickets },
      tables: { totals: table(Total, { primaryKey: 'user' }) },
      on: {
        changes: {
          tickets(tx, { before, after }) {
            if (before?.user === after?.user && before?.hours === after?.hours) return;
            const add = ({ user, hours }: { user: number; hours: number }, sign: number) => {
              const total = tx.totals.get(user) ?? { tickets: 0, hours: 0 };
              tx.totals.put({ user, tickets: total.tickets + sign, hours: total.hours + sign * hours });
            };
            if (before !== undefined) add(before, -1);
            if (after !== undefined) add(after, 1);
          },
        },
      },
    }),
  ),
];

export const transactAsync: Pair = [
  async (n) => {
    const store = await inMemory(n);
    return { measure: steps(2000, (i) => store.transactAsync((tx) => Promise.resolve(retitle(i % n, i)(tx)))) };
  },
  async (n) => {
    const store = await inMemory(n);
    return { measure: steps(2000, (i) => store.transact(retitle(i % n, i))) };
  },
];

export const cascade: SideOf = (n) => ({
  async measure() {
    using store = await inMemory(n);
    return await timed(n, () => strictEqual(store.transact((tx) => tx.users.delete(0)).changes.length, n + 1));
  },
});

const logins = table(z.object({ id: z.int(), until: z.number() }), { primaryKey: 'id', expires: 'until' });

export const expiry: SideOf = (n) => ({
  async measure() {
    let now = Date.now();
    using store = createStore({ tables: { users, logins }, clock: () => now });
    await commitAll(store, 10, (tx, batch) =>
      times(n / 10, (i) => tx.logins.insert({ id: 10 * i + batch, until: now + 1 })),
    );
    now += 1000;
    const pause = await timed(1, () => store.transact((tx) => tx.users.insert({ id: 1, team: 'sales', lastSeen: 0 })));
    strictEqual(store.transact((tx) => tx.logins.size).result, 0);
    return pause;
  },
});

export const fork: SideOf = async (n) => {
  const store = await inMemory(n);
  const correct = async (i: number) => {
    using branch = await store.fork();
    branch.transact(retitle(i % n, i));
    await store.merge(branch);
    strictEqual(store.read((db) => db.tickets.get(i % n))?.title, `Title ${i}`);
  };
  return { measure: steps(5, correct) };
};
