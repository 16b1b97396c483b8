import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

const tables = { rooms: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Booked: t.strict({}) };
const pause = () => new Promise((resolve) => setTimeout(resolve));

function create(mode: 'development' | 'production' = 'development') {
  const warnings: unknown[] = [];
  const store = createStore({ tables, events, mode, onError: (warning) => warnings.push(warning) });
  const put = (id: string) => store.transact((tx) => tx.rooms.put({ id }));
  return { store, put, warnings };
}
type Created = ReturnType<typeof create>;

const CALLS: Record<string, (created: Created) => unknown> = {
  transact: ({ put }) => put('red'),
  transactAsync: ({ store }) => store.transactAsync(() => Promise.resolve()),
  undo: ({ store }) => store.undo(1),
  now: ({ store }) => store.now(),
  read: ({ store }) => store.read(() => 1),
  stream: ({ store }) => store.stream('room'),
  streamAsync: ({ store }) => store.streamAsync('room'),
  history: ({ store }) => store.history('rooms', 'blue'),
  historyAsync: ({ store }) => store.historyAsync('rooms', 'blue'),
};

// A browser has no async context.
describe.runIf('process' in globalThis)('a call through the store in the body of transactAsync', () => {
  it.each(Object.entries(CALLS))('warns of %s, also after an await, but only in development', async (path, call) => {
    for (const mode of ['development', 'production'] as const) {
      const created = create(mode);
      created.put('blue');
      await created.store.transactAsync(async () => {
        await pause();
        await call(created);
      });
      expect(created.warnings).toMatchObject(mode === 'production' ? [] : [{ reason: 'CallOutsideTransaction', path }]);
    }
  });

  it('does not warn of concurrent requests, other stores, subscribers, or work that outlives the body', async () => {
    const { store, put, warnings } = create();
    const other = create();
    other.store.changes().subscribe(() => store.now());
    let later: Promise<unknown> | undefined;
    const open = store.transactAsync(() => pause().then(pause).then(pause));
    const ended = store.transactAsync((tx) => {
      tx.nextId('room');
      other.put('green');
      later = pause().then(() => put('late'));
      return Promise.resolve();
    });
    put('concurrent');
    await Promise.all([open, ended, later]);
    expect([warnings, other.warnings]).toEqual([[], []]);
  });
});
