/** What the scheduler and the account of memory mean for queries and subscriptions. */
import { isDeepStrictEqual } from 'node:util';

import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, table, type Transaction } from '../../../../../src/entries/index.js';
import { serve } from '../../../../../src/entries/server.js';
import { PAST } from '../../../../../src/store/internals.js';
import { MemoryAccount } from '../../../../../src/web/server/resources/memory-account.js';
import { turn, useSteppingClock, watchJobs } from '../../../../support/servers/scheduling.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import {
  callerOf,
  deskStore,
  seen,
  servedDesk,
  ticket,
  type deskTables,
} from '../../../../support/servers/served-desk.js';

const TICKETS = { from: 'tickets' };
const FIRST = { from: 'tickets', where: { id: 1 } };
const range = (length: number) => Array.from({ length }, (_, i) => i);
const exceeds = (name: string, status: number) => ({ status, reason: 'LimitExceeded', limit: { name } });

/** `ada` and `boss` see more tickets, with the ids from 10. */
function desk(count: number, limits: object = {}, options: object = {}, title = 'x') {
  const store = deskStore(options);
  const write = (text: string) =>
    store.transact((tx) =>
      range(count).map((i) => tx.tickets.put(ticket(10 + i, 'a', `${text}${(i * 7919) % count}`))),
    );
  write(title);
  const charge = vi.spyOn(MemoryAccount.prototype, 'charge');
  onTestFinished(() => charge.mockRestore());
  const served = servedDesk({ limits: { msPerQuery: Infinity, ...limits } }, store);
  const bytes = () => (charge.mock.contexts.at(-1) as MemoryAccount).bytes;
  return { ...served, write, bytes };
}

/** Like `desk`, but served through a wrapper that hides how the store loads parts of its past. */
function wrappedDesk(count: number, limits: object, options: object) {
  const { store, write } = desk(count, {}, options);
  const wrapper = new Proxy(store, {
    get(_, name) {
      const member: unknown = name === PAST ? undefined : Reflect.get(store, name);
      return typeof member === 'function' ? (member.bind(store) as unknown) : member;
    },
  });
  return { ...servedDesk({ limits: { msPerQuery: Infinity, ...limits } }, wrapper), store, write };
}

/** The number of turns of the event loop until a promise has settled. */
async function turnsUntil(promise: Promise<unknown>): Promise<number> {
  let turns = 0;
  const state = { isDone: false };
  void promise.finally(() => (state.isDone = true));
  for (; !state.isDone; turns++) await turn();
  return turns;
}

describe('a long query', () => {
  it('counts each row once in all measures, even if it yields while reading a related row', async () => {
    useSteppingClock(() => 4);
    const { as } = servedDesk({
      access: { tickets: { read: true }, projects: { read: { $has: { members: true } } } },
      limits: { msPerQuery: Infinity },
    });
    const { result } = await as('ada').ask({
      ...TICKETS,
      measures: { all: 'count', budget: { sum: 'project.budget' } },
    });
    expect(result).toEqual({ all: 3, budget: 300 });
  });

  const terms = range(20).map((i) => ({ title: { contains: `Z${i}` } }));
  const kinds = Object.entries({
    'rejects rows': { ...TICKETS, where: { $or: terms } },
    'asks for related rows': { from: 'projects', where: { $has: { tickets: { $or: terms } } } },
    'has related rows': { from: 'projects', with: { tickets: { orderBy: { title: 'asc' }, limit: 1 } } },
    groups: { ...TICKETS, groupBy: ['title'], having: { $or: terms } },
    sorts: { ...TICKETS, orderBy: { title: 'desc' } },
  });

  it.each(kinds)('that %s pauses, also as a subscription, and ends at msPerQuery', async (_, query) => {
    useSteppingClock(() => 0.1);
    const { as } = desk(2000);
    for (const long of [() => as('ada').ask(query), () => as('ada').sync([query])]) {
      const turns = turnsUntil(long());
      expect(await turnsUntil(as('bob').ask(TICKETS))).toBeLessThan(10);
      expect(await turns).toBeGreaterThan(50);
    }
    expect(await desk(2000, { msPerQuery: 100 }).as('ada').ask(query)).toMatchObject(exceeds('msPerQuery', 413));
  });

  it('shows one state, and makes no write fail, although the store keeps no history', async () => {
    useSteppingClock(() => 0.1);
    const { as, store, write } = desk(500, {}, { keep: { batches: 1 }, pinnedBytesMax: 1 });
    const answer = as('ada').ask(TICKETS);
    await expect.poll(() => store.holders().length, { interval: 0 }).toBe(1);
    for (const text of ['y', 'z', 'w']) write(text);
    const { position, result } = await answer;
    expect([position.offset, result.length, result.at(-1).title[0], store.holders()]).toEqual([2, 502, 'x', []]);
  });

  it('is refused if it pins too much history', async () => {
    useSteppingClock(() => 0.1);
    const { as, store, write } = desk(2000, { memoryPerUser: 500_000 }, { keep: { batches: 1 } });
    const answer = as('ada').ask({ ...TICKETS, where: { title: 'none' } });
    await expect.poll(() => store.holders().length, { interval: 0 }).toBe(1);
    for (const text of 'abcdef') write(text);
    expect(await answer).toMatchObject(exceeds('memoryPerUser', 413));
  });

  it.each(['query', 'sync'])('of the route %s shows no value that is erased meanwhile', async (route) => {
    useSteppingClock(() => 0.1);
    const { as, store } = desk(3000);
    store.transact((tx) => tx.tickets.update(1, { title: 'ada@example.org' }));
    const answer =
      route === 'query'
        ? as('ada').ask(TICKETS)
        : as('ada')
            .sync([TICKETS])
            .then((one) => one.next());
    for (let i = 0; i < 5; i++) await turn();
    await store.erase({ table: 'tickets', key: 1 });
    expect(await answer).toMatchObject({ position: { offset: store.head } });
    expect(JSON.stringify(await answer)).not.toContain('ada@example.org');
  });
});

describe('memory', () => {
  const MB = 2 ** 20;
  const copies = { ...TICKETS, with: { project: { with: { tickets: { limit: 1, orderBy: { id: 'desc' } } } } } };
  const measures = Object.fromEntries(range(50).map((i) => [`m${i}`, { countDistinct: 'title' }]));

  it.each(Object.entries({ 'an answer': copies, groups: { ...TICKETS, groupBy: ['id'], measures, limit: 1 } }))(
    'for %s is refused past the limit, and is released',
    async (_, query) => {
      const whenIdle = watchJobs();
      const { as, store, bytes } = desk(1000, { memoryPerUser: 4 * MB });
      store.transact((tx) => tx.tickets.insert(ticket(5000, 'a', 'long'.repeat(5000))));
      expect(await as('ada').ask(query)).toMatchObject(exceeds('memoryPerUser', 413));
      expect((await as('ada').ask(TICKETS)).result).toHaveLength(1003);
      await whenIdle();
      expect(bytes()).toBe(0);
    },
  );

  it('for subscriptions is refused one by one, and is released', async () => {
    const whenIdle = watchJobs();
    const { as, store, bytes } = desk(3000, { memoryPerUser: 4 * MB });
    const large = range(6).map((i) => ({ ...TICKETS, where: { id: { gt: i } } }));
    const mirror = await as('ada').sync([...large, FIRST]);
    let message = await mirror.next();
    expect(message).toMatchObject({ type: 'error', problem: exceeds('memoryPerUser', 413) });
    while (message.type === 'error') message = await mirror.next();
    expect(message.start.served.join()).toMatch(/^(rows,)+(failed,)+rows$/);
    store.transact((tx) => tx.tickets.update(1, { title: 'new' }));
    expect((await mirror.next()).put).toEqual({ tickets: [seen(1, 'a', 'new')] });
    await mirror.close();
    await whenIdle();
    expect([bytes(), store.holders()]).toEqual([0, []]);
  });

  it('for the first message is reserved, so that only the subscriptions that do not fit fail', async () => {
    const { as } = desk(120, { memoryPerUser: MB }, {}, 'x'.repeat(10_000));
    const thirds = range(3).map((i) => ({ ...TICKETS, where: { id: { gte: 10 + 40 * i, lt: 50 + 40 * i } } }));
    const mirror = await as('ada').sync([...thirds, FIRST]);
    expect(await mirror.next()).toMatchObject({ subscription: 2, problem: exceeds('memoryPerUser', 413) });
    expect((await mirror.next()).put.tickets).toHaveLength(81);
  });

  describe('that suffices to subscribe also suffices to resume, with a full state if a delta does not fit', () => {
    const long = 'x'.repeat(200);
    type Tx = Transaction<typeof deskTables>;
    const insert = (tx: Tx, i: number) => tx.tickets.insert(ticket(5000 + i, 'a', long));
    const update = (tx: Tx, i: number) => tx.tickets.update(10 + i, { title: `${long}!` });
    it.each([
      ['inserts', TICKETS, 0, insert],
      ['updates', TICKETS, 1000, update],
      ['deletes and inserts', TICKETS, 1000, (tx: Tx, i: number) => [tx.tickets.delete(10 + i), insert(tx, i)]],
      ['updates of rows with related rows', { ...TICKETS, with: { project: true } }, 1000, update],
    ])('after %s', async (_, query, count, change) => {
      const { as, store } = desk(count, {}, {}, long);
      const before = await as('ada').sync([query]);
      await before.next();
      store.transact((tx) => range(1000).map((i) => change(tx, i)));
      const types = new Set();
      for (let memoryPerUser = 500_000; memoryPerUser < 1_500_000; memoryPerUser += 100_000) {
        const ada = () => servedDesk({ limits: { memoryPerUser, msPerQuery: Infinity } }, store).as('ada');
        const fresh = await ada().sync([query]);
        if ((await fresh.next()).type !== 'state') continue;
        const resumed = await ada().sync([query], before);
        types.add((await resumed.next()).type);
        expect(isDeepStrictEqual(resumed.rows, fresh.rows)).toBe(true);
      }
      expect([...types]).toEqual(['state', 'delta']);
    });
  });

  it('for rows includes the size of their keys', async () => {
    const files = table(t.strict({ site: t.number, path: t.string }), { primaryKey: ['site', 'path'] });
    const store = createStore({ tables: { files } });
    store.transact((tx) =>
      range(2000).map((i) => tx.files.insert({ site: i % 2, path: `${i}`.padEnd(i % 2 ? 500 : 5) })),
    );
    const handler = serve(store, {
      authenticate,
      access: { files: { read: true } },
      limits: { memoryPerUser: 2 * MB },
    });
    onTestFinished(() => handler.close());
    const mirror = await callerOf(handler, 'ada').sync([0, 1].map((site) => ({ from: 'files', where: { site } })));
    expect(await mirror.next()).toMatchObject({ subscription: 1, problem: exceeds('memoryPerUser', 413) });
  });

  it('for rows that `select` copies grows with the number of fields', async () => {
    const names = range(200).map((i) => `f${i}`);
    const wide = table(t.strict(Object.fromEntries(names.map((name) => [name, t.number]))), { primaryKey: 'f0' });
    const store = createStore({ tables: { wide } });
    store.transact((tx) => range(500).map((i) => tx.wide.insert(Object.fromEntries(names.map((name) => [name, i])))));
    const { ask } = callerOf(
      serve(store, { authenticate, access: { wide: { read: true, past: true } }, limits: { memoryPerUser: 3 * MB } }),
      'ada',
    );
    expect((await ask({ from: 'wide' })).result).toHaveLength(500);
    expect(await ask({ from: 'wide', select: names })).toMatchObject(exceeds('memoryPerUser', 413));
  });

  it('for a compiled query grows with its relations, which relationsPerQuery limits', async () => {
    const { as } = desk(1, { memoryPerUser: 4 * MB });
    const related = (count: number) => ({
      ...FIRST,
      where: { $or: range(count).map((i) => ({ $has: { project: { id: `${i}` } } })) },
    });
    const mirror = await as('ada').sync([related(5), related(100), related(101)]);
    expect((await mirror.next()).problem).toMatchObject(exceeds('memoryPerUser', 413));
    expect((await mirror.next()).problem).toMatchObject(exceeds('relationsPerQuery', 413));
    expect((await mirror.next()).start.served).toEqual(['rows', 'failed', 'failed']);
  });

  it('that is only temporarily exhausted fails the whole sync request with 429, and a retry succeeds', async () => {
    const { as } = desk(4800, { memoryPerUser: 2 * MB });
    const first = await as('ada').sync([TICKETS]);
    await first.next();
    const ask = () => as('ada').post('sync', { subscriptions: [FIRST, { ...TICKETS, where: { id: { gt: 1 } } }] });
    expect(await (await ask()).json()).toMatchObject(exceeds('memoryPerUser', 429));
    await first.close();
    expect((await ask()).status).toBe(200);
  });

  it.each([{}, { where: { $hasNo: { notes: true } } }])(
    'for wide rows fails only the subscription %j',
    async (more) => {
      const { as } = desk(100, { memoryPerUser: MB }, {}, 'é'.repeat(3000));
      const mirror = await as('ada').sync([FIRST, { ...TICKETS, ...more }]);
      expect(await mirror.next()).toMatchObject({ subscription: 1, problem: exceeds('memoryPerUser', 413) });
      expect((await mirror.next()).put).toEqual({ tickets: [seen(1)] });
    },
  );

  it('for a message counts until it is read, and is reclaimed from the user who uses the most', async () => {
    const { as } = desk(1000, { memoryPerProcess: 8 * MB, memoryPerUser: Infinity }, {}, 'x'.repeat(2000));
    const unread = [];
    for (let i = 0; i < 3; i++) unread.push(await as('ada').sync([TICKETS]));
    expect(await as('ada').ask(TICKETS)).toMatchObject(exceeds('memoryPerProcess', 429));
    expect((await as('boss').ask(TICKETS)).result).toHaveLength(1002);
    const types = await Promise.all(unread.map(async (mirror) => (await mirror.next()).type));
    expect(types.filter((type) => type !== 'state')).toEqual(['error']);
  });

  it('for the rebuilt state of a wrapped store is charged, and one state is rebuilt at a time', async () => {
    useSteppingClock(() => 0.1);
    const options = { history: { batches: 1, checkpointEvery: 1 } };
    const { as, store, write } = wrappedDesk(2000, {}, options);
    for (const text of 'abc') write(text);
    await expect.poll(() => store.stats().history.from).toBeGreaterThan(3);
    const asOf = store.asOf.bind(store);
    const running: number[] = [];
    const overlaps: number[] = [];
    vi.spyOn(store, 'asOf').mockImplementation((...args) => {
      overlaps.push(running.push(1));
      return Promise.resolve(asOf(...args)).finally(() => running.pop());
    });
    const answers = await Promise.all(['ada', 'boss', 'ada'].map((user, i) => as(user).ask(FIRST, 1 + i)));
    expect([answers.map(({ result }) => result.length), overlaps]).toEqual([
      [1, 1, 1],
      [1, 1, 1],
    ]);
    const small = wrappedDesk(2000, { memoryPerUser: 100_000 }, options);
    for (const text of 'abc') small.write(text);
    await expect.poll(() => small.store.stats().history.from).toBeGreaterThan(2);
    expect(await small.as('ada').ask(FIRST, 2)).toMatchObject(exceeds('memoryPerUser', 413));
  });
});

describe('a subscription', () => {
  it('ends its stream rather than send what was queued before an erasure', async () => {
    const { as, store } = desk(1);
    const unread = await as('ada').sync([FIRST]);
    await store.erase({ table: 'tickets', key: 1 });
    expect(await unread.next()).toMatchObject({ type: 'error', problem: { status: 503, code: 'Aborted' } });
  });

  it('goes on under fake timers', async () => {
    const { as, store } = desk(1);
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const mirror = await as('ada').sync([FIRST]);
    store.transact((tx) => tx.tickets.delete(1));
    expect([(await mirror.next()).type, (await mirror.next()).delete]).toEqual(['state', { tickets: [[1]] }]);
  });

  it('is not updated within a commit', async () => {
    const { as, store, write } = desk(100);
    const mirror = await as('ada').sync([TICKETS]);
    await mirror.next();
    const { runs } = store.stats().liveQueries;
    for (const text of 'yz') write(text);
    expect(store.stats().liveQueries.runs).toBe(runs);
    expect((await mirror.next()).put.tickets[0].title).toMatch(/^z/);
    expect(store.stats().liveQueries.runs).toBe(runs + 1);
  });

  it('keeps updating for other users while one who shares it waits for a costly subscription', async () => {
    useSteppingClock(() => 0.1);
    const { store, write } = desk(3000);
    const access = { tickets: { read: true } };
    const shared = servedDesk({ access, limits: { msPerQuery: Infinity } }, store);
    const [slow, fast] = [await shared.as('ada').sync([FIRST, TICKETS]), await shared.as('bob').sync([FIRST])];
    await Promise.all([slow.next(), fast.next()]);
    write('y');
    const behind = slow.next();
    const turns = turnsUntil(behind);
    const { runs } = store.stats().liveQueries;
    while (store.stats().liveQueries.runs === runs) await turn();
    for (const title of ['one', 'two']) {
      store.transact((tx) => tx.tickets.update(1, { title }));
      expect(await turnsUntil(fast.next())).toBeLessThan(30);
    }
    expect([(await turns) > 300, (await behind).position.offset]).toEqual([true, 3]);
    expect(slow.rows['tickets']!.get('[1]')).toMatchObject({ title: 't1' });
    expect((await slow.next()).put).toEqual({ tickets: [ticket(1, 'a', 'two')] });
  });

  it('is read again after more writes than the server may keep for it', async () => {
    const { as, store, write } = desk(2000, { memoryPerUser: 3 * 2 ** 20 }, { keep: { batches: 1 } });
    const mirror = await as('ada').sync([{ ...TICKETS, where: { id: { lt: 12 } } }]);
    await mirror.next();
    for (const text of 'abcdefghijklmnopqrst') write(text);
    expect(store.holders().map(({ offset }) => offset > 10)).toEqual([true]);
    while ((await mirror.next()).position.offset < store.head);
    expect([...mirror.rows['tickets']!.values()].slice(2)).toEqual([seen(10, 'a', 't0'), seen(11, 'a', 't1919')]);
  });
});
