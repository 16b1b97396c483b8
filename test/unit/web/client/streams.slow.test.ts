import { describe, expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import type { SyncUpdate } from '../../../../src/web/protocol/sync.js';
import { deskCommands, deskTables, query, servedDesk, ticket, watch } from '../../../support/servers/synced-desk.js';

const byId = (id: string) => query('tickets', { where: { id } });
const total = query('tickets', { measures: { votes: { sum: 'votes' } } });
const SECRET = 'the same in each process that serves this store';
type Desk = ReturnType<typeof servedDesk>['store'];
const loaded = (seen: { last(): { isLoading: boolean } }) => expect.poll(() => seen.last().isLoading).toBe(false);

function gate() {
  let open!: () => void;
  return { opened: new Promise<void>((resolve) => (open = resolve)), open };
}

/** A handler for a store, as another process has it. */
function processOn(store: Desk, secret = SECRET) {
  const access = { tickets: { read: () => ({ team: { ne: 'private' } }) }, comments: { read: () => true } };
  return serve(store, { commands: deskCommands, authenticate: () => ({ user: { id: 'ada' } }), access, secret });
}

/** A client that follows `t1`. Its requests go to `network.target`, and `network.messages` has each stream's. */
async function routed(options = {}) {
  const desk = servedDesk({ secret: SECRET, ...options });
  const network = {
    target: desk.handler,
    before: async () => {},
    after: async () => {},
    messages: [] as SyncUpdate[][],
  };
  const fetch = async (url: string, init: RequestInit) => {
    await network.before();
    const response = await network.target(new Request(url, init));
    if (!url.endsWith('sync') || response.status !== 200) return response;
    const messages: SyncUpdate[] = [];
    network.messages.push(messages);
    await network.after();
    const record = new TransformStream({
      transform(chunk, controller) {
        for (const line of new TextDecoder().decode(chunk).trim().split('\n')) messages.push(JSON.parse(line));
        controller.enqueue(chunk);
      },
    });
    return new Response(response.body!.pipeThrough(record));
  };
  const client = desk.clientOf('ada', { fetch, lingerMs: 0 });
  const first = watch(client.live(byId('t1')));
  await loaded(first);
  const vote = (votes: number, id = 't1') => desk.store.transact((tx) => tx.tickets.update(id, { votes }));
  const votes = () => first.all.slice(1).map(({ value }) => value[0]!.votes);
  return { ...desk, network, client, vote, votes };
}

describe('in the process that holds the stream', () => {
  it('adding or dropping a query transfers only the rows of that query', async () => {
    const { client, network, vote } = await routed();
    const sum = watch(client.live(total));
    await loaded(sum);
    const subscription = client.live(byId('t2')).subscribe();
    await expect.poll(() => client.peek(byId('t2')).isLoading).toBe(false);
    subscription.unsubscribe();
    await expect.poll(() => client.peek(byId('t2')).value).toEqual([]);
    const [stream, ...answers] = network.messages;
    expect(answers.flat().map(({ type }) => type)).toEqual(['changed', 'changed', 'changed']);
    expect(stream!.slice(1).map(({ put, delete: deleted, results }) => ({ put, deleted, results }))).toEqual([
      { results: { 0: { votes: 0 } } },
      { put: { tickets: [ticket(2)] } },
      { deleted: { tickets: [['t2']] } },
    ]);
    vote(4);
    await expect.poll(() => sum.all.slice(1).map(({ value }) => value)).toEqual([{ votes: 0 }, { votes: 4 }]);
  });

  it('updates keep arriving while a subscription change is in flight, and later changes are batched', async () => {
    const { client, network, vote, votes } = await routed();
    const { opened, open } = gate();
    network.before = () => opened;
    for (const n of [1, 2, 3]) {
      client.live(byId(`t${n + 1}`)).subscribe();
      vote(n);
      await expect.poll(() => votes().at(-1)).toBe(n);
    }
    open();
    await expect.poll(() => client.peek(byId('t4')).isLoading).toBe(false);
    expect(network.messages).toHaveLength(3);
  });

  it('keeps showing a query that gets a subscriber while it is being dropped', async () => {
    const { client, network } = await routed();
    const subscription = client.live(byId('t2')).subscribe();
    await expect.poll(() => client.peek(byId('t2')).isLoading).toBe(false);
    let seen: ReturnType<typeof watch<readonly unknown[]>> | undefined;
    network.before = () => Promise.resolve(void (seen ??= watch(client.live(byId('t2')))));
    subscription.unsubscribe();
    await expect.poll(() => network.messages[0]!.length).toBe(4);
    await loaded(seen!);
    expect(new Set(seen!.all.map(({ value }) => value.length))).toEqual(new Set([1]));
  });

  it('fails a query without showing a loaded result first, and can ask for it again', async () => {
    const { client, store } = await routed({ limits: { rowsPerQuery: 3 } });
    const all = query('tickets');
    const seen = watch(client.live(all));
    await loaded(seen);
    store.transact((tx) => tx.tickets.insert(ticket(4)));
    await expect.poll(() => seen.error).toMatchObject({ problem: { limit: { name: 'rowsPerQuery' } } });
    expect([seen.last().value.length, client.peek(all).isLoading]).toEqual([3, true]);
    store.transact((tx) => tx.tickets.delete('t4'));
    await loaded(watch(client.live(all)));
  });

  it("does not change another user's stream", async () => {
    const { handler, network, vote, votes } = await routed();
    const body = JSON.stringify({
      subscriptions: [],
      replaces: { stream: network.messages[0]![0]!.start!.stream, revision: 9 },
    });
    const headers = { 'content-type': 'application/json', 'x-user': 'eve' };
    const response = await handler(new Request('http://desk.test/sync', { method: 'POST', headers, body }));
    const { value } = await response.body!.getReader().read();
    expect(JSON.parse(new TextDecoder().decode(value)).type).toBe('state');
    vote(1);
    await expect.poll(votes).toEqual([0, 1]);
  });
});

describe('where another process answers', () => {
  it.each([SECRET, 'another secret, so that the process cannot resume'])('no row regresses: %s', async (secret) => {
    const { client, store, network, vote, votes } = await routed();
    const second = client.live(byId('t2')).subscribe();
    await expect.poll(() => client.peek(byId('t2')).isLoading).toBe(false);
    const { opened, open } = gate();
    network.target = processOn(store, secret);
    network.after = () => opened;
    second.unsubscribe();
    await expect.poll(() => network.messages.length).toBe(3);
    // The old stream gets further than the first update of the new one, with a row that only it has.
    vote(1);
    await expect.poll(votes).toEqual([0, 1]);
    vote(7, 't2');
    await expect.poll(() => client.peek(byId('t2')).value[0]?.votes).toBe(7);
    open();
    await expect.poll(() => client.peek(byId('t2')).value).toEqual([]);
    vote(2);
    await expect.poll(votes).toEqual([0, 1, 2]);
    expect(client.status.connection).toBe('online');
  });

  it('the client removes rows that only the old stream has sent', async () => {
    const { client, store, network, vote, votes } = await routed();
    const { opened, open } = gate();
    const dropped = client.live(query('tickets', { where: { votes: 5 } })).subscribe();
    await expect.poll(() => network.messages[0]!.length).toBe(2);
    network.target = processOn(store);
    let isWaiting = false;
    network.before = () => ((isWaiting = true), opened);
    dropped.unsubscribe();
    await expect.poll(() => isWaiting).toBe(true);
    vote(5, 't3');
    await expect.poll(() => client.peek(byId('t3')).value.length).toBe(1);
    open();
    await expect.poll(() => client.peek(byId('t3')).value).toEqual([]);
    expect(votes()).toEqual([0]);
  });
});

async function copyOf(store: Desk) {
  const copy = createStore({ tables: { ...deskTables, ...sessionTables() } });
  await copy.restore(await store.snapshot().toBytes(), { lineage: store.lineage });
  return copy;
}

it('keeps a confirmed write while a process lags, and says why it is offline', async () => {
  const { client, store, handler, network, votes } = await routed();
  const behind = processOn(await copyOf(store));
  await client.run('vote', 't1');
  network.target = behind;
  client.reconnect();
  await expect(client.query(byId('t1'))).rejects.toMatchObject({ problem: { code: 'OffsetInFuture' } });
  await expect.poll(() => client.status).toMatchObject({ connection: 'offline', problem: { code: 'OffsetInFuture' } });
  network.target = handler;
  client.reconnect();
  await expect.poll(() => client.status.connection).toBe('online');
  expect(votes()).toEqual([0, 1]);
});

it("accepts an older state once a command's answer shows that the log has lost its tail", async () => {
  const { client, store, network, vote, votes } = await routed();
  const rewound = processOn(await copyOf(store));
  for (const n of [5, 6]) vote(n);
  await expect.poll(() => votes().at(-1)).toBe(6);
  network.target = rewound;
  expect(await client.run('vote', 't1')).toBe(1);
  await expect.poll(() => votes().at(-1)).toBe(1);
  expect(await client.query(byId('t1'))).toMatchObject([{ votes: 1 }]);
});

it('renews a token without asking for a login', async () => {
  let requests = 0;
  const authenticate = () => ({ user: { id: 'ada' }, expires: Date.now() + (++requests < 4 ? 100 : 1e6) });
  const client = servedDesk({ authenticate }).clientOf();
  const seen = new Set();
  client.statusChanges().subscribe(({ connection, needs }) => seen.add(needs ?? connection));
  await expect.poll(() => requests).toBe(4);
  expect([...seen]).toEqual(['connecting', 'online']);
});
