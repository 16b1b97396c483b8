import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, table, type Transaction, type View } from '../../../../src/entries/index.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { watch } from '../../../support/servers/synced-desk.js';

const people = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const Article = z.object({ id: z.int(), title: z.string(), author: z.string(), editor: z.string().nullable() });
const articles = table(Article, {
  primaryKey: 'id',
  references: {
    author: { fields: ['author'], to: () => people },
    editor: { fields: ['editor'], to: () => people, onDelete: 'setNull' },
  },
});
const comments = table(z.object({ id: z.int(), articleId: z.int() }), {
  primaryKey: 'id',
  references: { article: { fields: ['articleId'], to: () => articles, onDelete: 'cascade' } },
});
const tables = { people, articles, comments };
const query = queryOn(tables);
type Change = (tx: Transaction<typeof tables>) => unknown;

const article = (id: number, title: string, author = 'ada') => ({ id, title, author, editor: 'eve' });
const count = { comments: { measures: { n: 'count' } } } as const;
const counted = query('articles', { where: { title: { ne: 'draft' } }, select: ['title'], with: count });
const row = (title: string, n: number) => ({ title, comments: { n } });
const loaded = (...value: unknown[]) => ({ value, isLoading: false });
const stale = (...value: unknown[]) => ({ ...loaded(...value), isStale: true });

/** A client that has loaded some queries. Article 1 has two comments, and the draft 2 has one. */
async function blog(queries: Query<unknown, View<typeof tables>>[], options: object = {}) {
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  store.transact((tx) => {
    for (const id of ['ada', 'eve', 'hidden']) tx.people.insert({ id });
    for (const one of [article(1, 'old'), article(2, 'draft', 'hidden')]) tx.articles.insert(one);
    [1, 1, 2].forEach((articleId, id) => tx.comments.insert({ id, articleId }));
  });
  const changes: Change[] = [];
  const commands = { change: commandOn(tables)(z.int(), (tx, i) => void changes[i]!(tx), { allow: true }) };
  const user = { id: 'ada' };
  const access = {
    people: { read: () => ({ id: { ne: 'hidden' } }) },
    articles: { read: true },
    comments: { read: true },
  };
  const handler = serve(store, { commands, access, authenticate: () => ({ user }), onError() {}, ...options });
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://a.test', tables, commands, user, fetch, lingerMs: 0 });
  onTestFinished(() => client.close().then(() => handler.close()));
  const seen = queries.map((one) => watch(client.live(one)));
  await expect.poll(() => seen.every((one) => one.error ?? !one.last().isLoading), { interval: 1 }).toBe(true);
  const run = (change: Change) => client.run('change', changes.push(change) - 1).catch(() => {});
  return { store, client, run, seen: seen[0]! };
}

describe('related measures', () => {
  it('arrive without the counted rows, and keep their values while their rows change optimistically', async () => {
    const { client, run, seen } = await blog([counted]);
    expect(client.peek(query('comments')).value).toEqual([]);
    await run((tx) => [tx.articles.update(1, { title: 'new' }), tx.comments.insert({ id: 9, articleId: 1 })]);
    expect(seen.all.slice(1)).toEqual([loaded(row('old', 2)), stale(row('new', 2)), loaded(row('new', 3))]);
    expect(Object.isFrozen((seen.last().value as object[])[0])).toBe(true);
  });

  it('survive an optimistic delete in a query that selects only keys', async () => {
    const { run, seen } = await blog([query('articles', { select: ['id'], with: count })]);
    void run((tx) => tx.articles.delete(1));
    expect(seen.last()).toEqual(loaded({ id: 2, comments: { n: 1 } }));
  });

  it('begin at 0 for an inserted row, and never go back', async () => {
    const { run, seen } = await blog([counted]);
    void run((tx) => tx.articles.insert(article(3, 'new')));
    expect(seen.last()).toEqual(loaded(row('old', 2), row('new', 0)));
    const commenting = run((tx) => tx.comments.insert({ id: 9, articleId: 3 }));
    expect(seen.last()).toEqual(stale(row('old', 2), row('new', 0)));
    await commenting;
    expect(seen.all.slice(4)).toEqual([loaded(row('old', 2), row('new', 1))]);
  });

  it('are loading for a row that a command moves into the list', async () => {
    const { run, seen } = await blog([counted, query('articles')]);
    const running = run((tx) => tx.articles.update(2, { title: 'new' }));
    expect(seen.last()).toEqual({ value: [row('old', 2), row('new', 0)], isLoading: true });
    await running;
    expect(seen.last()).toEqual(loaded(row('old', 2), row('new', 1)));
  });

  it('change together with the rows after a reconnect', async () => {
    const { store, client, seen } = await blog([counted]);
    client.disconnect();
    store.transact((tx) => [tx.articles.update(2, { title: 'new' }), tx.comments.delete(0)]);
    client.reconnect();
    await expect.poll(() => seen.all.slice(2), { interval: 1 }).toEqual([loaded(row('old', 1), row('new', 1))]);
  });

  it('are served as one result if two queries would exceed a limit', async () => {
    const { run, seen } = await blog([counted], { limits: { subscriptionsPerConnection: 1 } });
    await run((tx) => tx.articles.update(1, { title: 'new' }));
    expect(seen.all.slice(1)).toEqual([loaded(row('old', 2)), loaded(row('new', 2))]);
  });

  it('allow optimistic changes again once other queries have freed enough subscriptions', async () => {
    const { client, run, seen } = await blog([counted], { limits: { subscriptionsPerConnection: 2 } });
    const everybody = query('people');
    const other = client.live(everybody).subscribe();
    await expect.poll(() => client.peek(everybody).isLoading).toBe(false);
    other.unsubscribe();
    await expect.poll(() => client.peek(query('articles')).value).toHaveLength(1);
    void run((tx) => tx.articles.update(1, { title: 'new' }));
    expect(seen.last()).toEqual(loaded(row('new', 2)));
  });

  it('fail the query if the user may not read the counted table', async () => {
    const { seen } = await blog([counted], { access: { articles: { read: true } } });
    expect(seen.error).toMatchObject({ name: 'ServerError' });
    expect(seen.all.filter(({ isLoading }) => !isLoading)).toEqual([]);
  });
});

describe('a reference', () => {
  const first = (relation: 'author' | 'editor') =>
    query('articles', { where: { id: 1 }, select: [], with: { [relation]: true } as { author: true } });
  const withArticle = query('comments', { select: ['id'], with: { article: { select: ['id'] } } });

  it('removes the referring row from the result while a cascading delete is pending', async () => {
    const { run, seen } = await blog([withArticle]);
    void run((tx) => tx.articles.delete(1));
    expect(seen.last()).toEqual(loaded({ id: 2, article: { id: 2 } }));
  });

  it('also cascades optimistically if pending commands created the deleted row', async () => {
    const { run, seen } = await blog([withArticle]);
    const before = seen.last();
    void run((tx) => [tx.articles.insert(article(3, 'new')), tx.comments.insert({ id: 9, articleId: 3 })]);
    void run((tx) => tx.articles.delete(3));
    expect(seen.last()).toEqual(before);
  });

  it('is loading while a delete that it restricts is pending', async () => {
    const { run, seen } = await blog([first('author')]);
    const running = run((tx) => tx.people.delete('ada'));
    expect(seen.last().isLoading).toBe(true);
    await running;
    expect(seen.last()).toEqual(loaded({ author: { id: 'ada' } }));
  });

  it('is null while a delete that sets it to null is pending', async () => {
    const { run, seen } = await blog([first('editor')]);
    void run((tx) => tx.people.delete('eve'));
    expect(seen.last()).toEqual(loaded({ editor: null }));
  });

  it.each<[string, Change]>([
    ['an insert', (tx) => tx.comments.insert({ id: 9, articleId: 9 })],
    ['an update', (tx) => tx.comments.update(0, { articleId: 9 })],
  ])('is loading if %s names a row that a synced table lacks', async (_, change) => {
    const { run, seen } = await blog([withArticle, query('articles')]);
    void run(change);
    expect(seen.last().isLoading).toBe(true);
  });

  it('to a hidden row stays null and loaded while other commands wait', async () => {
    const { run, seen } = await blog([query('articles', { select: [], with: { author: true }, limit: 5 })]);
    void run((tx) => tx.articles.delete(1));
    expect(seen.last()).toEqual(loaded({ author: null }));
  });
});

it('updates status.position before it emits the result for that position', async () => {
  const { store, client } = await blog([counted]);
  const offsets: unknown[] = [];
  client.live(counted).subscribe(() => offsets.push(client.status.position?.offset));
  store.transact((tx) => tx.comments.delete(0));
  await expect.poll(() => offsets, { interval: 1 }).toEqual([1, 2]);
});
