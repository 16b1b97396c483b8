import { createHmac } from 'node:crypto';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { signerOf } from '../../../../../src/web/protocol/signature.js';
import { HEARTBEAT_MS } from '../../../../../src/web/protocol/sync.js';
import { UpdateWriter } from '../../../../../src/web/server/sync/update-writer.js';
import { deskAccess, deskStore, seen, servedDesk, ticket } from '../../../../support/servers/served-desk.js';
import { watchJobs } from '../../../../support/servers/scheduling.js';

const TICKETS = { from: 'tickets' };
const COUNT = { from: 'tickets', measures: { n: 'count' } };
const turn = () => new Promise((resolve) => setImmediate(resolve));

/** A desk, and a stream of `ada` whose first update has been read. */
async function synced(subscriptions: readonly object[] = [TICKETS], options: object = {}, store = deskStore()) {
  const desk = servedDesk(options, store);
  const mirror = await desk.as('ada').sync(subscriptions);
  return { ...desk, mirror, first: await mirror.next() };
}

describe('the sync stream', () => {
  it('begins with each visible row once, and with counts as results', async () => {
    const { store, first } = await synced([TICKETS, { ...TICKETS, select: ['id'], with: { project: true } }, COUNT]);
    expect(first).toEqual({
      type: 'state',
      position: { lineage: store.lineage, offset: 1 },
      token: expect.any(String),
      start: {
        stream: expect.any(String),
        owner: expect.any(String),
        served: ['rows', 'rows', 'result'],
        hidden: { projects: ['budget'], tickets: ['cost'] },
      },
      put: { tickets: [seen(1), seen(2)], projects: [{ id: 'a' }] },
      results: { 2: { n: 2 } },
    });
  });

  it('sends a batch as one update, and nothing for hidden rows and fields', async () => {
    const { store, mirror } = await synced([TICKETS, COUNT]);
    store.transact((tx) => [tx.tickets.update(1, { cost: 8 }), tx.tickets.update(3, { title: 'x' })]);
    await turn();
    store.transact((tx) => [tx.tickets.delete(2), tx.tickets.insert(ticket(4)), tx.tickets.insert(ticket(5))]);
    const { position, put, delete: deleted, results } = await mirror.next();
    expect([position.offset, put, deleted]).toEqual([3, { tickets: [seen(4), seen(5)] }, { tickets: [[2]] }]);
    expect(results).toEqual({ 1: { n: 3 } });
  });

  it('lets rows leave and enter when rights change', async () => {
    const { store, mirror } = await synced();
    store.transact((tx) => [tx.members.delete(['a', 'ada']), tx.members.insert({ project: 'b', user: 'ada' })]);
    expect(await mirror.next()).toMatchObject({ put: { tickets: [seen(3, 'b')] }, delete: { tickets: [[1], [2]] } });
  });

  it('syncs two matching related rows for $has, and sends a $hasNo query as a computed result', async () => {
    const store = deskStore();
    store.transact((tx) => [1, 2, 3, 4].map((id) => tx.notes.insert({ id, ticket: 1, author: 'bob', shared: id > 1 })));
    const queries = ['$has', '$hasNo'].map((has) => ({ ...TICKETS, where: { [has]: { notes: true } } }));
    const { mirror, first } = await synced(queries, {}, store);
    expect([first.put.notes.map((row: { id: number }) => row.id), first.results]).toEqual([[2, 3], { 1: [seen(2)] }]);
    store.transact((tx) => tx.notes.delete(2));
    expect(await mirror.next()).toMatchObject({ put: { notes: [{ id: 4 }] }, delete: { notes: [[2]] } });
  });

  it('reports which commands a state includes, also if no row has changed', async () => {
    const ada = servedDesk().as('ada');
    const mirror = await ada.sync([TICKETS], undefined, { clients: ['c'] });
    expect((await mirror.next()).applied).toEqual({ c: 0 });
    await ada.post('commands', { client: 'c', commands: [{ sequence: 1, name: 'rename', input: 'new' }] });
    expect(await mirror.next()).toMatchObject({ applied: { c: 1 }, put: { tickets: [{ title: 'new' }] } });
    await ada.post('commands', { client: 'c', commands: [{ sequence: 2, name: 'nothing', input: null }] });
    expect(await mirror.next()).toMatchObject({ applied: { c: 2 }, position: { offset: 3 } });
  });

  it('ends a subscription that is invalid or grows too large, and goes on with the others', async () => {
    const one = { ...TICKETS, where: { id: 1 } };
    const { store, as, mirror, first } = await synced([{ from: 'members' }, TICKETS, one], {
      limits: { rowsPerQuery: 2 },
    });
    expect(first).toMatchObject({ type: 'error', subscription: 0, problem: { status: 400, path: 'from' } });
    expect((await mirror.next()).start.served).toEqual(['failed', 'rows', 'rows']);
    store.transact((tx) => tx.tickets.insert(ticket(4)));
    expect(await mirror.next()).toMatchObject({ subscription: 1, problem: { limit: { name: 'rowsPerQuery' } } });
    expect((await mirror.next()).delete).toEqual({ tickets: [[2]] });
    store.transact((tx) => tx.tickets.delete(4));
    const resumed = await as('ada').sync([TICKETS], mirror);
    expect(await resumed.next()).toMatchObject({ type: 'delta', put: { tickets: [seen(2)] } });
  });

  it('applies workPerQuery to each batch of a subscription, not to their total', async () => {
    const { store, mirror } = await synced([TICKETS], { limits: { workPerQuery: 20 } });
    for (let i = 0; i < 30; i++) store.transact((tx) => tx.tickets.update(1, { title: `v${i}` }));
    expect((await mirror.next()).put).toEqual({ tickets: [seen(1, 'a', 'v29')] });
    store.transact((tx) => Array.from({ length: 30 }, (_, i) => tx.tickets.insert(ticket(10 + i))));
    expect((await mirror.next()).problem.limit.name).toBe('workPerQuery');
  });

  it('refuses too many subscriptions, and the request of another user', async () => {
    const ada = servedDesk({ limits: { subscriptionsPerConnection: 1 } }).as('ada');
    expect((await ada.post('sync', { subscriptions: [TICKETS, COUNT] })).status).toBe(413);
    expect((await ada.post('sync', { subscriptions: [], user: 'bob' })).status).toBe(409);
    expect((await ada.post('sync', { subscriptions: [], resume: { token: 1 } })).status).toBe(400);
  });

  it('drops a client that does not read, which then resumes', async () => {
    const { store, as, mirror } = await synced([TICKETS], { limits: { bytesWaitingPerConnection: 500 } });
    for (let i = 0; i < 9; i++) {
      store.transact((tx) => tx.tickets.update(1, { title: `v${i}` }));
      await turn();
    }
    expect(store.stats().subscribers).toEqual([]);
    expect((await mirror.next()).problem.limit.name).toBe('bytesWaitingPerConnection');
    const resumed = await as('ada').sync([TICKETS], mirror);
    expect(await resumed.next()).toMatchObject({ type: 'delta', put: { tickets: [seen(1, 'a', 'v8')] } });
  });

  it.each([
    ['Node', HEARTBEAT_MS],
    ['Bun', 5000],
  ])('sends heartbeats with the newest position, on %s after %i ms', async (runtime, ms) => {
    if (runtime === 'Bun') vi.stubGlobal('Bun', {});
    onTestFinished(() => void vi.unstubAllGlobals());
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { store, as, mirror } = await synced();
    const whenIdle = watchJobs();
    store.transact((tx) => tx.tickets.delete(3));
    await whenIdle();
    vi.advanceTimersByTime(ms);
    expect(await mirror.next()).toMatchObject({ type: 'heartbeat', position: { offset: 2 } });
    expect((await (await as('ada').sync([TICKETS], mirror)).next()).type).toBe('delta');
  });

  it('ends when the store closes', async () => {
    const { store, as, mirror } = await synced();
    store.close();
    expect([(await mirror.next()).problem.code, await mirror.next()]).toEqual(['StoreClosed', undefined]);
    expect((await as('ada').post('sync', { subscriptions: [] })).status).toBe(503);
  });

  it('evaluates and encodes once for users with the same rights', async () => {
    const { store, as } = servedDesk({ access: { tickets: { read: true } } });
    const mirrors = await Promise.all(Array.from({ length: 50 }, (_, i) => as(`u${i}`).sync([TICKETS])));
    const delta = vi.spyOn(UpdateWriter.prototype, 'writeDelta');
    onTestFinished(() => delta.mockRestore());
    const runs = store.stats().liveQueries.runs;
    store.transact((tx) => tx.tickets.delete(1));
    for (const mirror of mirrors)
      expect([await mirror.next(), await mirror.next()][1].delete).toEqual({ tickets: [[1]] });
    expect([store.stats().liveQueries.runs - runs, delta.mock.calls.length]).toEqual([1, 1]);
  });

  it('visits only the users whom a write concerns', async () => {
    const { store, as, mirror } = await synced();
    await Promise.all(Array.from({ length: 50 }, (_, i) => as(`u${i}`).sync([TICKETS])));
    const runs = store.stats().liveQueries.runs;
    store.transact((tx) => tx.tickets.update(1, { title: 'x' }));
    await mirror.next();
    expect(store.stats().liveQueries.runs - runs).toBe(1);
  });
});

describe('resuming', () => {
  it('sends the difference of two states and of two sets of subscriptions, from any process', async () => {
    const { store, mirror } = await synced([TICKETS]);
    store.transact((tx) => [tx.tickets.update(2, { project: 'b', title: 'moved' }), tx.tickets.insert(ticket(4))]);
    store.transact((tx) => tx.tickets.delete(4));
    const resumed = await servedDesk({}, store)
      .as('ada')
      .sync([{ from: 'projects' }, TICKETS], mirror);
    const { type, put, delete: deleted } = await resumed.next();
    expect([type, put, deleted]).toEqual(['delta', { projects: [{ id: 'a' }] }, { tickets: [[2]] }]);
  });

  it.each([
    ['without related rows', TICKETS],
    ['with related rows', { ...TICKETS, with: { project: true } }],
  ])('sends only the rows that differ, and writes the JSON of no others: %s', async (_, query) => {
    const store = deskStore();
    store.transact((tx) => [4, 5, 6].map((id) => tx.tickets.insert(ticket(id))));
    const { mirror } = await synced([query], {}, store);
    await mirror.close();
    store.transact((tx) => [
      tx.tickets.update(1, { title: 'new' }),
      tx.tickets.delete(2),
      tx.tickets.insert(ticket(7)),
    ]);
    store.transact((tx) => tx.tickets.update(4, { cost: 99 }));
    const written = vi.spyOn(JSON, 'stringify');
    onTestFinished(() => written.mockRestore());
    const { type, put, delete: deleted } = await (await servedDesk({}, store).as('ada').sync([query], mirror)).next();
    expect([type, put, deleted]).toEqual([
      'delta',
      { tickets: [{ ...seen(1), title: 'new' }, seen(7)] },
      { tickets: [[2]] },
    ]);
    const rows = written.mock.calls.map(([value]) => value).filter((value) => value?.title !== undefined);
    expect(new Set(rows.map(({ id }) => id))).toEqual(new Set([1, 7]));
  });

  type Synced = Awaited<ReturnType<typeof synced>>;
  const otherRules = { access: { ...deskAccess, tickets: { read: { project: 'a' }, hide: ['cost'] } } };
  const changed = (change: (resume: { token: string }) => object) => (desk: Synced) => {
    Object.assign(desk.mirror.resume, change(desk.mirror.resume));
    return desk.as('ada');
  };

  it.each<[string, (desk: Synced) => unknown]>([
    ['another secret', ({ store }) => servedDesk({ secret: undefined }, store).as('ada')],
    ['other rules', ({ store }) => servedDesk(otherRules, store).as('ada')],
    ['another lineage', () => servedDesk().as('ada')],
    ['a changed offset', changed(({ token }) => ({ token: token.replace(/^1/, '0') }))],
    ['other old subscriptions', changed(() => ({ subscriptions: [{ from: 'notes' }] }))],
    [
      'a position that is gone',
      ({ store, as }) => {
        for (const title of ['x', 'y']) store.transact((tx) => tx.tickets.update(3, { title }));
        store.compact(3);
        return as('ada');
      },
    ],
    ['a later erasure', ({ store, as }) => store.erase({ table: 'tickets', key: 3 }).then(() => as('ada'))],
  ])('gives a fresh state after %s', async (_, prepare) => {
    const desk = await synced();
    await desk.mirror.close();
    const caller = (await prepare(desk)) as ReturnType<Synced['as']>;
    const first = await (await caller.sync([TICKETS], desk.mirror)).next();
    expect([first.type, first.put]).toEqual(['state', { tickets: [seen(1), seen(2)] }]);
  });

  it("sends a full state if the rows at the client's position have changed, as after a migration", async () => {
    const { mirror } = await synced([TICKETS], {}, deskStore({ lineage: 'same' }));
    const typeFrom = async (title: string) => {
      const ada = servedDesk({}, deskStore({ lineage: 'same' }, title)).as('ada');
      return (await (await ada.sync([TICKETS], mirror)).next()).type;
    };
    expect([await typeFrom('t1'), await typeFrom('migrated')]).toEqual(['delta', 'state']);
  });

  it('waits for a process that is behind the token', async () => {
    const [ahead, behind] = [deskStore({ lineage: 'same' }), deskStore({ lineage: 'same' })];
    ahead.transact((tx) => tx.tickets.delete(1));
    const { mirror } = await synced([TICKETS], {}, ahead);
    const waitFor = vi.spyOn(behind, 'waitFor');
    const resumed = servedDesk({}, behind).as('ada').sync([TICKETS], mirror);
    while (waitFor.mock.calls.length === 0) await turn();
    behind.transact((tx) => tx.tickets.delete(1));
    expect(await (await resumed).next()).toMatchObject({ type: 'delta', position: { offset: 2 } });
  });

  it('gives a fresh state to another user with the same rights', async () => {
    const { as, mirror } = await synced([TICKETS], { access: { tickets: { read: true } } });
    expect((await (await as('bob').sync([TICKETS], mirror)).next()).type).toBe('state');
  });

  it('deletes an erased row from a connected client, which can resume afterwards', async () => {
    const { store, as, mirror } = await synced();
    await store.erase({ table: 'tickets', key: 2 });
    expect((await mirror.next()).delete).toEqual({ tickets: [[2]] });
    expect((await (await as('ada').sync([TICKETS], mirror)).next()).type).toBe('delta');
  });

  it.each([32, 64, 65])('signs as HMAC-SHA-256 does, with a secret of %i bytes', (length) => {
    const secret = new Uint8Array(length).fill(7);
    expect(signerOf(secret)('téxt')).toBe(createHmac('sha256', secret).update('téxt').digest('base64url'));
  });
});
