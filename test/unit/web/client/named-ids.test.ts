import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { commandOn, type CallInfo, type DefineCommand } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, table, type NoEvents } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { replay } from '../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { watch } from '../../../support/servers/synced-desk.js';

const tables = {
  labels: table(t.strict({ name: t.string, id: t.string }), { primaryKey: 'name' }),
  cards: table(t.strict({ id: t.string, label: t.string, text: t.string }), { primaryKey: 'id' }),
};
const command = commandOn(tables).forUser();
/** A program can name the type of this function without `idFor`. */
const withoutIdFor: DefineCommand<typeof tables, NoEvents, CallInfo> = command;
const commands = {
  add: command(
    t.string,
    (tx, name, { idFor }) => {
      const label = tx.labels.get(name) ?? tx.labels.insert({ name, id: idFor('label') });
      return tx.cards.insert({ id: idFor('card'), label: label.id, text: '' }).id;
    },
    { allow: true },
  ),
  write: command(t.strict({ id: t.string, text: t.string }), (tx, { id, text }) => void tx.cards.update(id, { text }), {
    allow: true,
  }),
  named: command(t.array(t.unknown), (_tx, names, { idFor, newId }) => [...(names as string[]).map(idFor), newId()], {
    allow: true,
  }),
  counted: withoutIdFor(t.null, (_tx, _input, { newId }) => newId(), { allow: true }),
};
const definitions = { tables: { ...tables, ...sessionTables() } };
const bob = { id: 'bob' };

function served() {
  const store = createStore(definitions);
  const access = { labels: { read: true }, cards: { read: true } } as const;
  const options = { commands, access, record: true, authenticate: () => ({ user: bob }), onError() {} };
  const handler = serve(store, options);
  onTestFinished(() => handler.close());
  return { store, handler };
}

const idsOf = (user: string, id: string, ...names: unknown[]) =>
  served().handler.run('named', names, { user: { id: user }, id });

it('a row made offline keeps its id if the server takes another branch, so a queued edit finds it', async () => {
  const { store, handler } = served();
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  using client = connect({ url: 'http://cards.test', tables, commands, user: bob, fetch });
  const labels = watch(client.live(queryOn(tables)('labels')));
  const cards = watch(client.live(queryOn(tables)('cards')));
  await expect.poll(() => labels.last().isLoading || cards.last().isLoading).toBe(false);
  client.disconnect();
  const adding = client.run('add', 'urgent');
  const { id } = cards.last().value[0]!;
  const writing = client.run('write', { id, text: 'notes' });
  await handler.run('add', 'urgent', { user: { id: 'ada' } });
  client.reconnect();
  expect(await Promise.all([adding, writing])).toEqual([id, undefined]);
  expect(store.now().cards.get(id)?.text).toBe('notes');
});

it('idFor depends on no earlier call, and does not shift newId', async () => {
  const [a, b, again, counted] = await idsOf('ada', 'c', 'a', 'b', 'a');
  expect([again, await idsOf('ada', 'c', 'b')]).toEqual([a, [b, counted]]);
  // Logs are replayed with these ids, so the derivation must never change.
  expect([a, counted]).toEqual(['82b4022a-f743-88dd-b4f6-b04ac5962ee8', '4d31cd93-389a-80f0-8820-ecc8f70b87a9']);
});

it('no user, command id or name gives an id of another, or of newId', async () => {
  const calls = [
    ['ada', 'c', '0'],
    ['bob', 'c', '0'],
    ['ada', 'd', '0'],
    ['ad', 'ac', '0'],
    ['ada', 'c","x', 'y'],
    ['ada', 'c0', ''],
    ['ada","c', 'x', 'y'],
  ] as const;
  const ids = (await Promise.all(calls.map(([user, id, name]) => idsOf(user, id, name)))).flat();
  expect(new Set(ids).size).toBe(2 * calls.length);
  await expect(idsOf('ada', 'c', 0)).rejects.toMatchObject({ code: 'OptionInvalid' });
});

it('a state machine and a replay get the same ids as a store', async () => {
  const { store, handler } = served();
  const id = await handler.run('add', 'urgent', { user: bob, id: 'c' });
  using onto = await store.fork({ at: 0 });
  await replay(store, { onto, commands });
  expect(onto.now().cards.has(id)).toBe(true);

  const fsm = createFsm({ ...definitions, commands });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  const machine = serve(fsm, { commands, propose, authenticate: () => ({ user: bob }) });
  onTestFinished(() => machine.close());
  expect(await machine.run('add', 'urgent', { user: bob, id: 'c' })).toBe(id);
});
