import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { platform } from '../../../../../src/platform/platform.js';
import { deskAccess, deskStore, seen, servedDesk, ticket } from '../../../../support/servers/served-desk.js';

type Agent = { id: string; team?: string };

const TICKETS = { from: 'tickets' };

describe('access rules', () => {
  it('hide tables without a rule, also in errors', async () => {
    const ada = servedDesk().as('ada');
    const queries = [{ from: 'members' }, { from: 'memoir.sessions' }, { from: 'projects', with: { x: true } }];
    const [members, sessions, relation] = await Promise.all(queries.map((query) => ada.ask(query)));
    expect([members.status, sessions.status, relation.status]).toEqual([400, 400, 400]);
    expect(sessions.detail + relation.detail).not.toContain('members');
    expect((await ada.get('tables/members/history?key=["a","ada"]')).status).toBe(404);
    expect((await servedDesk({ access: undefined }).as('ada').ask(TICKETS)).status).toBe(400);
  });

  it('hold in joins, groups and "has no"', async () => {
    const { store, as } = servedDesk();
    store.transact((tx) => {
      tx.notes.insert({ id: 1, ticket: 1, author: 'bob', shared: false });
      tx.notes.insert({ id: 2, ticket: 3, author: 'bob', shared: true });
    });
    const result = async (query: object) => (await as('ada').ask(query)).result;
    expect(await result({ ...TICKETS, where: { $hasNo: { notes: true } } })).toEqual([seen(1), seen(2)]);
    expect(await result({ from: 'notes', select: ['id'], with: { ticket: true } })).toEqual([{ id: 2, ticket: null }]);
    const groups = { from: 'notes', groupBy: { title: 'ticket.title' }, measures: { n: 'count' } };
    expect(await result(groups)).toEqual([{ title: null, n: 1 }]);
  });

  it.each([
    { ...TICKETS, where: { $not: { cost: { gt: 5 } } } },
    { ...TICKETS, orderBy: { cost: 'asc' } },
    { ...TICKETS, select: ['cost'] },
    { ...TICKETS, groupBy: ['cost'] },
    { from: 'notes', measures: { sum: { sum: 'ticket.cost' } } },
    { from: 'notes', where: { $has: { ticket: { cost: 7 } } } },
    { from: 'projects', with: { tickets: { orderBy: { cost: 'desc' } } } },
  ])('refuse the hidden field in %j', async (query) => {
    const { as } = servedDesk();
    expect(await as('ada').ask(query)).toMatchObject({ status: 403, reason: 'Forbidden', path: 'tickets.cost' });
    expect(await as('boss').ask(query)).toHaveProperty('result');
  });

  it('can use the `relations` option, but a client cannot join on a hidden field', async () => {
    const relations = {
      notes: { teams: { table: 'members', on: { author: 'user' } }, priced: { table: 'tickets', on: { id: 'cost' } } },
    };
    const access = { ...deskAccess, notes: { read: { $has: { teams: { project: 'a' } } } } };
    const { store, as } = servedDesk({ relations, access });
    store.transact((tx) =>
      ['ada', 'bob'].map((author, id) => tx.notes.insert({ id, ticket: 1, author, shared: true })),
    );
    expect((await as('ada').ask({ from: 'notes', select: ['id'] })).result).toEqual([{ id: 0 }]);
    expect((await as('ada').ask({ from: 'notes', with: { priced: true } })).status).toBe(403);
  });

  it.each([() => undefined, ({ team }: Agent) => ({ project: team }), ({ team }: Agent) => team!.trim()])(
    'that fail show nothing, and are reported: %s',
    async (read) => {
      const { as, errors } = servedDesk({ access: { tickets: { read } } });
      expect(await as('ada').ask(TICKETS)).toEqual({
        title: expect.any(String),
        status: 500,
        code: 'DefinitionInvalid',
      });
      expect(errors).toMatchObject([{ path: 'access.tickets' }]);
    },
  );

  it.each([
    { access: { tikets: { read: true } } },
    { access: { 'memoir.sessions': { read: true } } },
    { access: { tickets: { hide: ['cost'] } } },
    { access: { tickets: { read: true, hidden: ['cost'] } } },
    { access: { tickets: { read: () => true, hide: ['costs'] } } },
    { access: { tickets: { read: true, hide: ['id'] } } },
    { events: { Noted: 'yes' } },
    { secret: 'short' },
  ])('are checked at the start: %j', (options) => {
    expect(() => servedDesk(options)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid' }));
  });
});

describe('POST query', () => {
  it('gives pages', async () => {
    const ada = servedDesk().as('ada');
    const { result, next } = await ada.ask({ ...TICKETS, limit: 1 });
    const last = await ada.ask({ ...TICKETS, limit: 1, after: next });
    expect([result, last.result, last.next]).toEqual([[seen(1)], [seen(2)], undefined]);
  });

  it('reads the past at an offset, a position or a time', async () => {
    let now = 1000;
    const { store, as } = servedDesk({}, deskStore({ clock: () => now }));
    now = 5000;
    store.transact((tx) => [tx.tickets.update(1, { title: 'new' }), tx.tickets.delete(2)]);
    const position = { lineage: store.lineage, offset: 1 };
    for (const at of [1, position, new Date(2000), '1970-01-01T00:00:02Z'])
      expect(await as('ada').ask(TICKETS, at)).toEqual({ position, result: [seen(1), seen(2)] });
    const wrong = [9, { lineage: 'other', offset: 1 }, -1, null, 'yesterday', { offset: 1 }];
    const statuses = await Promise.all(wrong.map(async (at) => (await as('ada').ask(TICKETS, at)).status));
    expect(statuses).toEqual([409, 410, 400, 400, 400, 400]);
  });

  it("filters the past by today's rights", async () => {
    const { store, as } = servedDesk();
    store.transact((tx) => [tx.members.delete(['b', 'bob']), tx.members.insert({ project: 'a', user: 'eve' })]);
    store.transact((tx) => tx.tickets.update(2, { project: 'b' }));
    expect((await as('bob').ask(TICKETS, 1)).result).toEqual([]);
    expect((await as('eve').ask(TICKETS, 1)).result).toEqual([seen(1)]);
  });

  it('limits rows and work, and does not count hidden rows', async () => {
    const { store, as } = servedDesk({ limits: { rowsPerQuery: 3, workPerQuery: 10 } });
    store.transact((tx) => Array.from({ length: 20 }, (_, i) => tx.tickets.insert(ticket(10 + i, 'b'))));
    const count = { ...TICKETS, measures: { n: 'count' } };
    expect((await as('ada').ask(count)).result).toEqual({ n: 2 });
    expect((await as('bob').ask(count)).limit).toEqual({ name: 'workPerQuery', value: 10 });
    expect((await as('ada').ask({ ...TICKETS, with: { project: true } })).limit.name).toBe('rowsPerQuery');
  });

  it('ends a query that runs for too long', async () => {
    const { store, as } = servedDesk({ access: { tickets: { read: { title: 'none' } } } });
    store.transact((tx) => Array.from({ length: 200 }, (_, i) => tx.tickets.insert(ticket(10 + i))));
    let now = 0;
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => (now += 600));
    onTestFinished(() => elapsed.mockRestore());
    expect((await as('ada').ask(TICKETS)).limit.name).toBe('msPerQuery');
  });
});

describe('GET history', () => {
  it('has the visible changes of a row, with the visible part of meta', async () => {
    const { store, as } = servedDesk({ meta: ['actor'] });
    store.transact((tx) => tx.tickets.update(1, { cost: 9 }));
    store.transact((tx) => tx.tickets.update(1, { title: 'new' }), { meta: { actor: 'boss', ip: '192.0.2.1' } });
    const of = (offset: number) => ({ position: { lineage: store.lineage, offset }, at: store.batch(offset).at });
    const update = { ...of(3), meta: { actor: 'boss' }, kind: 'update', before: seen(1), after: seen(1, 'a', 'new') };
    const ada = as('ada');
    expect(await ada.read('tables/tickets/history?key=1')).toEqual({
      changes: [{ ...of(1), kind: 'insert', after: seen(1) }, update],
    });
    expect(await ada.read('tables/tickets/history?key=[1]&from=2&to=3')).toEqual({ changes: [update] });
    expect((await ada.read('tables/projects/history?key=a')).changes).toHaveLength(1);
  });

  it('is the same for a hidden row as for none', async () => {
    const ada = servedDesk().as('ada');
    for (const key of [3, 99]) expect(await ada.read(`tables/tickets/history?key=${key}`)).toEqual({ changes: [] });
    for (const query of ['', '?key=[1,2]', '?key={}', '?key=1&from=x'])
      expect((await ada.get(`tables/tickets/history${query}`)).status).toBe(400);
  });
});

describe('GET changes and events', () => {
  it('give old batches and then new ones, and only the key of a row that becomes hidden', async () => {
    const { store, as } = servedDesk();
    const lines = await as('ada').follow('changes?from=1&table=tickets');
    expect(await lines.next()).toEqual({ type: 'heartbeat', position: { lineage: store.lineage, offset: 0 } });
    expect((await lines.next()).changes).toEqual(
      [1, 2].map((id) => ({ table: 'tickets', key: [id], kind: 'insert', after: seen(id) })),
    );
    const next = lines.next();
    store.transact((tx) => tx.tickets.update(3, { title: 'hidden' }));
    store.transact((tx) => tx.tickets.update(1, { project: 'b' }), { meta: { actor: 'boss' } });
    expect(await next).toEqual({
      type: 'batch',
      position: { lineage: store.lineage, offset: 3 },
      at: store.batch(3).at,
      changes: [{ table: 'tickets', key: [1], kind: 'delete' }],
    });
    await lines.close();
    expect(store.stats().subscribers).toEqual([]);
  });

  it('give the events that a rule allows, as server-sent events that resume by their id', async () => {
    const { store, as } = servedDesk({
      events: { Noted: (user: Agent, { data }: { data: { to: string } }) => data.to === user.id },
    });
    for (const to of ['ada', 'bob', 'ada'])
      store.transact((tx) => [tx.emit('Audited', { text: 'hidden' }), tx.emit('Noted', { to })]);
    const { lineage } = store;
    const headers = { accept: 'text/event-stream', 'last-event-id': `${lineage}:2` };
    const response = await as('ada').get('events?from=1', headers);
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    await reader.read();
    const events = [{ type: 'Noted', data: { to: 'ada' } }];
    const message = { type: 'batch', position: { lineage, offset: 4 }, at: store.batch(4).at, events };
    expect(response.headers.get('content-type')).toBe('text/event-stream');
    expect((await reader.read()).value).toBe(`id: ${lineage}:4\ndata: ${JSON.stringify(message)}\n\n`);
  });

  it('refuse a position that they cannot follow from, and hold no history for a slow client', async () => {
    const { store, as } = servedDesk();
    const slow = await as('ada').follow('changes?from=1');
    await slow.next();
    for (const title of ['x', 'y']) store.transact((tx) => tx.tickets.update(1, { title }));
    store.compact(3);
    expect(await slow.next()).toMatchObject({ type: 'error', problem: { code: 'OffsetCompacted' } });
    const queries = ['from=1', 'from=other:3', 'from=5', 'from=x', 'table=members'];
    const statuses = await Promise.all(queries.map(async (one) => (await as('ada').get(`changes?${one}`)).status));
    expect(statuses).toEqual([410, 410, 409, 400, 400]);
  });
});
