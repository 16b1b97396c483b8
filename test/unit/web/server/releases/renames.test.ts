import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { describeTable } from '../../../../../src/web/protocol/definitions.js';
import { queryOn, type Query } from '../../../../../src/entries/query.js';
import { deploy, openTab } from '../../../../support/servers/deployments.js';
import { watch } from '../../../../support/servers/synced-desk.js';

const people = table(t.strict({ id: t.string, nick: t.string, pay: t.number }), { primaryKey: 'id' });
const cards = table(t.strict({ no: t.number, title: t.string, by: t.string }), {
  primaryKey: 'no',
  references: { author: { fields: ['by'], to: () => people } },
});
const older = { people, cards };
const olderRows = {
  people: [
    { id: 'a', nick: 'Ada', pay: 2 },
    { id: 'b', nick: 'Bob', pay: 1 },
  ],
  cards: [
    { no: 1, title: 'x', by: 'a' },
    { no: 2, title: 'z', by: 'b' },
    { no: 3, title: 'y', by: 'a' },
  ],
};
const query = queryOn(older, { relations: { cards: { siblings: { table: 'cards', on: { by: 'by' } } } } });

const users = table(t.strict({ id: t.string, name: t.string, salary: t.number }), {
  primaryKey: 'id',
  aliases: ['people'],
  fields: { name: { aliases: ['nick'] }, salary: { aliases: ['pay'] } },
});
// The field `author` has the name of the older release's reference.
const tasks = table(t.strict({ key: t.number, text: t.string, author: t.string, level: t.number }), {
  primaryKey: 'key',
  aliases: ['cards'],
  fields: { key: { aliases: ['no'] }, text: { aliases: ['title'] }, author: { aliases: ['by'] } },
  references: { owner: { fields: ['author'], to: () => users } },
});
const newer = { users, tasks };
const task = (key: number, text: string, author: string) => ({ key, text, author, level: 0 });
const newerRows = {
  users: olderRows.people.map(({ id, nick, pay }) => ({ id, name: nick, salary: pay })),
  tasks: olderRows.cards.map(({ no, title, by }) => task(no, title, by)),
};
const relations = { tasks: { siblings: { table: 'tasks', on: { author: 'author' } } } };

const reference = createStore({ tables: older });
reference.transact((tx) => {
  for (const row of olderRows.people) tx.people.insert(row);
  for (const row of olderRows.cards) tx.cards.insert(row);
});

const described = Object.fromEntries(Object.entries(older).map(([name, one]) => [name, describeTable(name, one)]));

async function ask(handler: (request: Request) => Promise<Response>, body: object) {
  const headers = { 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  return (await (await handler(new Request('http://app.test/query', init))).json()) as Record<string, unknown>;
}

describe('a client of an older release', () => {
  const page = query('cards', { orderBy: { title: 'desc' }, limit: 1 });
  const queries: Record<string, Query<unknown, never>> = {
    'whole rows': query('cards'),
    'a condition and an order': query('cards', { where: { $not: { title: 'x' } }, orderBy: { title: 'asc' } }),
    'selected fields': query('cards', { select: ['title'] }),
    'a cursor': query('cards', { orderBy: { title: 'desc' }, limit: 1, after: page.page(reference.now()).next! }),
    'a cursor to the previous page': query('cards', {
      orderBy: { title: 'desc' },
      limit: 1,
      before: page.page(reference.now(), page.page(reference.now()).next).previous!,
    }),
    'a related field': query('cards', { where: { 'author.nick': 'Ada' }, orderBy: { 'author.nick': 'desc' } }),
    'a related count': query('people', { orderBy: { 'cards.$count': 'asc' }, offset: 1 }),
    'a reference': query('cards', { with: { author: { select: ['nick'] } } }),
    'the opposite relation': query('people', { with: { cards: { where: { title: 'y' } }, cardsByAuthor: true } }),
    'a stated relation': query('cards', { select: ['no'], with: { siblings: { measures: { n: 'count' } } } }),
    'a related row': query('cards', { where: { $has: { author: { nick: 'Bob' } } } }),
    'no related row': query('people', { where: { $hasNo: { cards: { title: 'z' } } } }),
    groups: query('cards', {
      groupBy: ['author.nick'],
      measures: { last: { max: 'title' } },
      orderBy: { last: 'desc' },
    }),
  };

  it.each(Object.entries(queries))('gets what its own server would answer for %s', async (_, one) => {
    const { client } = openTab(older, deploy(newer, newerRows, { relations }).handler);
    const expected = one(reference.now() as never);
    const seen = watch(client.live(one as Query));
    await expect.poll(() => seen.last()).toEqual({ value: expected, isLoading: false });
    expect(await client.query(one as Query)).toEqual(expected);
  });

  it('gets the next cursor in its own names', async () => {
    const { next } = await ask(deploy(newer, newerRows).handler, { query: page.data, definitions: described });
    expect(next).toBe(page.page(reference.now()).next);
  });

  it('gets the previous cursor in its own names', async () => {
    const second = queries['a cursor'] as Query;
    const { previous } = await ask(deploy(newer, newerRows).handler, { query: second.data, definitions: described });
    expect(previous).toBe(second.page(reference.now()).previous!);
  });

  it('follows changes across a deployment, and resumes with only the difference', async () => {
    const { client, traffic, moveTo } = openTab(older, deploy(older, olderRows).handler);
    const seen = watch(client.live(query('cards', { where: { by: 'b' } })));
    await expect.poll(() => seen.last().isLoading).toBe(false);
    expect(JSON.stringify(traffic.sent)).not.toContain('description');
    const { handler, put } = deploy(newer, newerRows);
    moveTo(handler);
    put({ tasks: [task(2, 'changed', 'b'), task(4, 'new', 'b')] });
    await expect.poll(() => seen.last().value.map(({ title }) => title)).toEqual(['changed', 'new']);
    client.disconnect();
    traffic.received = '';
    put({ tasks: [task(2, 'changed', 'a')] });
    client.reconnect();
    await expect.poll(() => seen.last().value).toEqual([{ no: 4, title: 'new', by: 'b' }]);
    expect(JSON.parse(traffic.received)).toMatchObject({ type: 'delta', delete: { cards: [[2]] } });
  });

  it('does not share rows with a current client that sends the same query', async () => {
    const tables = { people: table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id' }) };
    const { handler } = deploy(newer, newerRows);
    const one = watch(openTab(older, handler).client.live(query('people', { limit: 1 })));
    const other = watch(openTab(tables, handler).client.live(queryOn(tables)('people', { limit: 1 })));
    await expect.poll(() => one.last().value).toEqual([olderRows.people[0]]);
    await expect.poll(() => other.last().value).toEqual([{ id: 'a', name: 'Ada' }]);
  });

  it('gets fields that were renamed within lists, maps and unions', async () => {
    const tablesWith = (name: string) => {
      const Place = t.strict({ [name]: t.string });
      const Site = t.strict({ id: t.string, stops: t.array(t.union([Place, t.null])), at: t.record(t.string, Place) });
      const fields = name === 'code' ? { 'stops.code': { aliases: ['zip'] }, 'at.code': { aliases: ['zip'] } } : {};
      return { sites: table(Site, { primaryKey: 'id', fields }) };
    };
    const site = (id: string, name: string) => ({ id, stops: [null, { [name]: id }], at: { code: { [name]: id } } });
    const { handler } = deploy(tablesWith('code'), { sites: [site('1', 'code'), site('2', 'code')] });
    const { client } = openTab(tablesWith('zip'), handler);
    const where = { stops: { some: { zip: '2' } }, 'at.code.zip': '2' };
    expect(await client.query(queryOn(tablesWith('zip')).parse({ from: 'sites', where }))).toEqual([site('2', 'zip')]);
    const { client: newerClient } = openTab(
      tablesWith('code'),
      deploy(tablesWith('zip'), { sites: [site('1', 'zip')] }).handler,
    );
    expect(await newerClient.query(queryOn(tablesWith('code')).parse({ from: 'sites' }))).toEqual([site('1', 'code')]);
  });
});

it('serves a newer client by the aliases of that client', async () => {
  const { client } = openTab({ users }, deploy(older, olderRows).handler);
  const seen = watch(client.live(queryOn({ users })('users', { where: { name: 'Bob' } })));
  await expect.poll(() => seen.last().value).toEqual([{ id: 'b', name: 'Bob', salary: 1 }]);
});

describe('access rules under former names', () => {
  const access = { users: { read: { name: 'Ada' }, hide: ['salary'] } };

  it('hide the same rows and fields, and do not tell their new names', async () => {
    const { client, traffic } = openTab(older, deploy(newer, newerRows, { access }).handler);
    const seen = watch(client.live(query('people')));
    await expect.poll(() => seen.last().value).toEqual([{ id: 'a', nick: 'Ada' }]);
    expect(await client.query(query('people'))).toEqual([{ id: 'a', nick: 'Ada' }]);
    await expect(client.query(query('people', { orderBy: { pay: 'asc' } }))).rejects.toMatchObject({
      problem: { status: 403, path: 'people.pay' },
    });
    expect(traffic.received).toContain('"hidden":{"people":["pay"]}');
    expect(traffic.received).not.toMatch(/salary|users|tasks/);
  });

  it("hide a field that is among the client's aliases", async () => {
    const Wage = t.strict({ id: t.string, wage: t.number });
    const tables = { users: table(Wage, { primaryKey: 'id', fields: { wage: { aliases: ['salary'] } } }) };
    const { client } = openTab(tables, deploy(newer, newerRows, { access }).handler);
    expect(await client.query(queryOn(tables)('users'))).toEqual([{ id: 'a' }]);
    const high = queryOn(tables)('users', { where: { wage: { gt: 1 } } });
    await expect(client.query(high)).rejects.toMatchObject({ problem: { status: 403 } });
  });

  it('refuse a table without an access rule with the same response as an unknown table', async () => {
    const body = { query: { from: 'cards' }, definitions: described };
    const answer = await ask(deploy(newer, newerRows, { access }).handler, body);
    expect(answer).toEqual(await ask(deploy({ users }, {}, { access }).handler, body));
    expect(answer['status']).toBe(400);
  });
});

it.each([
  ['too many tables', Object.fromEntries(Array.from({ length: 1001 }, (_, i) => [i, { digest: '' }])), 400],
  ['too many aliases', { users: { digest: '', aliases: Array.from({ length: 101 }, String) } }, 400],
  ['a description that is none', { users: { digest: '', description: '{"shape":1}' } }, 400],
  ['too long a description', { users: { digest: '', description: ' '.repeat(40_000) } }, 409],
])('refuses definitions with %s', async (_, definitions, status) => {
  expect(await ask(deploy(newer, {}).handler, { query: { from: 'users' }, definitions })).toMatchObject({ status });
});
