import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';

import { connect } from '../../../../src/entries/client.js';
import { commandOn, Rejection, type Commands } from '../../../../src/entries/commands.js';
import { createStore, table, type Transaction, type View } from '../../../../src/entries/index.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { watch } from '../../../support/servers/synced-desk.js';

const boards = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const Card = z.object({ id: z.string(), board: z.string(), rank: z.number(), title: z.string().trim().max(9) });
const cards = table(Card.extend({ cost: z.number() }), {
  primaryKey: 'id',
  indexes: { byBoard: ['board', 'rank'] },
  references: { parent: { fields: ['board'], to: () => boards } },
});
const people = table(z.object({ id: z.string(), name: z.string().max(5), mail: z.email() }), { primaryKey: 'id' });
const Job = z.object({ id: z.string(), spent: z.number(), budget: z.number() });
const jobs = table(
  Job.refine(({ spent, budget }) => spent <= budget, { path: ['spent'] }),
  { primaryKey: 'id' },
);
const tables = { boards, cards, people, jobs };
type Tx = Transaction<typeof tables>;
const query = queryOn(tables);
const command = commandOn(tables).forUser();
const top = (limit: number) => query('cards', { where: { board: 'b' }, orderBy: { rank: 'asc' }, limit });
const card = (id: string, rank = 0, board = 'b') => ({ id, board, rank, title: '', cost: 1 });

/** An offline client that has loaded some queries. The board `b` has the cards `c0` to `c3`. */
async function offline(
  commands: Commands<typeof tables>,
  queries: Query<readonly Record<string, unknown>[], View<typeof tables>>[] = [top(9)],
  hide: Record<string, string[]> = {},
) {
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  store.transact((tx) => {
    tx.boards.insert({ id: 'b' });
    tx.jobs.insert({ id: 'j', spent: 0, budget: 9 });
    tx.people.insert({ id: 'p', name: 'Ada', mail: 'ada@example.com' });
    for (const rank of [0, 1, 2, 3]) tx.cards.insert(card(`c${rank}`, rank));
  });
  const user = { id: 'ada' };
  const access = Object.fromEntries(Object.keys(tables).map((name) => [name, { read: true, hide: hide[name] ?? [] }]));
  const handler = serve(store, { commands, access, authenticate: () => ({ user }), onError() {} });
  const errors: unknown[] = [];
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://a.test', tables, commands, user, fetch, onError: (one) => errors.push(one) });
  onTestFinished(() => client.close());
  const seen = queries.map((one) => watch(client.live(one)));
  await expect.poll(() => seen.some((one) => one.last().isLoading)).toBe(false);
  client.disconnect();
  /** Returns why the command needs the server. */
  const run = (name: string, input: unknown = null) => {
    client.run(name, input as never).catch(() => {});
    return client.status.waiting.at(-1)!.needsServer;
  };
  const sync = () => (client.reconnect(), expect.poll(() => client.status.waiting).toEqual([]));
  return { client, errors, run, sync, shown: () => seen[0]!.last().value, stored: () => store.read(queries[0]!) };
}

describe('the input of a command', () => {
  const random = z.string().default(() => crypto.randomUUID());
  const doubled = z
    .number()
    .transform((n) => n * 2)
    .pipe(z.number());
  const insert = (tx: Tx, { id = 'new', rank = 9 }) => void tx.cards.insert(card(id, rank));

  it.each([
    ['a random default', z.object({ id: random }), {}],
    ['one beside a transform', z.object({ id: random, rank: doubled }), { rank: 4 }],
    ['one beside a default that is transformed', z.object({ id: random, rank: doubled.prefault(4) }), {}],
    ['a default of the whole input', z.object({ id: random }).prefault({}), undefined],
    ['one that is transformed', z.object({ rank: doubled }).prefault({ rank: 4 }), undefined],
  ])('is the same on the server with %s', async (_, schema, input) => {
    const { client, shown, stored, sync } = await offline({ add: command(schema, insert, { allow: true }) });
    void client.run('add', input as never);
    const local = shown();
    await sync();
    expect([local.length, local]).toEqual([5, stored()]);
    expect(stored()[4]!.rank).toBeLessThan(10);
  });

  it('has its defaults within lists', async () => {
    const add = command(z.array(z.object({ id: random })), (tx, all) => all.forEach((one) => insert(tx, one)), {
      allow: true,
    });
    const { run, shown, stored, sync } = await offline({ add });
    run('add', [{}, { id: 'given' }]);
    const local = shown();
    await sync();
    expect(local).toEqual(stored());
  });

  it('is left to the server if a random default is transformed', async () => {
    const id = z
      .string()
      .transform((text) => `card-${text}`)
      .pipe(z.string())
      .prefault(() => crypto.randomUUID());
    const { run, stored, sync } = await offline({ add: command(z.object({ id }), insert, { allow: true }) });
    expect(run('add', {})).toBe('its schema gives another input each time');
    await sync();
    expect(stored()[4]!.id).toMatch(/^card-[\da-f-]{36}$/);
  });
});

describe('a command', () => {
  const onTop = (tx: Tx, board: string) =>
    tx.cards.insert(card('new', (tx.cards.first('byBoard', { prefix: [board] })?.rank ?? 0) - 1, board));
  const commands = {
    onTop: command(z.string(), onTop, { allow: true }),
    last: command(z.null(), (tx) => tx.cards.last('byBoard', { prefix: ['b'] }), { allow: true }),
    count: command(z.null(), (tx) => query('cards', { where: { board: 'b' } })(tx).length, { allow: true }),
    newBoard: command(z.string(), (tx, id) => [tx.boards.insert({ id }), onTop(tx, id)], { allow: true }),
    rename: command(z.string(), (tx, title) => tx.cards.update('c0', { title }), { allow: true }),
    name: command(z.string(), (tx, name) => tx.people.update('p', (row) => ({ ...row, name })), { allow: true }),
    copy: command(z.null(), (tx) => tx.cards.insert({ ...tx.cards.getOrThrow('c0'), id: 'copy' }), { allow: true }),
    cheap: command(z.null(), (tx) => tx.cards.count('byBoard', { prefix: ['b'], filter: ({ cost }) => cost < 2 }), {
      allow: true,
    }),
    cost: command(z.null(), (tx) => tx.cards.get('c0')!.cost, { allow: true }),
    number: command(z.null(), (tx) => tx.nextId('n'), { allow: true }),
    refuse: command(
      z.null(),
      () => {
        throw new Rejection('No', 'not now', undefined, { userMessage: 'Try later.' });
      },
      { allow: true },
    ),
    slip: command(z.null(), (tx) => Reflect.get(tx, 'typo').get(1), { allow: true }),
  };

  it('runs optimistically over a synced list that is shorter than its limit, also with a query', async () => {
    const { run, shown } = await offline(commands);
    expect([run('last'), run('count'), run('onTop', 'b')]).toEqual([undefined, undefined, undefined]);
    expect(shown()[0]).toMatchObject({ id: 'new', rank: -1 });
  });

  it('runs optimistically over a list cut off by its limit only if it reads just the first rows', async () => {
    const { run, shown } = await offline(commands, [top(2)]);
    const notSynced = 'it reads rows of cards that are not synced';
    expect([run('last'), run('count'), run('onTop', 'b')]).toEqual([notSynced, notSynced, undefined]);
    expect(shown().map(({ id }) => id)).toEqual(['new', 'c0']);
  });

  it('runs optimistically if the key prefix that it reads satisfies a synced `ne` condition', async () => {
    const { run } = await offline(commands, [query('cards', { where: { board: { ne: 'done' } } })]);
    expect([run('onTop', 'b'), run('onTop', 'done')]).toEqual([undefined, expect.stringContaining('not synced')]);
  });

  it("does not put a query into the loading state if all of the query's tables are synced", async () => {
    const nested = query('cards', { where: { $has: { parent: { $has: { cards: { rank: 99 } } } } } });
    const { client, run } = await offline(commands, [query('cards'), query('boards'), nested]);
    run('onTop', 'b');
    expect(client.peek(nested)).toEqual({ value: [], isLoading: false });
  });

  it('can assume locally that no row on the server refers to a row that it has just created', async () => {
    expect((await offline(commands)).run('newBoard', 'fresh')).toBeUndefined();
  });

  it('validates rows with hidden fields', async () => {
    const { run, shown } = await offline(commands, [top(9), query('people')], { cards: ['cost'], people: ['mail'] });
    expect(run('rename', ' padded ')).toBeUndefined();
    expect(run('rename', 'far too long')).toMatch(/^it fails on the client: .*title/);
    expect(shown()[0]).toEqual({ id: 'c0', board: 'b', rank: 0, title: 'padded' });
    expect([run('name', 'Grace'), run('name', 'Barbara')]).toEqual([undefined, expect.stringContaining('name')]);
    expect([run('copy'), run('count')]).toEqual([undefined, undefined]);
    for (const name of ['cost', 'cheap']) expect(run(name)).toBe('it reads the hidden field cards.cost');
  });

  it('is not rejected locally because of the placeholder value of a hidden field', async () => {
    const spend = command(z.number(), (tx, spent) => tx.jobs.update('j', { spent }), { allow: true });
    const { run, shown } = await offline({ spend }, [query('jobs')], { jobs: ['budget'] });
    expect([run('spend', 5), shown()]).toEqual([undefined, [{ id: 'j', spent: 5 }]]);
  });

  it('says why it was not applied optimistically, and reports a bug in its handler once', async () => {
    const { client, run, errors } = await offline(commands);
    expect([run('number'), run('refuse')]).toEqual(['it calls tx.nextId', 'it fails on the client: not now']);
    expect(run('slip')).toMatch(/^it fails on the client/);
    client.reconnect();
    await expect(client.run('refuse', null as never)).rejects.toMatchObject({ code: 'No', userMessage: 'Try later.' });
    expect(errors).toEqual([expect.any(TypeError)]);
  });
});
