import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { runs } from '../../../../support/setup/runs.js';
import { connect } from '../../../../../src/entries/client.js';
import { commandOn } from '../../../../../src/entries/commands.js';
import { createStore, table, type View } from '../../../../../src/entries/index.js';
import { queryOn, type Query } from '../../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../../src/entries/server.js';
import { watch } from '../../../../support/servers/synced-desk.js';

const List = t.strict({ id: t.number, rank: t.number });
const Item = t.strict({ id: t.number, list: t.number, rank: t.number });
const lists = table(List, { primaryKey: 'id' });
const items = table(Item, {
  primaryKey: 'id',
  indexes: { byList: ['list', 'rank'] },
  references: { owner: { fields: ['list'], to: () => lists } },
});
/** Commands only delete these with their item, so the server's counts of them stay true. */
const marks = table(t.strict({ id: t.number, itemId: t.number }), {
  primaryKey: 'id',
  references: { item: { fields: ['itemId'], to: () => items, onDelete: 'cascade' } },
});
const tables = { lists, items, marks };
const query = queryOn(tables);
const command = commandOn(tables).forUser();

const commands = {
  rankList: command(List, (tx, { id, rank }) => void tx.lists.update(id, { rank }), { allow: true }),
  addList: command(List, (tx, { id, rank }) => void tx.lists.insert({ id: id + 100, rank }), { allow: true }),
  putList: command(List, (tx, list) => void tx.lists.put(list), { allow: true }),
  removeList: command(List, (tx, { id }) => void tx.lists.delete(id), { allow: true }),
  rankItem: command(Item, (tx, { id, rank }) => void tx.items.update(id, { rank }), { allow: true }),
  moveItem: command(Item, (tx, { id, list }) => void tx.items.update(id, { list }), { allow: true }),
  removeItem: command(Item, (tx, { id }) => void tx.items.delete(id), { allow: true }),
  addOnTop: command(
    Item,
    (tx, { id, list }) => {
      tx.items.insert({ id: id + 100, list, rank: (tx.items.first('byList', { prefix: [list] })?.rank ?? 0) - 1 });
    },
    { allow: true },
  ),
  addAtEnd: command(
    Item,
    (tx, { id, list }) => {
      tx.items.insert({ id: id + 200, list, rank: (tx.items.last('byList', { prefix: [list] })?.rank ?? 0) + 1 });
    },
    { allow: true },
  ),
  count: command(
    Item,
    (tx, { id, list }) => {
      tx.items.update(id, { rank: query('items', { where: { list } })(tx).length });
    },
    { allow: true },
  ),
};

const low = { rank: { lt: 2 } } as const;
const counted = { marks: { measures: { n: 'count' } } } as const;
const grouped = { marks: { groupBy: ['item.id'], measures: { last: { max: 'id' } } } } as const;
const queries: Query<readonly unknown[], View<typeof tables>>[] = [
  query('lists'),
  query('lists', { where: low }),
  query('lists', { orderBy: { rank: 'desc' }, limit: 2, with: { items: true } }),
  query('lists', { where: low, with: { items: { orderBy: { rank: 'asc' }, limit: 2 } } }),
  query('lists', { where: { $has: { items: true } } }),
  query('lists', { where: { ...low, $has: { items: low } }, select: ['id'] }),
  query('lists', { where: { $has: { items: low } }, orderBy: { rank: 'asc' }, limit: 1 }),
  query('lists', { where: { $has: { items: true } }, orderBy: { rank: 'desc' }, limit: 2 }),
  query('items', { limit: 3 }),
  query('items', { where: low, with: { owner: true } }),
  query('items', { where: { $has: { owner: low } } }),
  query('items', { where: { $has: { owner: { $has: { items: { rank: 0 } } } } }, limit: 4 }),
  query('items', { orderBy: { rank: 'desc' }, limit: 3, with: { owner: { with: { items: { limit: 1 } } } } }),
  ...[0, 1].map((list) => query('items', { where: { list }, orderBy: { rank: 'asc' }, limit: 2 })),
  ...[1, 2].map((list) => query('items', { where: { list }, orderBy: { rank: 'desc' }, limit: 3 })),
  query('items', { where: low, select: ['rank'], with: counted }),
  query('items', { orderBy: { rank: 'asc' }, limit: 3, with: { ...grouped, owner: true } }),
  query('lists', { where: low, with: { items: { with: counted } } }),
  query('marks', { with: { item: true } }),
  query('marks', { limit: 3, with: { item: { with: { ...counted, owner: true } } } }),
  ...[0, 7, 9].map((id) => query('items', { where: { id } })),
  query('items'),
];
/** The server computes these, unless other queries have brought their rows. */
const computed: typeof queries = [
  query('items', { where: low, groupBy: ['list'], measures: { n: 'count' } }),
  query('items', { where: { list: 0 }, groupBy: ['owner.rank'], measures: { n: 'count' } }),
  query('items', { orderBy: { rank: 'asc' }, offset: 1, limit: 2 }),
  query('lists', { where: { $hasNo: { items: low } } }),
  query('lists', { orderBy: { 'items.$count': 'desc' }, limit: 2 }),
  query('lists', { with: { items: { measures: { n: 'count' } } } }),
];

/** The true result, with each list as short as the one that is shown. */
function shortened(truth: unknown, shown: unknown): unknown {
  const part = (name: string | number): unknown => Object(shown)[name];
  if (Array.isArray(truth)) return truth.slice(0, part('length') as number).map((row, i) => shortened(row, part(i)));
  if (typeof truth !== 'object' || truth === null) return truth;
  return Object.fromEntries(Object.entries(truth).map(([name, value]) => [name, shortened(value, part(name))]));
}

const [listId, rank] = [fc.nat(3), fc.nat(3)];
const situation = fc.record({
  ranks: fc.array(rank, { minLength: 4, maxLength: 4 }),
  rows: fc.array(fc.record({ list: listId, rank }), { minLength: 6, maxLength: 12 }),
  marked: fc.array(fc.nat(5), { maxLength: 8 }),
  synced: fc.subarray(queries, { minLength: 1, maxLength: 4 }),
  measured: fc.subarray(computed, { maxLength: 1 }),
  askedOffline: fc.subarray([...queries, ...computed], { maxLength: 6 }),
  calls: fc.array(
    fc.record({
      name: fc.constantFrom(...(Object.keys(commands) as (keyof typeof commands)[])),
      id: fc.nat(9),
      // There is no list 4, unless a command makes it.
      list: fc.oneof({ arbitrary: listId, weight: 9 }, fc.constant(4)),
      rank,
    }),
    {
      minLength: 3,
    },
  ),
});

it('a loaded optimistic result equals the true result after the local commands, unless it is stale', async () => {
  const seen = { changed: 0, short: 0, loading: 0, derived: 0 };
  await fc.assert(
    fc.property(situation, async ({ ranks, rows, marked, synced, measured, askedOffline, calls }) => {
      const store = createStore({ tables: { ...tables, ...sessionTables() } });
      store.transact((tx) => {
        ranks.forEach((one, id) => tx.lists.insert({ id, rank: one }));
        rows.forEach((row, id) => tx.items.insert({ id, ...row }));
        marked.forEach((itemId, id) => tx.marks.insert({ id, itemId }));
      });
      const user = { id: 'ada' };
      const access = { lists: { read: true }, items: { read: true }, marks: { read: true } };
      const handler = serve(store, { commands, access, authenticate: () => ({ user }) });
      const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
      const client = connect({ url: 'http://desk.test', tables, commands, user, fetch });
      const results = [...synced, ...measured].map((one) => watch(client.live(one)));
      await expect.poll(() => results.some((one) => one.last().isLoading), { interval: 1 }).toBe(false);
      client.disconnect();
      handler.close();
      const asked = [...synced, ...measured, ...askedOffline];
      results.push(...askedOffline.map((one) => watch(client.live(one))));
      for (const { name, id, list, rank: newRank } of calls) {
        const input = name.endsWith('List') ? { id: list, rank: newRank } : { id, list, rank: newRank };
        client.run(name, input).catch(() => {});
        if (client.status.waiting.at(-1)!.needsServer !== undefined) continue;
        const loaded = results.map((one) => one.last()).filter(({ isLoading }) => !isLoading);
        expect(JSON.stringify(loaded)).not.toMatch(/"(owner|item)":null/);
        try {
          store.transact((tx) => commands[name].handler(tx, input as never, { user } as never));
        } catch (error) {
          // Only the server enforces references, so the client has gone another way.
          expect(error).toMatchObject({ reason: 'ReferenceViolation' });
          break;
        }
        for (const [i, one] of asked.entries()) {
          const [{ value, isLoading, isStale }, truth] = [results[i]!.last(), store.read(one)];
          const isSynced = asked.indexOf(one) < synced.length + measured.length;
          if (isLoading && isSynced) seen.loading++;
          if (!isLoading && !isSynced) seen.derived++;
          if (!isLoading && !isStale) expect(value).toEqual(truth);
          if (!isLoading && !computed.includes(one)) expect(value).toEqual(shortened(truth, value));
          // Only a limit can make a list short.
          if (!isLoading && !computed.includes(one) && !one.key.includes('limit')) expect(value).toEqual(truth);
          if (!isLoading && value.length < truth.length) seen.short++;
          if (!isLoading && results[i]!.all.length > 2) seen.changed++;
        }
      }
      await client.close();
    }),
    { numRuns: runs(1500) },
  );
  expect(Math.min(seen.short, seen.loading, seen.derived)).toBeGreaterThan(0);
  expect(seen.changed).toBeGreaterThan(seen.loading);
});
