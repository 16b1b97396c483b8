import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { createFsm } from '../../../../../src/entries/fsm.js';
import { date, table, type Tables } from '../../../../../src/entries/index.js';
import { serve, type HistoryResponse, type ServerHandler } from '../../../../../src/entries/server.js';
import { describeTable } from '../../../../../src/web/protocol/definitions.js';
import { deploy } from '../../../../support/servers/deployments.js';
import { authenticate, bankCommands, bankTables, jsonOf } from '../../../../support/servers/served-bank.js';
import { callerOf, deskStore, seen, servedDesk } from '../../../../support/servers/served-desk.js';

const ask = async (handler: ServerHandler, body: object) =>
  jsonOf(await callerOf(handler, 'ada').post('history', body));
const offsetsOf = ({ changes, hasMore }: HistoryResponse) => [changes.map(({ position }) => position.offset), hasMore];
const TICKET = { table: 'tickets', key: 1 };

describe('POST history', () => {
  it('has the changes that GET has, and the position that they reach', async () => {
    const { store, handler, as } = servedDesk({ meta: ['actor'] });
    store.transact((tx) => tx.tickets.update(1, { title: 'new' }), { meta: { actor: 'boss', ip: '192.0.2.1' } });
    store.transact((tx) => tx.tickets.update(1, { cost: 9 }));
    const { changes } = await as('ada').read('tables/tickets/history?key=1');
    expect(changes).toMatchObject([{ after: seen(1) }, { meta: { actor: 'boss' }, after: seen(1, 'a', 'new') }]);
    const answer = { position: { lineage: store.lineage, offset: 3 }, changes, hasMore: false };
    for (const key of [1, [1]]) expect(await ask(handler, { ...TICKET, key, user: 'ada' })).toEqual(answer);
  });

  it('is the same for a hidden row as for none', async () => {
    const { handler } = servedDesk();
    for (const limit of [undefined, 1])
      for (const key of [3, 99]) expect(offsetsOf(await ask(handler, { ...TICKET, key, limit }))).toEqual([[], false]);
  });

  it('gives the newest visible changes of a history that is too long for an answer', async () => {
    const { store, handler } = servedDesk({ limits: { rowsPerQuery: 4 } });
    // The hidden changes fill the first range that is read, and visible ones lie on both sides of its start.
    for (let i = 0; i < 5; i++) store.transact((tx) => tx.tickets.update(1, { title: `${i}` }));
    for (let i = 0; i < 1022; i++) store.transact((tx) => tx.tickets.update(1, { cost: 100 + i }));
    expect(offsetsOf(await ask(handler, { ...TICKET, limit: 4 }))).toEqual([[3, 4, 5, 6], true]);
    expect(offsetsOf(await ask(handler, { ...TICKET, key: 2, limit: 1 }))).toEqual([[1], false]);
    for (const limit of [undefined, 5]) expect(await ask(handler, { ...TICKET, limit })).toMatchObject({ status: 413 });
    const read = vi.spyOn(store, 'history');
    expect(offsetsOf(await ask(handler, { ...TICKET, limit: 1 }))).toEqual([[6], true]);
    expect(Math.min(...read.mock.calls.map(([, , range]) => range.from as number))).toBe(5);
    store.compact(4);
    expect(offsetsOf(await ask(handler, { ...TICKET, from: 'oldest', limit: 4 }))).toEqual([[4, 5, 6], false]);
  });

  it('is refused if it needs deleted batches, unless it asks for the oldest that are left', async () => {
    const { store, handler, as } = servedDesk();
    for (let i = 0; i < 4; i++) store.transact((tx) => tx.tickets.update(1, { title: `${i}` }));
    store.compact(4);
    const gone = { status: 410, code: 'OffsetCompacted' };
    for (const more of [{}, { limit: 2 }, { key: 3 }, { key: 99 }])
      expect(await ask(handler, { ...TICKET, ...more })).toMatchObject(gone);
    expect(offsetsOf(await ask(handler, { ...TICKET, limit: 1 }))).toEqual([[5], true]);
    expect(offsetsOf(await ask(handler, { ...TICKET, from: 'oldest' }))).toEqual([[4, 5], false]);
    expect(await ask(handler, { ...TICKET, from: 4 })).toMatchObject({ status: 400, path: 'from' });
    expect(await jsonOf(await as('ada').get('tables/tickets/history?key=1'))).toMatchObject(gone);
    for (const from of [4, 'oldest'])
      expect((await as('ada').read(`tables/tickets/history?key=1&from=${from}`)).changes).toHaveLength(2);
  });

  it('scans for the changes of a row that has many, and refuses an answer that takes too much memory', async () => {
    const { store, handler } = servedDesk({ limits: { memoryPerUser: 3_000_000 } }, deskStore());
    for (let i = 0; i < 100; i++) store.transact((tx) => tx.tickets.update(2, { title: `${i}`.padEnd(20_000) }));
    for (let i = 0; i < 17_000; i++) store.transact((tx) => tx.tickets.update(1, { cost: 100 + i }));
    const read = vi.spyOn(store, 'history');
    expect(offsetsOf(await ask(handler, TICKET))).toEqual([[1], false]);
    expect(read.mock.calls.filter(([name]) => name === 'tickets')).toEqual([]);
    expect(await ask(handler, { ...TICKET, key: 2 })).toMatchObject({ limit: { name: 'memoryPerUser' } });
    expect(offsetsOf(await ask(handler, { ...TICKET, key: 2, limit: 1 }))).toEqual([[101], true]);
  });

  it('falls back to scanning the batches if `history` takes too long', async () => {
    const { store, handler } = servedDesk();
    store.transact((tx) => tx.tickets.update(1, { title: 'new' }));
    vi.spyOn(store, 'history').mockImplementation(
      (_table, _key, range) => new Promise((_, reject) => range.signal!.addEventListener('abort', reject)),
    );
    expect(offsetsOf(await ask(handler, TICKET))).toEqual([[1, 2], false]);
  });

  it('has no change after its position', async () => {
    const { store, handler } = servedDesk();
    const history = store.history.bind(store);
    vi.spyOn(store, 'history').mockImplementation((...args) => {
      store.transact((tx) => tx.tickets.update(1, { title: `after ${store.head}` }));
      return history(...args);
    });
    for (const limit of [undefined, 9]) {
      const { position, changes } = await ask(handler, { ...TICKET, limit });
      expect([changes.at(-1).position, position.offset]).toEqual([position, store.head - 1]);
    }
  });

  it('is served by a state machine', async () => {
    const fsm = createFsm({ tables: bankTables, commands: bankCommands });
    const handler = serve(fsm, { authenticate, access: { accounts: { read: true, past: true } } });
    expect(offsetsOf(await ask(handler, { table: 'accounts', key: 'a', limit: 1 }))).toEqual([[], false]);
  });

  it.each([
    [{ user: 'bob' }, { status: 409, reason: 'UserChanged' }],
    [{ table: 'members' }, { status: 400, path: 'table' }],
    [
      { table: 'members', definitions: {} },
      { status: 400, path: 'table' },
    ],
    [{ table: 1 }, { status: 400, path: 'table' }],
    [{ key: undefined }, { status: 400, path: 'key' }],
    [{ key: [1, 2] }, { status: 400, path: 'key' }],
    [{ key: {} }, { status: 400, code: 'KeyInvalid' }],
    [{ limit: 0 }, { status: 400, path: 'limit' }],
    [{ limit: '1' }, { status: 400, path: 'limit' }],
    [{ newest: 1 }, { status: 400, path: 'newest' }],
  ])('refuses %j', async (body, problem) => {
    expect(await ask(servedDesk().handler, { ...TICKET, ...body })).toMatchObject(problem);
  });
});

describe('POST history for a client of another release', () => {
  const cards = table(t.strict({ day: date, title: t.string, cost: t.number }), { primaryKey: 'day' });
  const tasks = table(t.strict({ due: date, text: t.string, price: t.number, level: t.number }), {
    primaryKey: 'due',
    aliases: ['cards'],
    fields: { due: { aliases: ['day'] }, text: { aliases: ['title'] }, price: { aliases: ['cost'] } },
  });
  const task = (text: string, level: number) => ({ tasks: [{ due: new Date(5), text, price: 7, level }] });
  const day = { $date: 5 };

  function askWith(tables: Tables, changed: object = {}) {
    const { handler, put } = deploy({ tasks }, task('one', 0), {
      access: { tasks: { read: true, hide: ['price'], past: true } },
    });
    put(task('two', 0));
    put(task('two', 1));
    const described = Object.entries(tables).map(([name, one]) => [name, { ...describeTable(name, one), ...changed }]);
    return ask(handler, {
      table: Object.keys(tables)[0],
      key: day,
      limit: 1,
      definitions: Object.fromEntries(described),
    });
  }

  it("uses the client's names, and omits changes to fields that the client lacks", async () => {
    const { changes, hasMore, versions } = await askWith({ cards });
    expect([changes.length, hasMore, versions]).toEqual([1, true, { cards: 1 }]);
    expect([changes[0].before, changes[0].after]).toEqual(['one', 'two'].map((title) => ({ day, title })));
  });

  it('answers DefinitionsNeeded if the client has not described the table', async () => {
    const problem = await askWith({ cards }, { description: undefined });
    expect(problem).toMatchObject({ status: 409, reason: 'DefinitionsNeeded', data: ['cards'] });
  });

  it.each([
    ['another version', { cards }, { version: 2 }],
    ['another primary key', { cards: table(t.strict({ day: date, title: t.string }), { primaryKey: 'title' }) }, {}],
    ['another type', { cards: table(t.strict({ day: date, title: t.number }), { primaryKey: 'day' }) }, {}],
    ['a table that is gone', { lists: cards }, { version: 1 }],
  ])('is refused for %s', async (_, tables, changed) => {
    expect(await askWith(tables, changed)).toMatchObject({ status: 409, reason: 'DefinitionsDiffer' });
  });
});
