/** What a program can rely on in a folder and in PostgreSQL alike. docs/reference/deployments.md lists what differs. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';

import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { decideOn, decider, effects, event, openStore, schedule, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { sql } from '../../support/databases/postgres-server.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { useSmallRuns } from '../../support/logs/small-runs.js';
import { readNamedUpTo } from '../../support/stores/named-reader.js';

const cards = table(z.object({ id: z.string(), owner: z.string(), n: z.number() }), { primaryKey: 'id' });
const tables = { cards, ...sessionTables() };
const events = {
  Paid: event(z.object({ n: z.number() }), { personal: [] }),
  Due: event(z.object({}), { personal: [] }),
};
const total = decider({
  initialState: () => 0,
  evolve: (sum, { data }: { type: 'Paid'; data: { n: number } }) => sum + data.n,
  decide: (n: number) => ({ type: 'Paid' as const, data: { n } }),
});

/** The offsets of the batches of the card `rare`, among 100. Batch n has the time n seconds. */
const RARE = [1, 30, 60];

const root = suiteFolder();
const databaseUrl = await createDatabase();
beforeEach(useSmallRuns);

const LOGS = {
  'a folder': (name: string) => fileLog({ dir: join(root, name), segmentBytes: 2000, fsync: 'never' }),
  PostgreSQL: (name: string) => postgresLog({ connectionString: databaseUrl, name }),
};

describe.each(Object.entries(LOGS))('an old store in %s', (_, logOf) => {
  let name: string;
  async function open(options = {}) {
    const errors: unknown[] = [];
    const onError = (error: unknown) => errors.push(error);
    const store = await openStore({
      tables,
      events,
      log: logOf(name),
      keep: { batches: 5 },
      environment: 'test',
      retain: 'all',
      onError,
      ...options,
    });
    onTestFinished(async () => {
      await store.close();
      expect(errors).toEqual([]);
    });
    return store;
  }
  type Store = Awaited<ReturnType<typeof open>>;
  const offsetsOf = async (store: Store, id: string) => (await store.history('cards', id)).map(({ offset }) => offset);

  beforeEach(async () => {
    name = randomUUID();
    const time = { now: 0 };
    await using store = await open({ clock: () => time.now });
    for (let n = 1; n <= 100; n++) {
      const id = RARE.includes(n) ? 'rare' : 'busy';
      time.now = 1000 * n;
      await store.transact((tx) => {
        tx.cards.put({ id, owner: `${id}@example.org`, n });
        tx.emit('Paid', { n }, { stream: id });
      });
      if (n % 25 === 0) await store.saveSnapshot();
    }
  });

  it.each([false, true])('has its rows, streams and states, with readOnly: %s', async (readOnly) => {
    const store = await open({ readOnly });
    expect(await offsetsOf(store, 'rare')).toEqual(RARE);
    expect(await Array.fromAsync(store.stream('rare').read(), ({ offset }) => offset)).toEqual(RARE);
    expect((await store.asOf(59)).cards.get('rare')?.n).toBe(30);
    expect((await store.asOf(new Date(42_500))).cards.get('busy')?.n).toBe(42);
    expect(await store.diff(29, 30)).toMatchObject([{ before: { n: 1 }, after: { n: 30 } }]);
    expect((await store.firstWhere((db) => db.cards.get('rare')?.n === 60))?.offset).toBe(60);
  });

  it('runs a decider on an old stream, in a served command and in `transactAsync`', async () => {
    const store = await open();
    const pay = commandOn(tables, events).forUser()(z.number(), (tx, n) => decideOn(tx, 'rare', total, n).state, {
      allow: true,
    });
    const handler = serve(store, { commands: { pay }, authenticate: () => ({ user: { id: 'ada' } }) });
    onTestFinished(() => handler.close());
    const body = JSON.stringify({ id: 'c1', name: 'pay', input: 9 });
    const headers = { 'content-type': 'application/json' };
    const answer = await handler(new Request('http://127.0.0.1/commands', { method: 'POST', headers, body }));
    expect(await answer.json()).toMatchObject({ value: 100 });
    expect((await store.transactAsync((tx) => decideOn(tx, 'rare', total, 1).state)).result).toBe(101);
  });

  it('runs a decider on an old stream in `transact`, in the order of the calls', async () => {
    const store = await open();
    const pay = async (n: number) => (await store.transact((tx) => decideOn(tx, 'rare', total, n).state)).result;
    expect(await Promise.all([pay(9), pay(1), pay(20)])).toEqual([100, 101, 121]);
  });

  it('erases from its history, also for a reader', async () => {
    const store = await open();
    const reader = await open({ readOnly: true });
    await offsetsOf(reader, 'rare');
    await store.erase({ table: 'cards', key: 'rare' }, { fields: { owner: 'gone' } });
    await reader.waitFor(store.head);
    const history = await store.history('cards', 'rare');
    expect(history.map(({ after }) => after?.owner)).toEqual(['gone', 'gone', 'gone', 'gone']);
    expect(await reader.history('cards', 'rare')).toEqual(history);
  });

  it('finds a row by the key that a migration gives it', async () => {
    const store = await open({
      migrate: { cards: { 2: (row: { id: string }) => ({ ...row, id: `card-${row.id}` }) } },
    });
    expect([await offsetsOf(store, 'card-rare'), await offsetsOf(store, 'rare')]).toEqual([RARE, []]);
  });

  it('holds batches for a consumer across a restart, and deletes them when it is removed', async () => {
    const first = await open();
    await readNamedUpTo(first, { name: 'audit', from: 1 }, 20);
    await first.close();
    const store = await open({ retain: { batches: 10 } });
    await store.saveSnapshot();
    expect(await readNamedUpTo(store, { name: 'audit' })).toBe(20);
    await store.removeConsumer('audit');
    await store.transact((tx) => tx.cards.delete('busy'));
    await store.saveSnapshot();
    await expect(store.history('cards', 'rare', { from: 20 })).rejects.toMatchObject({ code: 'OffsetCompacted' });
  });

  it('fires a timer that became due while it was closed, and delivers its effect once', async () => {
    const delivered: unknown[] = [];
    const remind = effects({ name: 'remind', events, on: { Due: ({ data }) => void delivered.push(data) } });
    const before = Date.now() - 60_000;
    const first = await open({ effects: [remind], clock: () => before });
    await first.transact((tx) => schedule(tx, 'Due', {}, { at: before + 30_000, key: 'due' }));
    await first.close();
    const second = await open({ effects: [remind] });
    await expect.poll(() => delivered).toHaveLength(1);
    await second.effects.idle();
    await second.close();
    await (await open({ effects: [remind] })).effects.idle();
    expect(delivered).toHaveLength(1);
  });
});

it('reports blocks that were deleted from the middle of a log in PostgreSQL as damage', async () => {
  const log = LOGS.PostgreSQL('gap');
  await using store = await openStore({ tables, log, keep: { batches: 5 }, retain: 'all', onError: () => undefined });
  for (let n = 1; n <= 30; n++) await store.transact((tx) => tx.cards.put({ id: 'busy', owner: '', n }));
  await store.history('cards', 'busy');
  await sql(databaseUrl, "delete from memoir_blocks where log = 'gap' and index = 10");
  await expect(store.history('cards', 'busy')).rejects.toMatchObject({ code: 'Damaged' });
});
