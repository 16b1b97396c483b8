import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { table } from '../../../../src/entries/index.js';
import { deskTables, query, servedDesk, ticket, watch, type Link } from '../../../support/servers/synced-desk.js';

const red = query('tickets', { where: { team: 'red' }, select: ['id', 'votes'] });
const allComments = query('comments');

async function synced(user = 'ada', link?: Link, more = {}) {
  const desk = servedDesk();
  const client = desk.clientOf(user, more, link);
  const seen = watch(client.live(red));
  await expect.poll(() => seen.last().isLoading).toBe(false);
  const votes = () => seen.all.slice(1).map(({ value }) => value[0]!.votes);
  return { ...desk, client, seen, votes };
}

it('a live query emits immediately, and distinguishes loading from an empty result', async () => {
  const seen = watch(servedDesk().clientOf().live(allComments));
  expect(seen.all).toEqual([{ value: [], isLoading: true }]);
  await expect.poll(() => seen.all.slice(1)).toEqual([{ value: [], isLoading: false }]);
});

it('shows whole batches, keeps the identity of other rows, and lets rows exchange a unique key', async () => {
  const { store, client, seen } = await synced();
  const ranks = watch(client.live(query('tickets', { orderBy: { rank: 'asc' }, select: ['id'] })));
  await expect.poll(() => ranks.last().isLoading).toBe(false);
  const before = seen.last().value;
  store.transact((tx) => {
    tx.tickets.update('t1', { rank: 9 });
    tx.tickets.update('t3', { rank: 1 });
    tx.tickets.update('t1', { rank: 3, votes: 5 });
  });
  await expect.poll(() => ranks.last().value.map(({ id }) => id)).toEqual(['t3', 't2', 't1']);
  expect([seen.all.length, seen.last().value[0]!.votes]).toEqual([3, 5]);
  expect(seen.last().value[1]).toBe(before[1]);
});

it('gets counts as results, without their rows', async () => {
  const client = servedDesk().clientOf();
  const counts = watch(client.live(query('tickets', { measures: { n: 'count' } })));
  await expect.poll(() => counts.last()).toEqual({ value: { n: 3 }, isLoading: false });
  expect(client.peek(red)).toEqual({ value: [], isLoading: true });
});

it('applies a command optimistically, with no flicker or duplicate when it is confirmed', async () => {
  const { client, votes } = await synced();
  const results = [client.run('vote', 't1'), client.run('vote', 't1')];
  expect([votes(), client.status.waiting.map(({ input }) => input)]).toEqual([
    [0, 1, 2],
    ['t1', 't1'],
  ]);
  expect(await Promise.all(results)).toEqual([1, 2]);
  expect([votes(), client.status.waiting]).toEqual([[0, 1, 2], []]);
});

it('runs a command once if its answer is lost, and does not show it twice meanwhile', async () => {
  let losses = 2;
  const { client, store, votes } = await synced('ada', async (path, send) => {
    const response = await send();
    if (path === 'commands' && losses-- > 0) throw new Error('cut');
    return response;
  });
  expect(await client.run('vote', 't1')).toBe(1);
  expect([votes(), store.now().tickets.get('t1')!.votes]).toEqual([[0, 1], 1]);
});

it('reruns a pending command on each change from the server, and rolls it back when it is refused', async () => {
  const { promise: held, release } = gate();
  const { client, store, votes } = await synced('ada', (path, send) =>
    path === 'commands' ? held.then(send) : send(),
  );
  const refused = expect(client.run('vote', 't1')).rejects.toMatchObject({
    code: 'TooManyVotes',
    data: { votes: 101 },
  });
  store.transact((tx) => tx.tickets.update('t1', { votes: 10 }));
  await expect.poll(votes).toEqual([0, 1, 11]);
  store.transact((tx) => tx.tickets.update('t1', { votes: 100 }));
  release();
  await refused;
  await expect.poll(() => votes().at(-1)).toBe(100);
});

function gate() {
  let release!: () => void;
  return { promise: new Promise<void>((resolve) => (release = resolve)), release };
}

it('makes the same ids as the server', async () => {
  const { client } = await synced();
  const seen = watch(client.live(allComments));
  await expect.poll(() => seen.last().isLoading).toBe(false);
  const running = client.run('comment', 't1');
  const shown = seen.last();
  expect(await running).toBe(shown.value[0]!.id);
  expect(seen.last()).toBe(shown);
});

it('skips the optimistic run if a command needs nextId, a hidden field or a range that is not synced', async () => {
  const { client, votes } = await synced('guest');
  const numbered = client.run('numbered', 't1');
  expect(client.peek(allComments).value).toEqual([]);
  expect(await numbered).toBe('1');
  const waiting = [client.run('byNote', 't1'), client.run('byTeamSize', { id: 't1', team: 'blue' })];
  expect(votes()).toEqual([0]);
  await Promise.all(waiting);
  expect(votes().at(-1)).toBe(1);
  const local = client.run('byTeamSize', { id: 't1', team: 'red' });
  expect(votes().at(-1)).toBe(2);
  await local;
  expect(client.peek(query('tickets')).value[0]).not.toHaveProperty('note');
});

it('goes on offline, and catches up', async () => {
  const { client, store, seen } = await synced();
  client.disconnect();
  const voting = client.run('vote', 't1');
  store.transact((tx) => [tx.tickets.update('t2', { team: 'private' }), tx.tickets.insert(ticket(4))]);
  expect(client.status).toMatchObject({ connection: 'offline', waiting: [{ name: 'vote' }] });
  client.reconnect();
  await voting;
  expect(seen.last().value).toEqual([
    { id: 't1', votes: 1 },
    { id: 't4', votes: 0 },
  ]);
  expect(client.status.connection).toBe('online');
});

it('holds no erased value after a reconnect', async () => {
  const { client, store } = await synced();
  client.disconnect();
  await store.erase({ table: 'tickets', key: 't1' }, { fields: { note: 'gone' } });
  store.transact((tx) => tx.tickets.delete('t2'));
  client.reconnect();
  await expect.poll(() => client.peek(query('tickets', { select: ['note'] })).value).toEqual([{ note: 'gone' }]);
});

it('drops the rows of a query some time after its last subscriber', async () => {
  const client = servedDesk().clientOf('ada', { lingerMs: 0 });
  const subscription = client.live(red).subscribe();
  await expect.poll(() => client.peek(red).value.length).toBe(2);
  subscription.unsubscribe();
  await expect.poll(() => client.peek(red)).toEqual({ value: [], isLoading: true });
});

it('fails a query that the server refuses, and keeps the others', async () => {
  const { client, votes } = await synced('guest');
  const seen = watch(client.live(query('tickets', { where: { note: 'secret' } })));
  await expect.poll(() => seen.error?.name).toBe('ServerError');
  expect(await client.run('vote', 't1')).toBe(1);
  expect(votes()).toEqual([0, 1]);
});

it('the client keeps its queued commands while its status asks for a login or a page reload', async () => {
  let user = 'nobody';
  const { clientOf } = servedDesk();
  const client = clientOf('ada', { headers: () => ({ 'x-user': user }) });
  const voting = client.run('vote', 't1');
  await expect.poll(() => client.status.needs).toBe('login');
  user = 'ada';
  client.reconnect();
  expect([await voting, client.status.needs]).toEqual([1, undefined]);
  const old = servedDesk({ commands: {} }).clientOf();
  const kept = expect(old.run('vote', 't1')).rejects.toMatchObject({ code: 'StoreClosed' });
  await expect.poll(() => old.status).toMatchObject({ needs: 'reload', waiting: [{ name: 'vote' }] });
  await Promise.all([old.close(), kept]);
});

it('refuses a command that is too large for the server, and sends those around it', async () => {
  const client = servedDesk({ limits: { bodyBytes: 2000 } }).clientOf();
  const outcomes = await Promise.allSettled(['t1', 'x'.repeat(5000), 't1'].map((id) => client.run('vote', id)));
  expect(outcomes).toMatchObject([{ value: 1 }, { status: 'rejected' }, { value: 2 }]);
});

it('tells all subscribers the same order if one of them runs a command', async () => {
  const { client } = await synced();
  const running: Promise<unknown>[] = [];
  client.live(red).subscribe(({ value }) => value[0]!.votes === 1 && running.push(client.run('vote', 't1')));
  const later = watch(client.live(red));
  await client.run('vote', 't1');
  await Promise.all(running);
  expect(later.all.map(({ value }) => value[0]!.votes)).toEqual([0, 1, 2]);
});

it('asks the server for a past state', async () => {
  const { client } = await synced();
  await client.run('vote', 't1');
  expect((await client.query(red, { at: 1 }))[0]).toEqual({ id: 't1', votes: 0 });
  expect((await client.query(red))[0]).toEqual({ id: 't1', votes: 1 });
});

it('refuses wrong options, inputs and queries at once', async () => {
  const options = { url: '/', tables: deskTables, user: { id: 'ada' } };
  for (const wrong of [{ user: undefined }, { lingerMs: NaN }, { storge: 'a' }])
    expect(() => connect({ ...options, ...wrong } as never)).toThrow(
      expect.objectContaining({ path: Object.keys(wrong)[0] }),
    );
  const client = servedDesk().clientOf();
  await expect(client.run('vote', 1 as never)).rejects.toMatchObject({ code: 'RowInvalid' });
  await expect(client.run('__proto__' as never, 1 as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
  expect(() => client.live((() => 1) as never)).toThrow(/memoir\/query/);
  expect(client.status.waiting).toEqual([]);
});

const byRank = (rank: number) => query('tickets', { where: { rank } });

it('past the limit on subscriptions, ends the unused ones and then fails only the newest', async () => {
  const client = servedDesk({ limits: { subscriptionsPerConnection: 2 } }).clientOf('ada', { lingerMs: 1e9 });
  client.live(red).subscribe().unsubscribe();
  const [third, second, first] = [3, 2, 1].map((rank) => watch(client.live(byRank(rank))));
  expect(await client.run('vote', 't2')).toBe(1);
  expect([third!.last().value.length, second!.last().value[0]!.votes]).toEqual([1, 1]);
  expect(first!.error).toMatchObject({ problem: { limit: { name: 'subscriptionsPerConnection' } } });
});

it('fails only the query that exceeds bodyBytes, and reconnects with one above half that limit', async () => {
  const client = servedDesk({ limits: { bodyBytes: 2000 } }).clientOf();
  const [fitting, large] = [1200, 3000].map((length) =>
    watch(client.live(query('tickets', { where: { team: { ne: 'x'.repeat(length) } } }))),
  );
  await client.run('vote', 't1');
  client.reconnect();
  await client.run('vote', 't1');
  expect([fitting!.error, fitting!.last().value[0]!.votes]).toEqual([undefined, 2]);
  expect(large!.error).toMatchObject({ problem: { limit: { name: 'bodyBytes' } } });
});

it('keeps its commands and queries while a proxy answers with 400', async () => {
  let refusals = 4;
  const link: Link = (_, send) =>
    refusals-- > 0 ? Promise.resolve(new Response('Cookie Too Large', { status: 400 })) : send();
  const client = servedDesk().clientOf('ada', {}, link);
  const seen = watch(client.live(red));
  expect([await client.run('vote', 't1'), seen.error]).toEqual([1, undefined]);
});

it('asks for a reload, and waits ever longer, if the rows do not fit its tables', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const Old = t.strict({ id: t.string, team: t.string });
  const tables = { tickets: table(Old, { primaryKey: 'id', indexes: { byTeam: { on: ['team'], unique: true } } }) };
  const errors: unknown[] = [];
  const client = servedDesk().clientOf('ada', { tables, onError: (error: unknown) => errors.push(error) });
  client.live(query('tickets')).subscribe();
  for (let ms = 0; ms < 3000 || errors.length === 0; ms += 20) await vi.advanceTimersByTimeAsync(20);
  expect(client.status.needs).toBe('reload');
  expect(errors.length).toBeLessThan(8);
});

/** A synced client with two servers of different lineages. `serving` says which one gets each path. */
async function betweenLineages() {
  const [old, restored] = [servedDesk(), servedDesk()];
  const serving: Record<string, (request: Request) => Promise<Response>> = { sync: old.handler, commands: old.handler };
  const fetch = (url: string, init: RequestInit) => serving[url.split('/').at(-1)!]!(new Request(url, init));
  const client = old.clientOf('ada', { fetch });
  const seen = watch(client.live(red));
  await expect.poll(() => seen.last().isLoading).toBe(false);
  return { client, restored, serving, votes: () => seen.all.slice(1).map(({ value }) => value[0]!.votes) };
}

it('keeps showing a command that a restored server has accepted until the state of that server arrives', async () => {
  const { client, restored, serving, votes } = await betweenLineages();
  serving['commands'] = restored.handler;
  const voting = client.run('vote', 't1');
  await expect.poll(() => client.status.waiting).toEqual([]);
  serving['sync'] = restored.handler;
  client.reconnect();
  await voting;
  expect(votes()).toEqual([0, 1]);
});

it('resolves an accepted command that a server restore has lost, and removes its optimistic changes', async () => {
  const { client, restored, serving, votes } = await betweenLineages();
  serving['sync'] = () => Promise.reject(new Error('down'));
  client.reconnect();
  const voting = client.run('vote', 't1');
  await expect.poll(() => client.status.waiting).toEqual([]);
  serving['sync'] = restored.handler;
  client.reconnect();
  expect([await voting, votes()]).toEqual([1, [0, 1, 0]]);
});

it('prompts on beforeunload while there are pending commands that are not persisted', async () => {
  const window = new EventTarget();
  vi.stubGlobal('addEventListener', window.addEventListener.bind(window));
  vi.stubGlobal('removeEventListener', window.removeEventListener.bind(window));
  onTestFinished(() => void vi.unstubAllGlobals());
  const asks = (): boolean => !window.dispatchEvent(new Event('beforeunload', { cancelable: true }));
  const { client } = await synced();
  const running = client.run('vote', 't1');
  expect(asks()).toBe(true);
  await running;
  expect(asks()).toBe(false);
  client.run('vote', 't1').catch(() => {});
  await client.close();
  expect(asks()).toBe(false);
});
