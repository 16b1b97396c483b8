import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { fileLogs, openStores } from '../../../../../src/entries/stores.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import {
  callerOf,
  deskAccess,
  deskStore,
  deskTables,
  seen,
  servedDesk,
} from '../../../../support/servers/served-desk.js';
import { servedNode, singleNode } from '../../../../support/servers/served-node.js';
import { member, serveTeams, teamTables } from '../../../../support/servers/served-teams.js';

const query = queryOn(deskTables);
const ada = { id: 'ada' };
const DENIED = { status: 403, code: 'OptionInvalid', reason: 'PastDenied' };

/** In batch 2, ticket 1 loses the title `former`, and ticket 2 is deleted. */
function deskWith(past: unknown, options: object = {}) {
  const access = { ...deskAccess, tickets: { ...deskAccess.tickets, past } };
  const desk = servedDesk({ access, ...options }, deskStore({}, 'former'));
  desk.store.transact((tx) => [tx.tickets.update(1, { title: 't1' }), tx.tickets.delete(2)]);
  return desk;
}

type Caller = ReturnType<ReturnType<typeof servedDesk>['as']>;

const at = (one: object) => (caller: Caller) => caller.post('query', { query: one, at: 1 });

/** By route, the requests for the past of `tickets`. */
const REQUESTS: Record<string, Record<string, (caller: Caller) => Promise<Response>>> = {
  '/query': {
    rows: at({ from: 'tickets' }),
    'a count': at({ from: 'tickets', measures: { n: 'count' } }),
    'related rows': at({ from: 'projects', with: { tickets: true } }),
    'a related count': at({ from: 'projects', with: { tickets: { measures: { n: 'count' } } } }),
    'a condition': at({ from: 'projects', where: { $has: { tickets: { title: 'former' } } } }),
    'a negated condition': at({ from: 'projects', where: { $hasNo: { tickets: true } } }),
    'a time': (caller) => caller.post('query', { query: { from: 'tickets' }, at: new Date() }),
  },
  '/tables/{table}/history': {
    'a deleted row': (caller) => caller.get('tables/tickets/history?key=2'),
    'a row that never existed': (caller) => caller.get('tables/tickets/history?key=9'),
  },
  '/history': { 'the newest change': (caller) => caller.post('history', { table: 'tickets', key: 1, limit: 1 }) },
  '/changes': {
    'old batches': (caller) => caller.get('changes?from=1&table=tickets'),
    'new batches': (caller) => caller.get('changes?table=notes&table=tickets'),
    'an EventSource': (caller) => caller.get('changes?table=tickets', { accept: 'text/event-stream' }),
  },
  '/commands': {},
  '/events': {},
  '/sync': {},
  '/openapi.json': {},
};

describe('the grant of the past', () => {
  it('is considered for every route', async () => {
    const response = await deskWith(false).as('ada').get('openapi.json');
    const { paths } = (await response.json()) as { paths: object };
    expect(Object.keys(paths).sort()).toEqual(Object.keys(REQUESTS).sort());
  });

  it.each([
    ['past: false', false, 403],
    ['a function that denies', ({ id }: typeof ada) => id === 'boss', 403],
    ['no option', undefined, 403],
    ['a function that grants', ({ id }: typeof ada) => id === 'ada', 200],
    ['past: true', true, 200],
  ])('decides each request for the past, with %s', async (_, past, status) => {
    const caller = deskWith(past).as('ada');
    for (const [name, request] of Object.values(REQUESTS).flatMap((route) => Object.entries(route))) {
      const response = await request(caller);
      expect(response.status, name).toBe(status);
      if (status === 403) expect(await response.json(), name).toMatchObject(DENIED);
      else await response.body!.cancel();
    }
  });

  it('holds for one table, and is not needed for the tables that only a rule reads', async () => {
    const access = { projects: { read: deskAccess.projects.read }, tickets: deskAccess.tickets };
    const caller = deskWith(true, { access }).as('ada');
    expect((await caller.ask({ from: 'tickets' }, 1)).result).toEqual([seen(1, 'a', 'former'), seen(2)]);
    expect(await caller.ask({ from: 'tickets', with: { project: true } }, 1)).toMatchObject(DENIED);
  });

  it('must be a boolean, or a function that returns one', async () => {
    expect(() => deskWith('yes')).toThrow('access.tickets.past must be true, false or a function');
    const { as, errors } = deskWith(() => Promise.resolve(false));
    expect(await as('ada').ask({ from: 'tickets' }, 1)).toMatchObject({ status: 500 });
    expect(errors).toMatchObject([{ code: 'DefinitionInvalid' }]);
    expect((await as('ada').ask({ from: 'tickets' })).result).toEqual([seen(1)]);
  });
});

describe('where the past is denied', () => {
  it('changes points to sync, and without a filter leaves out the table and its erased keys', async () => {
    const { store, as } = deskWith(false);
    expect((await as('ada').read('changes?table=tickets')).detail).toContain('sync');
    const lines = await as('ada').follow('changes?from=1');
    await lines.next();
    expect((await lines.next()).changes).toMatchObject([{ table: 'projects' }]);
    const live = await as('ada').follow('changes');
    await live.next();
    await store.erase({ table: 'tickets', key: 1 });
    expect(await live.next()).toMatchObject({ erased: [], changes: [] });
  });

  it('changes is refused without a filter too, if it would leave out every table', async () => {
    const { as } = servedDesk({ access: { tickets: { ...deskAccess.tickets, past: false } } });
    const response = await as('ada').get('changes');
    expect(response.status).toBe(403);
    expect(await response.json()).toMatchObject(DENIED);
  });

  it('events follow their own rules', async () => {
    const { store, as } = deskWith(false, { events: { Noted: true } });
    store.transact((tx) => tx.emit('Noted', { to: 'ada' }));
    const lines = await as('ada').follow('events?from=1');
    await lines.next();
    expect((await lines.next()).events).toMatchObject([{ type: 'Noted' }]);
  });

  it('undo works, and neither its result nor its conflict has a row', async () => {
    const rename = commandOn(deskTables)(t.string, (tx, title) => void tx.tickets.update(1, { title }), {
      allow: true,
      canUndo: () => true,
    });
    const { store, as } = deskWith(false, { commands: { rename } });
    const run = async (id: string, name: string, input?: string) =>
      (await as('ada').post('commands', { id, name, input })).text();
    await run('1', 'rename', 'former');
    await run('2', 'rename', 'newer');
    expect(JSON.parse(await run('3', 'memoir.undo')).value).toEqual({ command: 'rename' });
    expect((await as('ada').ask({ from: 'tickets' })).result).toEqual([seen(1, 'a', 'former')]);
    store.transact((tx) => tx.tickets.delete(1));
    const conflict = await run('4', 'memoir.undo');
    expect([JSON.parse(conflict).code, conflict]).toEqual(['Conflict', expect.not.stringContaining('former')]);
  });

  it('a client resumes with current rows and keys, and an invented position gets the current state', async () => {
    const { store, as } = deskWith(false);
    const first = await as('ada').sync([{ from: 'tickets' }]);
    await first.next();
    await first.close();
    store.transact((tx) => tx.tickets.insert({ id: 4, project: 'a', title: 'between', cost: 0 }));
    store.transact((tx) => [tx.tickets.update(4, { title: 't4' }), tx.tickets.delete(1)]);
    const delta = await (await as('ada').sync([{ from: 'tickets' }], first)).next();
    expect([delta.type, delta.put, delta.delete]).toEqual(['delta', { tickets: [seen(4)] }, { tickets: [[1]] }]);
    first.resume.token = first.resume.token.replace(/^2/, '1');
    const state = await (await as('ada').sync([{ from: 'tickets' }], first)).next();
    expect([state.type, state.put, state.delete]).toEqual(['state', { tickets: [seen(4)] }, undefined]);
  });
});

describe('readAs with at', () => {
  it.each([
    query('tickets'),
    query('projects', { with: { tickets: true } }),
    query('tickets', { measures: { n: 'count' } }),
  ])('returns what the route for queries returns, beyond the limits of the server (%#)', async (one) => {
    const { store, handler } = deskWith(true, { limits: { rowsPerQuery: 1, workPerQuery: 1 } });
    const { as } = deskWith(true);
    for (const id of ['ada', 'boss', 'bob']) {
      const { result } = await as(id).ask(one.data, 1);
      for (const point of [1, { lineage: store.lineage, offset: 1 }])
        expect(await handler.readAs<unknown>({ id }, one, { at: point })).toEqual(result);
    }
  });

  it.each([
    [false, 1, 'OptionInvalid'],
    [true, 1.5, 'OptionInvalid'],
    [true, 9, 'OffsetInFuture'],
  ])('with past: %s rejects at %s', async (past, point, code) => {
    const reading = deskWith(past).handler.readAs(ada, query('tickets'), { at: point });
    await expect(reading).rejects.toMatchObject({ name: 'MemoirError', code });
  });
});

describe('the grant of the past applies to routes and readAs', () => {
  const access = { notes: { read: true, past: ({ id }: typeof ada) => id === 'boss' } };
  const boss = { id: 'boss', team: 'a' };
  const notes = queryOn(teamTables)('notes');

  it('of many stores', async () => {
    const stores = await openStores({ tables: teamTables, logs: fileLogs({ dir: testFolder() }) });
    onTestFinished(() => stores.close());
    const { handler, send } = serveTeams(stores, { access });
    const team = member(send, 'a');
    await team.add('first');
    const { position } = (await (await team.post('/query', { query: notes })).json()) as { position: never };
    await team.add('second');
    expect(await handler.readAs(boss, notes, { at: position })).toEqual([{ id: 'first' }]);
    await expect(handler.readAs({ ...boss, ...ada }, notes, { at: position })).rejects.toThrow('the past of notes');
    expect(await (await team.post('/query', { query: notes, at: position })).json()).toMatchObject(DENIED);
  });

  it('of a node', async () => {
    const add = commandOn(teamTables)(t.string, (tx, id) => void tx.notes.insert({ id }), { allow: true });
    const node = await singleNode({ tables: { notes: teamTables.notes }, commands: { add } });
    const { handler } = servedNode(node, { access, commands: { add } });
    await handler.run('add', 'first' as never, { user: ada });
    const { head } = node.store;
    await handler.run('add', 'second' as never, { user: ada });
    expect(await handler.readAs(boss, notes, { at: head })).toEqual([{ id: 'first' }]);
    await expect(handler.readAs(ada, notes, { at: head })).rejects.toThrow('the past of notes');
    expect(await callerOf(handler, 'ada').ask(notes.data, head)).toMatchObject(DENIED);
  });
});
