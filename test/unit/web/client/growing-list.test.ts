import * as t from 'io-ts';
import type { Observable } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect, growingList, type GrowingList } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, table } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';

const tables = { posts: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
const commands = {
  remove: commandOn(tables).forUser()(t.number, (tx, id) => void tx.posts.delete(id), { allow: true }),
};
const query = queryOn(tables);
const inThrees = query('posts', { limit: 3 });

/** A server with the posts from 1 to `count`. While `hold` is in effect, the client's commands do not reach it. */
function servedPosts(count: number, limits = {}) {
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  for (let id = 1; id <= count; id++) store.transact((tx) => tx.posts.insert({ id }));
  const user = { id: 'ada' };
  const access = { posts: { read: true } };
  const handler = serve(store, { commands, access, limits, authenticate: () => ({ user }) });
  let held = Promise.resolve();
  async function fetch(url: string, init: RequestInit): Promise<Response> {
    if (url.endsWith('/commands')) await held;
    return handler(new Request(url, init));
  }
  function hold(): () => void {
    let release: () => void;
    held = new Promise((resolve) => (release = resolve));
    return release!;
  }
  const client = connect({ url: 'http://posts.test', tables, commands, user, fetch, lingerMs: 0 });
  onTestFinished(() => client.close().then(() => handler.close()));
  return { store, client, hold };
}

type Posts = GrowingList<readonly { readonly id: number }[]>;

function watch(list: Observable<Posts>) {
  const states: Posts[] = [];
  const ends: unknown[] = [];
  const subscription = list.subscribe({
    next: (state) => states.push(state),
    error: (error: unknown) => ends.push(error),
    complete: () => ends.push('complete'),
  });
  onTestFinished(() => subscription.unsubscribe());
  const texts = () => states.map(textOf);
  const shows = (text: string) => expect.poll(() => texts().at(-1)).toBe(text);
  return { states, ends, subscription, texts, shows, loadMore: () => states.at(-1)!.loadMore() };
}

function textOf({ value, isLoading, hasMore, isLoadingMore }: Posts): string {
  return `${value.map(({ id }) => id).join('')}${isLoading ? '?' : ''}${hasMore ? '+' : ''}${isLoadingMore ? '…' : ''}`;
}

describe.each(['client', 'store'] as const)('a list that grows on a %s', (kind) => {
  it('grows at its start if it ends before a cursor', async () => {
    const served = servedPosts(9);
    const { previous } = query('posts', { offset: 7, limit: 3 }).page(served.store.now());
    const list = watch(growingList(served[kind], query('posts', { before: previous, limit: 3 })));
    await list.shows('567+');
    list.loadMore();
    await list.shows('234567+');
  });

  it('adds one page for a burst of calls, and none at the end', async () => {
    const list = watch(growingList(servedPosts(9)[kind], inThrees));
    await list.shows('123+');
    for (let i = 0; i < 5; i++) list.loadMore();
    await list.shows('123456+');
    list.states[0]!.loadMore();
    await list.shows('123456789');
    list.loadMore();
    await Promise.resolve();
    const onClient = ['?', '123+', '123+…', '123456+', '123456+…', '123456789'];
    expect(list.texts()).toEqual(kind === 'client' ? onClient : ['123+', '123456+', '123456789']);
  });

  it('has no gaps or repeats when rows come and go', async () => {
    const served = servedPosts(6);
    const list = watch(growingList(served[kind], inThrees));
    await list.shows('123+');
    list.loadMore();
    served.store.transact((tx) => tx.posts.insert({ id: 0 }));
    await list.shows('012345+');
    served.store.transact((tx) => tx.posts.delete(2));
    await list.shows('013456');
    served.store.transact((tx) => tx.posts.insert({ id: 7 }));
    await list.shows('013456+');
  });

  it('can be read to its end by its subscriber', async () => {
    const lists = growingList(servedPosts(8)[kind], inThrees);
    const lengths = new Set<number>();
    const subscription = lists.subscribe(({ value, loadMore }) => (loadMore(), lengths.add(value.length)));
    onTestFinished(() => subscription.unsubscribe());
    await expect.poll(() => [...lengths].filter(Boolean)).toEqual([3, 6, 8]);
    await watch(lists).shows('123+');
  });

  it('asks for no page once it is unsubscribed', async () => {
    const from = servedPosts(9)[kind];
    const list = watch(growingList(from, inThrees));
    await list.shows('123+');
    const live = vi.spyOn(from, 'live');
    list.loadMore();
    list.subscription.unsubscribe();
    await Promise.resolve();
    expect(live).not.toHaveBeenCalled();
  });
});

describe('deletes that the server has not confirmed', () => {
  it('keep hasMore true, and further rows take their place', async () => {
    const { client, hold } = servedPosts(9);
    const list = watch(growingList(client, inThrees));
    await list.shows('123+');
    const release = hold();
    const removals = [1, 2, 3].map((id) => client.run('remove', id));
    await list.shows('456+');
    release();
    await Promise.all(removals);
    expect(list.states.slice(1).filter(({ hasMore }) => !hasMore)).toEqual([]);
  });

  it('keep hasMore true while offline, also during the loading of a page', async () => {
    const { client, hold } = servedPosts(9);
    const list = watch(growingList(client, inThrees));
    await list.shows('123+');
    client.disconnect();
    const release = hold();
    list.loadMore();
    const removals = [1, 2].map((id) => client.run('remove', id));
    await list.shows('34+…');
    client.reconnect();
    await list.shows('345678+');
    release();
    await Promise.all(removals);
    expect(list.states.slice(1).filter(({ hasMore }) => !hasMore)).toEqual([]);
  });

  it('end hasMore if no rows are left to follow', async () => {
    const { client } = servedPosts(4);
    const list = watch(growingList(client, inThrees));
    await list.shows('123+');
    await client.run('remove', 1);
    await list.shows('234');
  });
});

describe('a list that grows', () => {
  it('fails if the server refuses a longer query, and completes with the client', async () => {
    const { client } = servedPosts(9, { rowsPerQuery: 5 });
    const refused = watch(growingList(client, inThrees));
    const other = watch(growingList(client, inThrees));
    await refused.shows('123+');
    refused.loadMore();
    await expect.poll(() => refused.ends).toMatchObject([{ name: 'ServerError' }]);
    await client.close();
    expect(other.ends).toEqual(['complete']);
  });

  it('needs a query with a limit', () => {
    const { store } = servedPosts(0);
    for (const given of [query('posts'), query('posts', { limit: 0 }), () => [], undefined])
      expect(() => growingList(store, given as typeof inThrees)).toThrow('with a limit of at least 1');
  });
});
