import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { createStore, openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const ROWS = 3000;
const Id = t.strict({ id: t.number });
const users = table(Id, { primaryKey: 'id' });
const sessions = table(t.strict({ id: t.number, user: t.number, token: t.string, until: t.number }), {
  primaryKey: 'id',
  indexes: { byToken: { on: ['token'], unique: true } },
  references: { user: { fields: ['user'], to: () => users } },
  expires: 'until',
});
const carts = table(t.strict({ id: t.number, session: t.number }), {
  primaryKey: 'id',
  references: { session: { fields: ['session'], to: () => sessions, onDelete: 'cascade' } },
});
const orders = table(t.strict({ id: t.number, user: t.number }), {
  primaryKey: 'id',
  references: { user: { fields: ['user'], to: () => users } },
});
const locks = table(t.strict({ id: t.number, until: t.number }), { primaryKey: 'id', expires: 'until' });
const tables = { users, sessions, carts, orders, locks };
const events = { Paid: Id };
const session = (id: number, token = `t${id}`, until = 10) => ({ id, user: 1, token, until });

const create = (options: object, clock: () => number) => createStore({ tables, events, clock, ...options });
type Tx = Parameters<Parameters<ReturnType<typeof create>['transact']>[0]>[0];

function fill(tx: Tx): void {
  for (const id of [0, 1]) tx.users.insert({ id });
  for (let id = 0; id < ROWS; id++) tx.sessions.insert(session(id));
  tx.carts.insert({ id: 0, session: ROWS - 1 });
  tx.orders.insert({ id: 0, user: 0 });
}

const addOrder = (tx: Tx) => tx.orders.insert({ id: 1, user: 1 });

/** A store whose sessions expire when `expire` is called. */
function filled(options: object = {}) {
  let now = 0;
  const store = create(options, () => now);
  onTestFinished(() => store.close());
  store.transact(fill);
  return { store, expire: () => void (now = 10) };
}

function withBacklog(options: object = {}) {
  const { store, expire } = filled(options);
  expire();
  return store;
}

describe('a backlog of expired rows', () => {
  it('is left to the timer by a transaction on other tables', async () => {
    const store = withBacklog();
    const { offset, changes } = store.transact((tx) => {
      tx.emit('Paid', { id: 1 });
      tx.orders.insert({ id: 1, user: 1 });
    });
    expect([offset, changes.length]).toEqual([2, 1]);
    await expect.poll(() => store.now().sessions.size, { timeout: 20_000 }).toBe(0);
  });

  it('does not keep the few expired rows of another table', () => {
    const { store, expire } = filled();
    store.transact((tx) => tx.locks.insert({ id: 0, until: 10 }));
    expire();
    expect(store.transact((tx) => tx.locks.size).result).toBe(0);
    expect(
      store
        .transact(addOrder)
        .changes.map(({ table: name }) => name)
        .sort(),
    ).toEqual(['locks', 'orders']);
  });

  const bodies: Record<string, (tx: Tx) => unknown> = {
    'counts its table': (tx) => tx.sessions.size,
    'reuses a unique key': (tx) => tx.sessions.insert(session(-1, `t${ROWS - 1}`, 99)),
    'reads a referring table': (tx) => tx.carts.get(0),
    'refers to an expired row': (tx) => errorOf(() => tx.carts.insert({ id: 1, session: ROWS - 1 })).code,
    'deletes a row that expired ones refer to': (tx) => tx.users.delete(1),
    'reads it in a statement that fails': (tx) => {
      let kept = undefined as Tx['sessions'] | undefined;
      const change = () => {
        kept = tx.sessions;
        return { id: 0, user: 7 };
      };
      return [errorOf(() => tx.orders.update(0, change)).code, kept!.size];
    },
  };
  describe.each(Object.entries(bodies))('is not seen by a body that %s', (_, use) => {
    const outcomeOf = async (expiry: string, method: 'transact' | 'transactAsync') => {
      const store = withBacklog({ expiry, stateHash: true });
      let runs = 0;
      const body = (tx: Tx) => [runs++ < 9 && tx.orders.insert({ id: 1, user: 0 }), use(tx)];
      const { result } = await (method === 'transact' ? store.transact(body) : store.transactAsync(body as never));
      store.check();
      if (method === 'transact') expect(runs).toBe(1);
      return [result, store.read((db) => [db.users, db.sessions, db.carts, db.orders].map((one) => [...one.scan()]))];
    };
    it.each(['transact', 'transactAsync'] as const)('in %s', async (method) => {
      expect(await outcomeOf('timer', method)).toEqual(await outcomeOf('transactions', method));
    });
  });

  it.each<[string, (tx: Tx) => unknown]>([
    ['only reads it', (tx: Tx) => tx.sessions.size],
    ['reads it and fails', (tx: Tx) => tx.orders.insert({ id: 0, user: tx.sessions.size })],
  ])('is deleted for a body that %s, and not by the next write', (name, body) => {
    const store = withBacklog();
    if (name === 'only reads it') expect(store.transact(body)).toMatchObject({ appended: false, offset: 1, result: 0 });
    else expect(() => store.transact(body)).toThrow(/orders/);
    expect(store.now().sessions.size).toBeLessThanOrEqual(1024);
    const { head } = store;
    expect(store.transact(addOrder).offset).toBe(head + 1);
  });

  it('is left by a transaction that expects something of other tables and of streams', () => {
    const store = withBacklog();
    store.transact((tx) => tx.orders.delete(0));
    const expecting = (id: number) =>
      store.transact(addOrder, {
        expect: [
          { query: (db) => db.orders.get(id), since: 1 },
          { stream: 'cart', is: 'absent' },
        ],
      });
    expect(errorOf(() => expecting(0)).code).toBe('Conflict');
    expect(expecting(1).offset).toBe(3);
    expect(store.now().sessions.size).toBe(ROWS);
  });

  it('conflicts with an expectation of its rows, or of the head', () => {
    const codes = [
      errorOf(() => withBacklog().transact(addOrder, { expect: { query: (db) => db.sessions.size, since: 1 } })),
      errorOf(() => withBacklog().transact(addOrder, { expect: { query: (db) => db.carts.get(0), since: 1 } })),
      errorOf(() => withBacklog().transact(addOrder, { expect: 1 })),
    ].map(({ code }) => code);
    expect(codes).toEqual(['Conflict', 'Conflict', 'Conflict']);
  });

  it('is left in a store that is far from its limits', () => {
    const { offset, changes } = withBacklog({ limits: { rows: 10 * ROWS, bytes: 1e9 } }).transact(addOrder);
    expect([offset, changes.length]).toEqual([2, 1]);
  });

  it.each(['transact', 'transactAsync'] as const)('does not count against a limit in %s', async (method) => {
    // Only the row of the projection exceeds the limit.
    const projections = [groupBy({ name: 'n', of: { orders }, by: 'user', measures: { n: count() } })];
    const store = withBacklog({ limits: { rows: ROWS + 6 }, projections, stateHash: true });
    await (method === 'transact' ? store.transact(addOrder) : store.transactAsync(addOrder as never));
    store.check();
    expect(store.read((db) => [db.sessions.size, db.orders.size])).toEqual([0, 2]);
    expect(store.undo(store.head).changes.map((change) => change.table)).toEqual(['orders', 'n.groups', 'n']);
  });

  it.each<[string, (tx: Tx) => unknown, number]>([
    ['another table', addOrder, 1],
    ['a referring table', (tx: Tx) => tx.carts.insert({ id: 1, session: -1 }), ROWS + 2],
  ])('is the same in the undo of a write to %s and in its dry run', (_, body, changes) => {
    const { store, expire } = filled();
    store.transact((tx) => tx.sessions.insert(session(-1, 'late', 99)));
    const { offset } = store.transact(body);
    expire();
    const preview = store.undo(offset, { dryRun: true });
    expect(preview.changes).toHaveLength(changes);
    expect(store.undo(offset).changes).toEqual(preview.changes);
  });

  it('does not count as a write of the body', () => {
    const store = withBacklog();
    const { result } = store.transact((tx) => {
      tx.orders.insert({ id: 1, user: 0 });
      return [tx.sessions.size, store.now().carts.has(5)];
    });
    expect(result).toEqual([0, false]);
  });

  it('is not brought back by the undo of the batch that deleted it', () => {
    const store = withBacklog();
    const { offset } = store.transact((tx) => [tx.orders.insert({ id: 1, user: 0 }), tx.sessions.size]);
    expect(store.undo(offset).changes).toMatchObject([{ table: 'orders', kind: 'delete' }]);
  });

  it('is deleted before any body if a projection reads it', () => {
    const projections = [groupBy({ name: 'n', of: { carts }, by: 'session', measures: { n: count() } })];
    const store = withBacklog({ projections });
    expect(store.transact(addOrder).offset).toBe(4);
    expect(store.now().sessions.size).toBe(0);
  });

  it('that arises while an asynchronous body waits makes it run again', async () => {
    const { store, expire } = filled();
    const seen: number[] = [];
    await store.transactAsync((tx) => {
      seen.push(tx.sessions.size);
      expire();
      tx.orders.insert({ id: 1, user: 0 });
    });
    expect(seen).toEqual([ROWS, 0]);
  });

  it('is deleted before an asynchronous body runs', async () => {
    let runs = 0;
    const { result } = await withBacklog().transactAsync((tx) => [++runs, tx.sessions.size]);
    expect(result).toEqual([1, 0]);
  });
});

describe('a backlog that is too large for a batch', () => {
  const Data = t.union([t.string, t.record(t.string, t.number)]);
  it.each([
    ['a few large rows', t.string, (id: number) => (id % 50 === 7 ? 'x'.repeat(20_000) : '')],
    ['characters of three bytes', t.string, () => '語'.repeat(100)],
    ['long keys', Data, (id: number) => ({ [String(id).padEnd(300)]: 1 })],
  ])('because of %s does not fail a write', async (_, data, dataOf) => {
    let now = 0;
    const pages = table(t.strict({ id: t.number, data: data as typeof Data, until: t.number }), {
      primaryKey: 'id',
      expires: 'until',
    });
    const open = () => Promise.resolve(new BlockMedium().open(undefined, 1.5e6));
    const log = sharedLog(open, { name: 'test', writers: 'one' });
    const store = await openStore({ tables: { pages }, clock: () => now, log, retain: 'all' });
    onTestFinished(() => store.close());
    for (let first = 0; first < 2 * ROWS; first += 1000) {
      await store.transact((tx) => {
        for (let id = first; id < first + 1000; id++) tx.pages.insert({ id, data: dataOf(id), until: 10 });
      });
    }
    now = 10;
    await store.transact((tx) => tx.pages.put({ id: 1, data: '', until: 99 }));
    expect(store.now().pages.size).toBe(1);
  });
});

describe('a backlog in a store with a log', () => {
  async function open(bodyBytesMax?: number) {
    let now = 0;
    const files = fileLog({ dir: testFolder(), fsync: 'never' });
    const blocks = sharedLog(() => Promise.resolve(new BlockMedium().open(undefined, bodyBytesMax)), {
      name: 'test',
      writers: 'one',
    });
    const log = bodyBytesMax === undefined ? files : blocks;
    const store = await openStore({ tables, events, clock: () => now, log, pendingBytesMax: 10_000, retain: 'all' });
    onTestFinished(() => store.close());
    await store.transact((tx) => tx.users.insert({ id: 1 }));
    for (let first = 0; first < 2 * ROWS; first += 1000)
      await store.transact((tx) => Array.from({ length: 1000 }, (_, i) => tx.sessions.insert(session(first + i))));
    now = 10;
    const order = (id: number) => store.transact((tx) => tx.orders.insert({ id, user: 1 }));
    return { store, order };
  }

  it('lets writes to other tables go first', async () => {
    const { store, order } = await open();
    const { head } = store;
    const batches = await Promise.all([1, 2, 3].map(order));
    expect(batches.map(({ offset, changes }) => [offset - head, changes.length])).toEqual([1, 2, 3].map((n) => [n, 1]));
  });

  it.each([
    ['fits into a batch', undefined],
    ['is too large for a batch', 80_000],
  ])('that %s does not count against `pendingBytesMax`', async (_, bodyBytesMax) => {
    const { store, order } = await open(bodyBytesMax);
    await Promise.all([store.transact((tx) => tx.sessions.insert(session(0, 'new', 99))), order(1), order(2)]);
    expect(store.read((db) => [db.sessions.size, db.orders.size])).toEqual([1, 2]);
  });
});
