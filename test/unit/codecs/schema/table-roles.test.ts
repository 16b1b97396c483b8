import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { SUBSCRIPTIONS_TABLE, SYSTEM_TABLES, systemTable } from '../../../../src/codecs/schema/table-roles.js';
import { createStore, effects, event, readSnapshot, table, undoStacks } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { replay } from '../../../../src/entries/replay.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { positionsTable } from '../../../../src/fsm/upgrade/old-positions.js';

const Mail = t.strict({ to: t.string });
const events = { Sent: event(Mail, { personal: [] }) };

it('declares the primary key that each system table really has', () => {
  const mail = effects({ name: 'mail', events, on: { Sent: () => {} } });
  const given = { ...sessionTables(), [SUBSCRIPTIONS_TABLE]: positionsTable() };
  using store = createStore({ tables: given, events, effects: [mail], streamsAsState: true });
  const { tables } = store.stats();
  const names = [...Object.keys(tables), 'memoir.timers'];
  const keyOf = (name: string) => store.read((db) => db[name as 'memoir.sessions'].explain().order);
  expect(new Set(names.map((name) => systemTable({ name, primaryKey: keyOf(name) })))).toEqual(new Set(SYSTEM_TABLES));
});

describe.each(['mine', 'memoir.mine', ...SYSTEM_TABLES.map(({ name }) => name)])(
  'a table of the program, %s,',
  (given) => {
    const name = given as 'mine';
    const tables = {
      [name]: table(t.strict({ id: t.string, key: t.string, user: t.string, offset: t.number }), { primaryKey: 'id' }),
      people: table(t.strict({ id: t.number, email: t.string }), { primaryKey: 'id' }),
    };
    const row = { id: 'a', key: 'k', user: 'u', offset: 0 };
    const byAda = { meta: { actor: 'ada' } };

    function filled() {
      const store = createStore({ tables, events });
      store.transact((tx) => tx[name].insert(row));
      return store;
    }

    it('is merged by field', async () => {
      using store = filled();
      using fork = await store.fork();
      fork.transact((tx) => [tx[name].update('a', { key: 'theirs' }), tx[name].insert({ ...row, id: 'b' })]);
      store.transact((tx) => tx[name].update('a', { offset: 1 }));
      await store.merge(fork);
      expect([...store.now()[name].scan()]).toEqual([
        { ...row, key: 'theirs', offset: 1 },
        { ...row, id: 'b' },
      ]);
    });

    it('is undone', () => {
      using store = filled();
      const stacks = undoStacks(store);
      store.transact((tx) => tx[name].update('a', { key: 'new' }), byAda);
      stacks.undo('ada');
      expect(store.now()[name].get('a')).toEqual(row);
    });

    it('keeps migrated fields when an update is replayed', async () => {
      using store = filled();
      store.transact((tx) => tx[name].update('a', { offset: 2 }));
      const migrate = { [name]: { 2: (old: object) => ({ ...old, user: 'migrated' }) } };
      using onto = await store.fork({ at: 1, tables, events, migrate });
      const report = await replay(store, { onto, commands: { none: commandOn(tables)(t.null, () => {}) } });
      expect(report.differences).toEqual([]);
      expect(onto.now()[name].get('a')).toEqual({ ...row, user: 'migrated', offset: 2 });
    });

    it('is reported, and left as it is, when it has a text that is erased elsewhere', async () => {
      using store = filled();
      const email = 'ada@example.com';
      store.transact((tx) => [tx.people.insert({ id: 1, email }), tx[name].update('a', { user: email })]);
      const receipt = await store.erase({ table: 'people', key: 1 }, { keep: [name] });
      expect(receipt.kept).toMatchObject([{ place: `${name}.user` }]);
      expect(store.now()[name].get('a')).toEqual({ ...row, user: email });
    });

    it('keeps its rows when events are migrated', async () => {
      using store = filled();
      const snapshot = await readSnapshot(await store.snapshot().toBytes());
      const Sent = event(Mail, { migrate: { 2: (old) => old } });
      using later = createStore({ tables, events: { Sent }, snapshot });
      expect(later.now()[name].get('a')).toEqual(row);
    });

    it('is served by its rule', async () => {
      using store = filled();
      const handler = serve(store, {
        access: { [name]: { read: true } },
        authenticate: () => ({ user: { id: 1 } }),
      });
      onTestFinished(() => handler.close());
      const body = JSON.stringify({ query: { from: name } });
      const headers = { 'content-type': 'application/json' };
      const response = await handler(new Request('http://app.test/query', { method: 'POST', headers, body }));
      expect(await response.json()).toMatchObject({ result: [row] });
    });
  },
);
