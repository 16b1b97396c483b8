import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, table, type Transaction, type View } from '../../../../src/entries/index.js';
import { queryOn, type Query } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { selectionOf } from '../../../../src/query/facade.js';
import { Operator } from '../../../../src/query/incremental/operator.js';
import { Coverage } from '../../../../src/web/client/local/coverage.js';
import { OptimisticResult } from '../../../../src/web/client/local/optimistic-result.js';
import { mirrorTable } from '../../../../src/web/protocol/mirror-table.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { watch } from '../../../support/servers/synced-desk.js';

const users = table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' });
const cards = table(t.strict({ id: t.number, rank: t.number, text: t.string, user: t.number }), {
  primaryKey: 'id',
  references: { owner: { fields: ['user'], to: () => users } },
});
const tables = { users, cards };
type List = Query<readonly unknown[], View<typeof tables>>;
const query = queryOn(tables);
const card = (id: number) => ({ id, rank: id, text: '', user: id % 50 });
const newest = query('cards', { orderBy: { id: 'desc' }, limit: 5 });
const often = { interval: 2, timeout: 20_000 };

/** A client that has loaded a query. While `network.holdsCommands` is set, the server gets no commands. */
async function synced(list: List, count: number) {
  const store = createStore({ tables: { ...tables, ...sessionTables() } });
  store.transact((tx) => {
    for (let id = 0; id < 50; id++) tx.users.insert({ id, name: '' });
    for (let id = 0; id < count; id++) tx.cards.insert(card(id));
  });
  const adding = (onRun: () => void) => ({
    add: commandOn(tables)(t.number, (tx, id) => void (onRun(), tx.cards.insert(card(id))), { allow: true }),
  });
  const user = { id: 'ada' };
  const access = { cards: { read: true }, users: { read: true } };
  const limits = { requestsPerSecond: Infinity, commandsPerSecond: Infinity };
  const handler = serve(store, { commands: adding(() => {}), access, limits, authenticate: () => ({ user }) });
  const network = { holdsCommands: false };
  const fetch = (url: string, init: RequestInit) =>
    network.holdsCommands && url.includes('commands') ? new Promise<never>(() => {}) : handler(new Request(url, init));
  const local = { runs: 0 };
  const commands = adding(() => local.runs++);
  const client = connect({ url: 'http://a.test', tables, commands, user, fetch, onError() {} });
  onTestFinished(() => client.close().then(() => handler.close()));
  const seen = watch(client.live(list));
  await expect.poll(() => seen.last().isLoading, often).toBe(false);
  return { store, client, handler, network, local, shown: () => seen.last().value };
}

describe('a long synced list', () => {
  it.each<[string, List]>([
    ['rows', query('cards', { orderBy: { rank: 'asc' } })],
    ['rows up to a limit', query('cards', { orderBy: { rank: 'asc' }, limit: 80 })],
    ['joined rows', query('cards', { select: ['rank'], orderBy: { rank: 'asc' }, with: { owner: true } })],
  ])('of %s follows random changes, and the client holds no other rows', async (_, list) => {
    const { store, client, shown } = await synced(list, 120);
    const random = new TestRandom(1);
    const write = (tx: Transaction<typeof tables>): unknown => {
      const id = random.below(140);
      if (!tx.cards.has(id)) return tx.cards.insert(card(id));
      return random.pick<() => unknown>([
        () => tx.cards.delete(id),
        () => tx.cards.update(id, { rank: random.below(140) }),
        () => tx.cards.update(id, { text: `${random.next()}` }),
        () => tx.users.update(id % 50, { name: `${random.next()}` }),
      ])();
    };
    for (let step = 0; step < 40; step++) {
      store.transact((tx) => Array.from({ length: random.pick([1, 1, 3, 10]) }, () => write(tx)));
      await expect.poll(shown, often).toEqual(store.read(list));
      await expect.poll(() => client.peek(query('cards')).value.length, often).toBe(shown().length);
    }
  });

  it('is rebuilt neither on the server nor on the client when a row moves', async () => {
    const { store, shown } = await synced(query('cards', { orderBy: { rank: 'asc' } }), 200);
    const copies = vi.spyOn(Operator.prototype, 'shown');
    onTestFinished(() => copies.mockRestore());
    store.transact((tx) => tx.cards.update(150, { rank: -1 }));
    await expect.poll(() => shown()[0], often).toMatchObject({ id: 150 });
    expect(copies).toHaveBeenCalledTimes(0);
  });
});

describe('a long queue of commands', () => {
  it.each<[string, List, number]>([
    ['with a limit', newest, 1],
    ['with a limit and a relation', query('cards', { limit: 5, with: { owner: true } }), 1],
    ['without a limit', query('cards'), 0],
  ])('is not searched for the result of a query %s', (_, list, expected) => {
    let visited = 0;
    function* changesOf(name: string) {
      if (name !== 'cards') return;
      for (let id = 0; id < 1000; id++) {
        visited++;
        yield { before: undefined, after: card(id) };
      }
    }
    const selection = selectionOf(list)!;
    const mirrors = new Map(Object.keys(tables).map((name) => [name, mirrorTable(name, tables, [], () => true)]));
    const result = createStore({ tables }).read((view) => {
      const coverage = new Coverage(view, [selection], mirrors, 1);
      return new OptimisticResult(selection, [], view, coverage, changesOf, undefined);
    });
    expect([result.isComplete, visited]).toEqual([true, expected]);
  });

  it('leaves an earlier status as it was', async () => {
    const { client } = await synced(newest, 1);
    client.disconnect();
    const statuses = [1, 2, 3].map((id) => (client.run('add', id).catch(() => {}), client.status));
    expect(statuses.map(({ waiting }) => waiting.length)).toEqual([1, 2, 3]);
  });

  it('does not run again after each request that sends a part of it', async () => {
    const { store, client, local, shown } = await synced(newest, 1);
    client.disconnect();
    const answers = Array.from({ length: 1500 }, (_, i) => client.run('add', i + 1));
    // No delay ends, however slow the machine is.
    const { setTimeout } = globalThis;
    const timers = vi
      .spyOn(globalThis, 'setTimeout')
      .mockImplementation((act, ms = 0) => setTimeout(act, ms > 50 && ms <= 150 ? 60_000 : ms));
    onTestFinished(() => timers.mockRestore());
    const totals: number[] = [];
    client.statusChanges().subscribe(() => totals.push(local.runs));
    client.reconnect();
    await Promise.all(answers);
    expect(shown()).toEqual(store.read(newest));
    // Only the first state of the stream may run more than 500 again.
    const reruns = totals.slice(1).map((total, i) => total - totals[i]!);
    expect(reruns.filter((count) => count > 500).length).toBeLessThanOrEqual(1);
  });

  /** A client that is online, but has 600 commands that do not reach the server. */
  async function stuck() {
    const parts = await synced(newest, 1);
    parts.network.holdsCommands = true;
    for (let id = 1; id <= 600; id++) parts.client.run('add', id).catch(() => {});
    return parts;
  }

  it('delays the changes of others only for a while', async () => {
    const { store, shown } = await stuck();
    for (const id of [1000, 1001]) {
      store.transact((tx) => tx.cards.insert(card(id)));
      await expect.poll(() => shown()[0], often).toEqual(card(id));
    }
  });

  it('does not lose a delayed change when the stream ends', async () => {
    const { store, handler, shown } = await stuck();
    const { setTimeout } = globalThis;
    // The stream ends during the delay, which is 60 ms.
    const timers = vi.spyOn(globalThis, 'setTimeout').mockImplementation((act, ms) => {
      if (ms === 60) handler.close();
      return setTimeout(act, ms === 60 ? 60_000 : ms);
    });
    onTestFinished(() => timers.mockRestore());
    store.transact((tx) => tx.cards.insert(card(1000)));
    await expect.poll(() => shown()[0], often).toEqual(card(1000));
  });
});
