import { AsyncLocalStorage } from 'node:async_hooks';

import { expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { connect } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, listTimers, schedule, table, undoStacks, unschedule } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';

const tables = { seats: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const events = { Due: z.object({}) };
const newStore = () => createStore({ tables: { ...tables, ...sessionTables() }, events, timers: 'manual' });

it.each([{}, { repeat: 60_000 }])("leaves the stacks of a timer's actor alone when it fires: %o", async (options) => {
  const store = newStore();
  const stacks = undoStacks(store);
  const meta = { actor: 'ann' };
  store.transact((tx) => schedule(tx, 'Due', {}, { at: tx.at, meta, ...options }), { meta });
  store.transact((tx) => tx.seats.put({ id: 'a' }), { meta });
  stacks.undo('ann');
  expect(await store.fireTimers()).toEqual({ fired: 1, parked: 0 });
  expect([stacks.undoable('ann'), stacks.redoable('ann')]).toEqual([[1], [3]]);
});

it('restores a cancelled timer, like a deleted row, whenever its key is free', async () => {
  const store = newStore();
  store.transact((tx) => [tx.seats.put({ id: 'a' }), schedule(tx, 'Due', {}, { at: 0, key: 'k' })]);
  const { offset } = store.transact((tx) => [tx.seats.delete('a'), unschedule(tx, 'k')]);
  store.undo(offset);
  store.transact((tx) => tx.seats.delete('a'));
  expect(() => store.undo(offset)).toThrow(expect.objectContaining({ code: 'Conflict' }));
  await store.fireTimers();
  store.undo(offset);
  expect([store.now().seats.size, listTimers(store.now()).length]).toEqual([1, 1]);
});

it('calls canUndo and compensate without the rows of timers, in the context of their request', async () => {
  const requests = new AsyncLocalStorage<string>();
  const seen: string[] = [];
  const see = (_tx: unknown, _user: unknown, { changes }: { changes: readonly { table: string }[] }) => {
    seen.push(`${requests.getStore()}: ${changes.map((change) => change.table).join()}`);
    return true;
  };
  const hold = commandOn(tables, events)(
    z.string(),
    (tx, id) => {
      tx.seats.put({ id });
      schedule(tx, 'Due', {}, { at: tx.at });
    },
    { allow: true, canUndo: see, compensate: see },
  );
  const [store, commands, user] = [newStore(), { hold }, { id: 'ann' }];
  const handler = serve(store, { commands, authenticate: () => ({ user }) });
  let request = 'first';
  const client = connect({
    url: 'http://shop.test',
    tables,
    commands,
    user,
    fetch: (url, init) => requests.run(request, () => handler(new Request(url, init))),
  });
  onTestFinished(() => client.close());

  await client.run('hold', 'a');
  await client.undo();
  expect(listTimers(store.now())).toHaveLength(0);
  request = 'second';
  await client.redo();
  expect(listTimers(store.now())).toHaveLength(1);
  expect(seen).toEqual(['first: seats', 'first: seats', 'second: seats', 'second: seats']);
});
