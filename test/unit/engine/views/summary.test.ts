import { inspect } from 'node:util';

import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, date, openReplica, openStore, table } from '../../../../src/entries/index.js';
import { concurrently } from '../../../support/async/concurrently.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const tasks = table(t.strict({ id: t.number }), { primaryKey: 'id', indexes: { down: { by: ({ id }) => [-id] } } });
const days = table(t.strict({ id: t.number, on: date }), { primaryKey: 'id' });
const tables = { tasks, days };
const shown = (value: unknown) => inspect(value, { breakLength: Infinity, compact: true });
const ids = (...list: number[]) => list.map((id) => `{ id: ${id} }`).join(', ');
const DAY = '{ id: 1, on: 1970-01-01T00:00:00.000Z }';

describe('console.log', () => {
  const open = (options = {}) => {
    const store = createStore({ tables, ...options });
    store.transact((tx) => {
      for (let id = 1; id <= 7; id++) tx.tasks.insert({ id });
      tx.days.insert({ id: 1, on: new Date(0) });
    });
    return store;
  };

  it('shows a view and its tables as they are at its offset', () => {
    const store = open();
    const view = store.now();
    store.transact((tx) => tx.tasks.delete(1));
    expect(shown(view)).toBe('View { offset: 1, sizes: { tasks: 7, days: 1 } }');
    expect(shown(view.tasks)).toBe(`Table { name: 'tasks', offset: 1, size: 7, rows: [ ${ids(1, 2, 3, 4, 5)}, ... ] }`);
    expect(shown(view.days)).toBe(`Table { name: 'days', offset: 1, size: 1, rows: [ ${DAY} ] }`);
  });

  it('shows the first rows of a scan, and leaves them to be read', () => {
    const view = open().now();
    const scan = view.tasks.scan('down', { limit: 5 });
    const rows = scan[Symbol.iterator]();
    rows.next();
    expect(shown(scan)).toBe(`Scan { table: 'tasks', index: 'down', rows: [ ${ids(7, 6, 5, 4, 3)} ] }`);
    expect([rows.next().value, [...scan].length]).toEqual([{ id: 6 }, 5]);
    expect(shown(view.days.scan())).toBe(`Scan { table: 'days', index: 'primaryKey', rows: [ ${DAY} ] }`);
  });

  it('does not call the filter of a scan', () => {
    const filter = vi.fn(() => false);
    const view = open({ strict: { filterRows: 1 } }).now();
    expect(shown(view.tasks.scan({ filter }))).toBe("Scan { table: 'tasks', index: 'primaryKey', filtered: true }");
    expect(filter).not.toHaveBeenCalled();
  });

  it.each(['transact', 'transactAsync'] as const)('shows uncommitted writes in %s, until it ends', async (method) => {
    const store = open();
    const offset = method === 'transact' ? 2 : 1;
    let kept: unknown[] = [];
    await store[method as 'transactAsync']((tx) => {
      tx.tasks.deleteRange({ gte: [2] });
      tx.tasks.insert({ id: 0 });
      kept = [tx, tx.tasks, tx.tasks.scan()];
      expect(kept.map(shown)).toEqual([
        `Transaction { offset: ${offset}, sizes: { tasks: 2, days: 1 } }`,
        `Table { name: 'tasks', offset: ${offset}, size: 2, rows: [ ${ids(0, 1)} ] }`,
        `Scan { table: 'tasks', index: 'primaryKey', rows: [ ${ids(0, 1)} ] }`,
      ]);
    });
    for (const one of kept) expect(shown(one)).toMatch(/, unreadable: 'TransactionEnded' }$/);
  });

  it('shows that a view or a snapshot is closed', async () => {
    const store = open();
    const [view, snapshot] = [store.now(), store.snapshot()];
    const all = [view, view.tasks, view.days, view.tasks.scan(), view.days.scan(), snapshot];
    expect(shown(snapshot)).toBe('Snapshot { offset: 1, sizes: { tasks: 7, days: 1 } }');
    await snapshot.toBytes();
    view.close();
    for (const one of all) expect(shown(one)).toMatch(/, unreadable: 'ViewClosed' }$/);
  });

  it('does not add dependencies to a live query', () => {
    const store = open();
    const texts: string[] = [];
    const query = store.live((db) => void texts.push(shown([store, db, db.tasks, db.tasks.scan(), db.days.scan()])));
    query.subscribe();
    store.transact((tx) => [tx.tasks.insert({ id: 0 }), tx.days.delete(1)]);
    expect(texts).toEqual([expect.not.stringContaining('unreadable')]);
  });

  it('does not add to the read set of an asynchronous transaction', async () => {
    const store = open();
    let runs = 0;
    await store.transactAsync(async (tx) => {
      tx.tasks.insert({ id: 100 });
      shown([tx, tx.tasks, tx.tasks.scan(), tx.days]);
      await Promise.resolve();
      if (++runs === 1) concurrently(() => store.transact((other) => [other.tasks.delete(1), other.days.delete(1)]));
    });
    expect(runs).toBe(1);
  });

  it('shows a store, also in a transaction and after it is closed', () => {
    const store = open();
    const fields = 'head: 1, retainedFrom: 1, sizes: { tasks: 7, days: 1 }';
    store.with((tx) => {
      tx.tasks.delete(1);
      expect(shown(store)).toBe(`Store { ${fields} }`);
    });
    expect(store.holders()).toEqual([]);
    store.close();
    expect(shown(store)).toBe(`Store { ${fields}, closed: true }`);
  });

  it('does not throw for a proxy of the caller, as reactive frameworks make', () => {
    const store = open();
    for (const one of [store, store.now(), store.now().tasks.scan(), store.snapshot()])
      expect(shown(new Proxy(one, {}))).toContain('unreadable');
  });
});

describe('console.log of other stores', () => {
  const EMPTY = 'Store { head: 0, retainedFrom: 1, sizes: { tasks: 0 } }';

  it('shows a replica and a state machine', () => {
    expect(shown(openReplica({ tables: { tasks } }))).toBe(`Replica { store: ${EMPTY} }`);
    const add = commandOn({ tasks })(t.number, (tx, id) => tx.tasks.insert({ id }));
    expect(shown(createFsm({ tables: { tasks }, commands: { add } }))).toBe(`Fsm { appliedIndex: 0, store: ${EMPTY} }`);
  });

  it('shows only the durable batches of a store with a log', async () => {
    await using store = await openStore({ tables: { tasks }, log: new MemoryMedium().plan() });
    const committed = store.transact((tx) => tx.tasks.insert({ id: 1 }));
    expect(shown(store)).toBe(EMPTY);
    await committed;
    expect(shown(store)).toBe('Store { head: 1, retainedFrom: 1, sizes: { tasks: 1 } }');
  });

  it('shows a projection that follows a store', async () => {
    const store = createStore({ tables: { tasks } });
    store.transact((tx) => tx.tasks.insert({ id: 1 }));
    const sums = await store.project(groupBy({ name: 'sums', of: { tasks }, by: 'id', measures: { n: count() } }));
    expect(shown(sums)).toMatch(/^Store { head: 1, retainedFrom: \d, sizes: { .*sums: 1/);
    sums.close();
  });
});
