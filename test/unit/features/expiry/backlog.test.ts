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

  it('does not keep the few expired rows of another table', async () => {
    const { store, expire } = filled();
    store.transact((tx) => tx.locks.insert({ id: 0, until: 10 }));
    expire();
    expect(store.transact((tx) => tx.locks.size).result).toBe(0);
    expect((await store.transactAsync((tx) => tx.locks.size)).result).toBe(0);
    expect(store.batch(3).changes).toMatchObject([{ table: 'locks' }]);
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

  it('is not deleted again and again for bodies that only read it', () => {
    const store = withBacklog();
    expect(store.transact((tx) => tx.sessions.size)).toMatchObject({ appended: false, result: 0 });
    store.transact((tx) => tx.sessions.size);
    expect(store.now().sessions.size).toBeLessThanOrEqual(1024);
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

  it.each<[string, object]>([
    [
      'a projection reads it',
      { projections: [groupBy({ name: 'n', of: { carts }, by: 'session', measures: { n: count() } })] },
    ],
    ['it counts against a limit of the store', { limits: { rows: ROWS + 4 } }],
  ])('is deleted before any body if %s', (_, options) => {
    const store = withBacklog(options);
    expect(store.transact((tx) => tx.orders.insert({ id: 1, user: 0 })).offset).toBe(4);
    expect(store.now().sessions.size).toBe(0);
  });

  it('is left by `transactAsync` on other tables', async () => {
    const { offset, changes } = await withBacklog().transactAsync((tx) => tx.orders.insert({ id: 1, user: 1 }));
    expect([offset, changes.length]).toEqual([2, 1]);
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

  it('does not make a body without retries run again', async () => {
    let runs = 0;
    const { result } = await withBacklog().transactAsync((tx) => [++runs, tx.sessions.size], { retry: { times: 0 } });
    expect(result).toEqual([1, 0]);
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
