import { describe, expect, it } from 'vitest';

import type { View } from '../../../../src/entries/index.js';
import type { Query } from '../../../../src/entries/query.js';
import { query, servedDesk, watch, type deskTables } from '../../../support/servers/synced-desk.js';

type DeskQuery = Query<unknown, View<typeof deskTables>>;

const all = query('tickets');
const red = query('tickets', { where: { team: 'red' } });
const redCount = query('tickets', { where: { team: 'red' }, measures: { n: 'count' } });
const firstTwo = query('tickets', { orderBy: { rank: 'asc' }, limit: 2 });
const comments = query('comments');
const withCounts = query('tickets', {
  where: { team: 'red' },
  select: ['id'],
  with: { comments: { measures: { n: 'count' } } },
});

/** A client that has synced some queries, and has then gone offline. */
async function offline(queries: readonly DeskQuery[], user = 'ada') {
  const { store, clientOf } = servedDesk();
  store.transact((tx) => tx.comments.insert({ id: 'c1', ticketId: 't1' }));
  const client = clientOf(user);
  const seen = queries.map((one) => watch(client.live(one)));
  await expect.poll(() => seen.some((one) => one.last().isLoading), { interval: 1 }).toBe(false);
  client.disconnect();
  const move = (id: string, team: string) => client.run('move', { id, team }).catch(() => {});
  return { store, client, move, seen: seen[0]! };
}

describe('offline, a query that is not synced', () => {
  it.each<[string, DeskQuery, DeskQuery[]]>([
    ['a row of a list', query('tickets', { where: { id: 't2' } }), [firstTwo]],
    ['a key that the synced table lacks', query('tickets', { where: { id: 't9' } }), [all]],
    ['a further condition', query('tickets', { where: { team: 'red', rank: { gt: 1 } } }), [red]],
    ['another order, with an offset', query('tickets', { orderBy: { rank: 'desc' }, offset: 1 }), [all]],
    ['a shorter list', query('tickets', { orderBy: { rank: 'asc' }, limit: 1 }), [firstTwo]],
    ['a count', redCount, [red]],
    ['related rows', query('comments', { with: { ticket: true } }), [comments, firstTwo]],
    ['related counts', withCounts, [red, comments]],
    ['an absence of related rows', query('tickets', { where: { $hasNo: { comments: true } } }), [all, comments]],
  ])('is answered for %s', async (_, asked, synced) => {
    const { store, client } = await offline(synced);
    const expected = { value: store.read(asked), isLoading: false };
    expect([client.peek(asked), watch(client.live(asked)).all]).toEqual([expected, [expected]]);
  });

  it.each<[string, DeskQuery, DeskQuery[]]>([
    ['a row beyond a list', query('tickets', { where: { id: 't3' } }), [firstTwo]],
    ['a wider condition', all, [red]],
    ['a longer list', query('tickets', { orderBy: { rank: 'asc' }, limit: 3 }), [firstTwo]],
    ['a list in another order', query('tickets', { orderBy: { rank: 'desc' }, limit: 1 }), [firstTwo]],
    ['a count beyond a list', redCount, [firstTwo]],
    ['related rows', query('tickets', { with: { comments: true } }), [all]],
    ['related counts', withCounts, [all]],
    ['an order by related rows', query('tickets', { orderBy: { 'comments.$count': 'desc' } }), [all]],
    ['an absence of related rows', query('tickets', { where: { $hasNo: { comments: true } } }), [all]],
  ])('is loading for %s', async (_, asked, synced) => {
    const { client } = await offline(synced);
    expect(client.peek(asked).isLoading).toBe(true);
  });

  it.each<[DeskQuery]>([
    [query('tickets', { where: { note: 'secret' } })],
    [query('tickets', { orderBy: { note: 'asc' } })],
    [query('comments', { groupBy: ['ticket.note'] })],
    [query('comments', { where: { 'ticket.note': 'secret' } })],
  ])('is loading only for a user from whom one of its fields is hidden: %j', async (asked) => {
    const isLoadingFor = async (user: string) => (await offline([all, comments], user)).client.peek(asked).isLoading;
    expect([await isLoadingFor('guest'), await isLoadingFor('ada')]).toEqual([true, false]);
  });

  it('follows the commands that are made later', async () => {
    const { client, move } = await offline([firstTwo]);
    const detail = watch(client.live(query('tickets', { where: { id: 't2' }, select: ['team'] })));
    void move('t2', 'blue');
    expect(detail.all).toEqual(['red', 'blue'].map((team) => ({ value: [{ team }], isLoading: false })));
  });
});

describe('while a command waits', () => {
  it('a count of synced rows includes it', async () => {
    const { move, seen } = await offline([redCount, red]);
    void move('t1', 'blue');
    expect(seen.last()).toStrictEqual({ value: { n: 1 }, isLoading: false });
  });

  it('a count of other rows is stale until the server has run it', async () => {
    const { client, move, seen } = await offline([redCount, firstTwo]);
    const moving = move('t1', 'blue');
    expect(seen.last()).toEqual({ value: { n: 2 }, isLoading: false, isStale: true });
    client.reconnect();
    await moving;
    expect(seen.last()).toStrictEqual({ value: { n: 1 }, isLoading: false });
  });

  it('a related count is stale only if the command has changed the counted table', async () => {
    const { client, move, seen } = await offline([withCounts]);
    void move('t2', 'blue');
    expect(seen.last().isStale).toBeUndefined();
    client.run('comment', 't1').catch(() => {});
    expect(seen.last()).toEqual({ value: [{ id: 't1', comments: { n: 1 } }], isLoading: false, isStale: true });
  });

  it('a list with a limit is stale only if the client lacks the next row', async () => {
    const firstRed = query('tickets', { where: { team: 'red' }, select: ['id'], limit: 1 });
    const alone = await offline([firstRed]);
    const helped = await offline([firstRed, red]);
    for (const { move } of [alone, helped]) void move('t1', 'blue');
    expect(alone.seen.last()).toEqual({ value: [], isLoading: false, isStale: true });
    expect(helped.seen.last()).toStrictEqual({ value: [{ id: 't2' }], isLoading: false });
  });
});
