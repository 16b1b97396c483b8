import * as t from 'io-ts';
import { describe, expect, expectTypeOf, it, onTestFinished } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { topN } from '../../../../../src/entries/folds.js';
import { createStore, table, type Tables } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { serve, sessionTables, type AccessRules } from '../../../../../src/entries/server.js';
import { openTab } from '../../../../support/servers/deployments.js';
import { watch } from '../../../../support/servers/synced-desk.js';

const user = { id: 'ada' };
const SECRET = 987_654;

const cards = table(t.strict({ id: t.string, team: t.string, points: t.number, cost: t.number }), {
  primaryKey: 'id',
  indexes: { byPoints: ['team', 'points'] },
});
const top = topN({ name: 'top', of: { cards }, index: 'byPoints', by: ['team'], n: 3 });
const tables = { cards, ...top.tables };
const query = queryOn(tables);

const hiding = {
  cards: { read: true, hide: ['cost'], past: true },
  top: { read: true, hide: ['row.cost'], past: true },
};
const visible = { team: 'red', rank: 1, row: { id: 'a', team: 'red', points: 5 } };

function setUp(access: object = hiding, cost = SECRET) {
  const store = createStore({ tables: { cards, ...sessionTables() }, projections: [top], lineage: 'cards' });
  store.transact((tx) => tx.cards.insert({ id: 'a', team: 'red', points: 5, cost }));
  const command = commandOn(tables).forUser();
  const commands = {
    first: command(t.null, (tx) => tx.top.get(['red', 1]), { allow: true }),
    selected: command(t.null, (tx) => query('top', { select: ['row'] })(tx), { allow: true }),
    inner: command(t.null, (tx) => tx.top.get(['red', 1])!.row, { allow: true }),
    cost: command(t.null, (tx) => void tx.cards.update('a', { points: tx.top.get(['red', 1])!.row.cost }), {
      allow: true,
    }),
  };
  const errors: unknown[] = [];
  const handler = serve(store, {
    authenticate: () => ({ user }),
    access,
    commands,
    hideInResults: true,
    secret: 'the same for all servers, and long enough',
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => handler.close());
  const post = (path: string, body: object) => {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    return handler(new Request(`http://app.test/${path}`, init));
  };
  const update = (patch: { cost?: number; points?: number }) => store.transact((tx) => tx.cards.update('a', patch));
  return { store, handler, commands, errors, post, update };
}

describe('a hidden field in the rows of topN', () => {
  it('is in no snapshot, live change, result, history or answer of a command', async () => {
    const { handler, commands, update, errors } = setUp({ top: hiding.top });
    const { client, traffic } = openTab(tables, handler, commands);
    const rows = watch(client.live(query('top')));
    const result = watch(client.live(query('top', { select: ['row'], orderBy: { rank: 'asc' }, offset: 0 })));
    const history = watch(client.history('top', ['red', 1]));
    await expect.poll(() => [rows.last().value, result.last().value]).toEqual([[visible], [{ row: visible.row }]]);
    update({ cost: SECRET * 10 });
    update({ points: 6 });
    await expect.poll(() => history.last().value.map(({ after }) => after!.row.points)).toEqual([5, 6]);
    expect(await client.query(query('top'), { at: 1 })).toEqual([visible]);
    expect(await client.run('first', null)).toEqual({ ...visible, row: { ...visible.row, points: 6 } });
    expect(await client.run('selected', null)).toEqual([{ row: { ...visible.row, points: 6 } }]);
    expect(await client.run('inner', null)).toEqual({ ...visible.row, points: 6 });
    expect(traffic.received).not.toContain(SECRET);
    expect(errors).toEqual([]);
  });

  it('is not in the changes of the log, which also leave out a change of only that field', async () => {
    const { handler, update } = setUp();
    update({ cost: SECRET * 10 });
    update({ points: 777 });
    const response = await handler(new Request('http://app.test/changes?from=1'));
    expect(response.status).toBe(200);
    let text = '';
    for await (const bytes of response.body!) {
      text += new TextDecoder().decode(bytes as Uint8Array);
      if (text.includes('777')) break;
    }
    expect(text).not.toContain(SECRET);
    expect(text.match(/"table":"top"/g)).toHaveLength(2);
  });

  it('does not change the token of a stream', async () => {
    const tokens = [1, 2].map(async (cost) => {
      const reader = (await setUp(hiding, cost).post('sync', { subscriptions: [{ from: 'top' }] })).body!.getReader();
      const text = new TextDecoder().decode((await reader.read()).value as Uint8Array);
      await reader.cancel();
      return /"token":"([^"]+)"/.exec(text)![1];
    });
    expect(await tokens[0]).toBe(await tokens[1]);
  });

  it.each([
    { where: { 'row.cost': { gt: 1 } } },
    { where: { $not: { $or: [{ 'row.cost': 1 }] } } },
    { orderBy: { 'row.cost': 'asc' } },
    { groupBy: ['row.cost'] },
    { measures: { total: { sum: 'row.cost' } } },
  ])('cannot be used in %j, unlike the field beside it', async (options) => {
    const { post } = setUp();
    const refused = await post('query', { query: { from: 'top', ...options } });
    expect(await refused.json()).toMatchObject({ status: 403, path: 'top.row.cost' });
    const other = JSON.parse(JSON.stringify(options).replace('cost', 'points')) as object;
    expect((await post('query', { query: { from: 'top', ...other } })).status).toBe(200);
  });

  it('ends the local run of a command that reads it', async () => {
    const { handler, commands } = setUp();
    const { client } = openTab(tables, handler, commands);
    const rows = watch(client.live(query('top')));
    await expect.poll(() => rows.last().isLoading).toBe(false);
    client.disconnect();
    client.run('cost', null).catch(() => {});
    expect(client.status.waiting).toMatchObject([{ needsServer: 'it reads the hidden field top.row.cost' }]);
  });

  it.each([
    ['row.team', 'primary key'],
    ['row.price', 'there is no field row.price: use one of row.id, row.team, row.points, row.cost'],
  ])('cannot be %s', (name, message) => {
    expect(() => setUp({ top: { read: true, hide: [name] } })).toThrow(message);
  });

  it('has a type', () => {
    type Hide = NonNullable<AccessRules<typeof tables>['top']>['hide'];
    expectTypeOf<['row.cost', 'row']>().toExtend<Hide>();
    expectTypeOf<['row.price']>().not.toExtend<Hide>();
  });
});

describe('a rename in the source of topN', () => {
  function release(names: { group: string; text: string; cost: string }, fields: object = {}) {
    const { group, text, cost } = names;
    const props = { id: t.string, [group]: t.string, [text]: t.string, [cost]: t.number };
    const options = { primaryKey: 'id', indexes: { byGroup: [group] }, fields };
    const source: Tables = { cards: table(t.strict(props), options as never) };
    const ranked = topN({ name: 'top', of: source, index: 'byGroup' as never, by: [group] as never, n: 1 });
    const store = createStore({ tables: source, projections: [ranked] });
    const row = { id: 'a', [group]: 'red', [text]: 'hello' };
    store.transact((tx) => tx['cards']!.insert({ ...row, [cost]: SECRET }));
    const access = { top: { read: true, hide: [`row.${cost}`] } };
    const handler = serve(store, { authenticate: () => ({ user }), access: access as never });
    onTestFinished(() => handler.close());
    return { names, handler, tables: ranked.tables as Tables, rows: [{ [group]: 'red', rank: 1, row }] };
  }
  const before = () => release({ group: 'team', text: 'title', cost: 'cost' });
  const after = () =>
    release(
      { group: 'squad', text: 'heading', cost: 'price' },
      { squad: { aliases: ['team'] }, heading: { aliases: ['title'] }, price: { aliases: ['cost'] } },
    );

  it.each([
    ['an older tab', before, after],
    ['a newer tab', after, before],
  ])('is translated for %s, which gets no hidden field under any name', async (_, ofTab, ofServer) => {
    const { tables: own, names, rows } = ofTab();
    const { client } = openTab(own, ofServer().handler);
    const parse = (where: object) => queryOn(own).parse({ from: 'top', where });
    const seen = watch(client.live(parse({ [`row.${names.text}`]: 'hello', [names.group]: 'red' })));
    await expect.poll(() => seen.last()).toEqual({ value: rows, isLoading: false });
    expect(await client.query(parse({}))).toEqual(rows);
    await expect(client.query(parse({ [`row.${names.cost}`]: 1 }))).rejects.toMatchObject({
      problem: { status: 403, path: `top.row.${names.cost}` },
    });
  });
});
