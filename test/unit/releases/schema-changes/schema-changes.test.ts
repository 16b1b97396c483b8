import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf, rejectionOf } from '../../../support/assertions/thrown-errors.js';

const Task = t.intersection([
  t.strict({ id: t.Int, queue: t.string, tags: t.array(t.string) }),
  t.partial({ owner: t.string }),
]);
const tasks = table(Task, { primaryKey: 'id', indexes: { byQueue: ['queue'] } });
const notes = table(t.strict({ id: t.string, task: t.Int }), { primaryKey: 'id', indexes: { byTask: ['task'] } });

function open(rows = 100) {
  const store = createStore({ tables: { tasks } });
  const put = (id: number, owner?: string, queue = `q${id % 3}`) =>
    store.transact((tx) => tx.tasks.put({ id, queue, tags: [`t${id % 2}`], ...(owner !== undefined && { owner }) }));
  store.transact((tx) => {
    for (let id = 0; id < rows; id++) tx.tasks.insert({ id, queue: `q${id % 3}`, tags: [], owner: `o${id}` });
  });
  return { store, put };
}

const codeOf = (call: () => unknown) => errorOf(call).code;

describe('dropIndex', () => {
  it('still applies after a restore', async () => {
    const { store } = open();
    const bytes = await store.snapshot().toBytes();
    store.dropIndex('tasks', 'byQueue');
    await store.restore(bytes);
    expect(codeOf(() => [...store.now().tasks.scan('byQueue')])).toBe('IndexDropped');
  });

  it('removes the index from all views and running scans', async () => {
    const { store, put } = open(100);
    const older = store.asOf(0);
    const scan = store.now().tasks.scan('byQueue')[Symbol.iterator]();
    scan.next();
    const narrower = store.dropIndex('tasks', 'byQueue');
    expect(narrower).toBe(store);
    put(3);
    expect(codeOf(() => [...{ [Symbol.iterator]: () => scan }])).toBe('IndexDropped');
    expect(codeOf(() => older.tasks.scan('byQueue'))).toBe('IndexDropped');
    expect(codeOf(() => store.now().tasks.explain('byQueue'))).toBe('IndexDropped');
    expect(codeOf(() => store.transact((tx) => tx.tasks.count('byQueue')))).toBe('IndexDropped');
    expect(codeOf(() => store.dropIndex('tasks', 'byQueue'))).toBe('IndexDropped');
    store.check();
    const again = await narrower.addIndex('tasks', 'byQueue', ['queue', 'id']);
    expect(again.now().tasks.count('byQueue', { prefix: ['q0', 3] })).toBe(1);
    expect(codeOf(() => older.tasks.scan('byQueue'))).toBe('IndexNotYet');
    expect(codeOf(() => scan.next())).toBe('IndexDropped');
    store.check();
  });

  it('removes the unique constraint of the index', () => {
    const users = table(t.strict({ id: t.Int, email: t.string }), {
      primaryKey: 'id',
      indexes: { byEmail: { on: ['email'], unique: true } },
    });
    const store = createStore({ tables: { users } });
    store.transact((tx) => tx.users.insert({ id: 1, email: 'a' }));
    store.dropIndex('users', 'byEmail');
    store.transact((tx) => tx.users.insert({ id: 2, email: 'a' }));
    store.check();
  });

  it('ends live queries that use the index with an error, and continues the others', () => {
    const { store, put } = open(6);
    const received: unknown[] = [];
    const watch = (name: string, query: (db: ReturnType<typeof store.now>) => unknown) =>
      store.live(query).subscribe({
        next: (value) => received.push(`${name} ${String(value)}`),
        error: ({ code }: MemoirError) => received.push(`${name} ${code}`),
      });
    watch('by queue', (db) => db.tasks.count('byQueue', { prefix: ['q0'] }));
    watch('size', (db) => db.tasks.size);
    watch('either', (db) => {
      try {
        return db.tasks.count('byQueue', { prefix: ['q0'] });
      } catch {
        return db.tasks.count({ filter: ({ queue }) => queue === 'q0' });
      }
    });
    store.dropIndex('tasks', 'byQueue');
    put(6);
    expect(received).toEqual(['by queue 2', 'size 6', 'either 2', 'by queue IndexDropped', 'size 7', 'either 3']);
  });

  it('rejects unknown indexes and the primary key', () => {
    const { store } = open(1);
    const loose = store as unknown as { dropIndex(table: string, name: string): unknown };
    expect(codeOf(() => loose.dropIndex('tasks', 'nope'))).toBe('RangeInvalid');
    expect(codeOf(() => loose.dropIndex('tasks', 'primaryKey'))).toBe('DefinitionInvalid');
    expect(codeOf(() => loose.dropIndex('nope', 'byQueue'))).toBe('OptionInvalid');
  });
});

describe('addTable', () => {
  it('adds the table to views, transactions, streams and live queries', () => {
    const { store } = open(3);
    const seen: unknown[] = [];
    const wider = store.addTable('notes', notes);
    expect(wider).toBe(store);
    wider.changes({ tables: ['notes'] }).subscribe(({ changes }) => seen.push(changes.length));
    wider.live((db) => db.notes.count('byTask', { prefix: [2] })).subscribe((n) => seen.push(`live ${n}`));
    wider.transact((tx) => {
      tx.notes.insert({ id: 'n1', task: 2 });
      tx.tasks.update(2, { owner: 'ada' });
    });
    expect(seen).toEqual(['live 0', 'live 1', 1]);
    expect(wider.now().notes.get('n1')).toEqual({ id: 'n1', task: 2 });
    expect(wider.history('notes', 'n1')).toHaveLength(1);
    expect(wider.stats().tables.notes.rows).toBe(1);
    store.check();
  });

  it('adds no rows to views of earlier offsets, and no table to views that are open', () => {
    const { store } = open(3);
    const before = store.now();
    const wider = store.addTable('notes', notes);
    wider.transact((tx) => tx.notes.insert({ id: 'n1', task: 2 }));
    expect(wider.asOf(1).notes.size).toBe(0);
    expect([...wider.asOf(0).notes.scan('byTask')]).toEqual([]);
    expect('notes' in before).toBe(false);
    expect(before.tasks.size).toBe(3);
  });

  it('does not affect other stores with the same tables', () => {
    const [{ store }, { store: other }] = [open(1), open(1)];
    store.addTable('notes', notes);
    expect('notes' in store.now()).toBe(true);
    expect('notes' in other.now()).toBe(false);
    other.transact((tx) => expect('notes' in tx).toBe(false));
  });

  it('rejects used and invalid names, and values that are no table', () => {
    const { store } = open(1);
    const loose = store as unknown as { addTable(name: unknown, definition: unknown): unknown };
    for (const name of ['tasks', 'offset', 'then', 'constructor', '', 7, '\ud800'])
      expect(
        codeOf(() => loose.addTable(name, notes)),
        String(name),
      ).toBe('DefinitionInvalid');
    expect(codeOf(() => loose.addTable('notes', {}))).toBe('DefinitionInvalid');
    expect(Object.keys(Object.getPrototypeOf(store.now()) as object)).toEqual(['tasks']);
  });
});

describe('a schema change', () => {
  it('is rejected inside a transaction and inside a live query', async () => {
    const { store } = open(1);
    expect(codeOf(() => store.transact(() => void store.dropIndex('tasks', 'byQueue')))).toBe('NestedTransaction');
    expect(codeOf(() => store.transact(() => void store.addTable('notes', notes)))).toBe('NestedTransaction');
    let inside: Promise<MemoirError> | undefined;
    store.transact(() => void (inside = rejectionOf(store.addIndex('tasks', 'byOwner', ['owner']))));
    expect((await inside!).code).toBe('NestedTransaction');
    const codes: unknown[] = [];
    store
      .live(() => void store.addTable('notes', notes))
      .subscribe({ error: ({ code }: MemoirError) => codes.push(code) });
    expect(codes).toEqual(['UntrackedRead']);
  });

  it('can be made by a subscriber', () => {
    const { store, put } = open(3);
    const received: unknown[] = [];
    store.changes().subscribe(() => void (store.head === 2 && store.dropIndex('tasks', 'byQueue')));
    store
      .live((db) => db.tasks.count('byQueue'))
      .subscribe({ next: (n) => received.push(n), error: ({ code }: MemoirError) => received.push(code) });
    put(7);
    expect(received).toEqual([3, 4, 'IndexDropped']);
    store.check();
  });

  it('is rejected by a closed store', () => {
    const { store } = open(1);
    store.close();
    expect(codeOf(() => store.dropIndex('tasks', 'byQueue'))).toBe('StoreClosed');
    expect(codeOf(() => store.addTable('notes', notes))).toBe('StoreClosed');
  });
});
