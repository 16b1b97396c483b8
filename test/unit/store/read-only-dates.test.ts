// Stored Dates are read-only, however they have entered a store.
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as z from 'zod';

import { connect } from '../../../src/entries/client.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { createStore, event, openReplica, openStore, projection, readAt } from '../../../src/entries/index.js';
import { readSnapshot, table, type Transaction } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables } from '../../../src/entries/server.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { SEGMENT_BATCHES } from '../../../src/log/memory/memory-log.js';
import { guarded } from '../../../src/platform/runtime/purity-guard.js';
import { expectMutableDates, expectReadOnlyDates } from '../../support/assertions/read-only-dates.js';
import { idle } from '../../support/async/background-work.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { watch } from '../../support/servers/synced-desk.js';
import { olderRules } from '../../support/stores/older-rules.js';
import { eraseAsAdvised } from '../../support/stores/erase-as-advised.js';

const Loan = z.object({ id: z.int(), due: z.date(), reminders: z.array(z.object({ on: z.date() })) });
const Day = z.object({ day: z.date() });
const tables = { loans: table(Loan, { primaryKey: 'id' }), days: table(Day, { primaryKey: 'day' }) };
const events = { Lent: event(Day, { personal: [] }) };
const loan = (id: number, time = 1) => ({ id, due: new Date(time), reminders: [{ on: new Date(time) }] });

interface Writable {
  transact(body: (tx: Transaction<typeof tables, typeof events>) => void, options: { meta: { on: Date } }): unknown;
}

/** Writes two batches, with Dates in rows, keys, events and `meta`. The second one updates the loan of the first. */
async function filled<S extends Writable>(store: S): Promise<S> {
  for (const time of [1, 2]) {
    const day = new Date(time);
    await store.transact(
      (tx) => {
        tx.loans.put(loan(1, time));
        tx.days.put({ day });
        tx.emit('Lent', { day }, { stream: 'loan-1' });
      },
      { meta: { on: day } },
    );
    expectMutableDates(day);
  }
  return store;
}

/** A projection that collects the arguments of its folds, and the rows that they write. */
function recording(seen: unknown[]) {
  return projection({
    name: 'lent',
    sources: tables,
    events,
    tables: { lent: table(Day, { primaryKey: 'day' }) },
    on: {
      changes: { loans: (_, change) => void seen.push(change), days: (_, change) => void seen.push(change) },
      Lent: (tx, lent, batch) => void seen.push(lent, batch.meta, tx.lent.put(lent.data)),
    },
  });
}

describe('a stored Date', () => {
  const stored = () => createStore({ tables }).transact((tx) => tx.loans.insert(loan(1))).result.due;

  it('refuses every setter, with the remedy', () => {
    const due = stored();
    for (const name of Object.getOwnPropertyNames(Date.prototype).filter((one) => one.startsWith('set')))
      expect(() => due[name as 'setTime'](5)).toThrow(/read-only: modify a copy, `new Date\(date\)`/);
    expect(due).toStrictEqual(new Date(1));
  });

  it('has mutable copies', () => {
    const due = stored();
    expect(due.constructor).toBe(Date);
    expectMutableDates(new Date(due), structuredClone(due));
  });

  it('has a constructor that the purity guard covers', () => {
    const due = stored();
    const batch = { at: 5, random: () => 0 };
    expect(guarded({ batch }, () => new (due.constructor as DateConstructor)().getTime())).toBe(5);
  });

  it('is an instance of a fake Date', () => {
    onTestFinished(() => void vi.useRealTimers());
    vi.setSystemTime(5);
    expect(stored()).toBeInstanceOf(Date);
    expectReadOnlyDates(stored());
  });

  it('needs no copy of its row', () => {
    const indexed = new Set<unknown>();
    const byDue = {
      by: (row: z.infer<typeof Loan>) => {
        indexed.add(row);
        return [row.due] as const;
      },
    };
    const loans = table(Loan, { primaryKey: 'id', indexes: { byDue } });
    const store = createStore({ tables: { loans } });
    store.transact((tx) => tx.loans.insert(loan(1)));
    expect(indexed.has(store.now().loans.get(1))).toBe(true);
  });

  it('stays read-only in the watched copy of a row with bytes', async () => {
    const scans = table(Day.extend({ image: z.instanceof(Uint8Array) }), { primaryKey: 'day' });
    const store = createStore({ tables: { scans } });
    const { result } = store.transact((tx) => tx.scans.insert({ day: new Date(1), image: Uint8Array.of(1) }));
    await Promise.resolve();
    expectReadOnlyDates(result);
  });
});

describe('Dates are read-only', () => {
  const options = { tables, events };

  it('after a write, but not in the row of the caller or of the callback of update', () => {
    const given = loan(1);
    createCoreStore({ tables }).transact((tx) => {
      expectReadOnlyDates(tx.loans.insert(given), tx.loans.update(1, { due: new Date(2) }));
      tx.loans.update(1, (row) => {
        expectMutableDates(given, row);
        row.due.setTime(3);
        return row;
      });
      expectReadOnlyDates(tx.loans.get(1));
      expect(tx.loans.get(1)!.due).toEqual(new Date(3));
    });
  });

  it('in an asynchronous transaction', async () => {
    const batch = await createStore(options).transactAsync(async (tx) => {
      await Promise.resolve();
      expectReadOnlyDates(tx.loans.insert(loan(1)), tx.emit('Lent', { day: new Date(1) }));
    });
    expectReadOnlyDates(batch);
  });

  it('in changes, live queries, history and folds', async () => {
    const seen: unknown[] = [];
    const store = createStore({ ...options, projections: [recording(seen)] });
    const changed = firstValueFrom(store.changes());
    await filled(store);
    const live = await firstValueFrom(store.live((db) => db.loans.get(1)));
    expectReadOnlyDates(seen, await changed, live, store.history('loans', 1), store.diff(0, 2));
  });

  it.each([{}, { streamsAsState: ['loan-'] }])('in event streams with %j', async (streams) => {
    const store = await filled(createStore({ ...options, ...streams }));
    store.transact((tx) => {
      tx.emit('Lent', { day: new Date(3) }, { stream: 'loan-1' });
      expectReadOnlyDates([...tx.stream('loan-1').read()]);
    });
    expectReadOnlyDates([...store.stream('loan-1').read()]);
  });

  it('from a snapshot', async () => {
    const snapshot = await readSnapshot(await (await filled(createStore(options))).snapshot().toBytes());
    const restored = createStore(options);
    await restored.restore(snapshot);
    for (const store of [restored, createStore({ ...options, snapshot })])
      expectReadOnlyDates(store.now().loans.get(1), store.now().days.first(), store.lastBatch());
  });

  it.each([false, true])('from a folder, also in followers and builds (snapshot: %s)', async (hasSnapshot) => {
    const log = fileLog({ dir: testFolder() });
    {
      await using earlier = await filled(await openStore({ ...options, log }));
      if (hasSnapshot) await earlier.saveSnapshot();
    }
    for (const readOnly of [false, true]) {
      await using store = await openStore({
        ...options,
        log,
        keep: { batches: 0 },
        retain: 'all',
        readOnly: readOnly as false,
      });
      expectReadOnlyDates(store.now().loans.get(1), await readAt(store, 1, (db) => db.loans.get(1)));
      for (const filter of [{}, { tables: ['days'] }, { events: ['Lent'] }] as const)
        expectReadOnlyDates(await firstValueFrom(store.changes({ from: 1, ...filter })));
      const seen: unknown[] = [];
      const follower = await store.project(recording(seen));
      expectReadOnlyDates(seen, follower.now().lent.first());
    }
    const seen: unknown[] = [];
    await using built = await openStore({ ...options, log, projections: [recording(seen)] });
    expectReadOnlyDates(seen, built.now().lent.first());
  });

  it('from another writer of a shared log', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'loans', writers: 'many' });
    await using store = await openStore({ ...options, log, retain: 'all' });
    await using other = await openStore({ ...options, log, retain: 'all' });
    await filled(other);
    await expect.poll(() => store.head).toBe(2);
    expectReadOnlyDates(store.now().loans.get(1), store.lastBatch());
  });

  it('in a replica, but not in the batches that it is given', async () => {
    const source = await filled(createStore(options));
    const given = [1, 2].map((offset) => structuredClone(source.batch(offset)));
    const replica = openReplica(options);
    for (const batch of given) replica.apply(batch);
    expectReadOnlyDates(replica.store.now().loans.get(1), replica.store.lastBatch());
    expectMutableDates(given);
  });

  it('from checkpoints and encoded batches', async () => {
    const history = { batches: 0, checkpointEvery: 1000 };
    const store = await filled(createStore({ ...options, keep: 'all', history }));
    // The newest four segments are not encoded.
    while (store.head <= 5 * SEGMENT_BATCHES) {
      store.transact((tx) => tx.loans.put({ ...loan(2, store.head), reminders: [] }));
      if (store.head % SEGMENT_BATCHES === 0) await idle();
    }
    expect(store.batch(2).changes[0]!.before).not.toBe(store.batch(2).changes[0]!.before);
    expectReadOnlyDates(store.batch(2), await readAt(store, SEGMENT_BATCHES, (db) => [...db.loans.scan()]));
    using past = store.asOf(2 * SEGMENT_BATCHES);
    expectReadOnlyDates([...past.loans.scan()]);
  });

  it('after an erasure', async () => {
    // The erasure warns that other fields have the same time.
    const store = await filled(createStore({ ...options, onError() {} }));
    const due = new Date(0);
    await eraseAsAdvised(store, { table: 'loans', key: 1 }, { fields: { due } });
    expectReadOnlyDates(store.now().loans.get(1), await readAt(store, 1, (db) => db.loans.get(1)), store.batch(2));
    expectMutableDates(due);
  });

  it('in a fork, and after a merge or an undo', async () => {
    const store = await filled(createStore(options));
    using fork = await store.fork();
    expectReadOnlyDates(fork.transact((tx) => tx.loans.put(loan(1, 3))));
    await store.merge(fork);
    expectReadOnlyDates(store.lastBatch());
    store.undo(store.head);
    expectReadOnlyDates(store.lastBatch());
  });

  it('in a fork with its own tables, but not in its parent with the entries of 0.12', async () => {
    const store = await filled(createStore({ ...options, ...olderRules({ readOnlyDates: false }) }));
    const seen: unknown[] = [];
    using fork = await store.fork({ ...options, projections: [recording(seen)] });
    expectReadOnlyDates(seen, fork.now().loans.get(1), await readAt(fork, 1, (db) => db.loans.get(1)));
    expectMutableDates(store.now().loans.get(1), store.batch(1), store.batch(2));
  });

  it('in a tenant that is opened again', async () => {
    await using stores = await openStores({ ...options, logs: fileLogs({ dir: testFolder() }), openMax: 1 });
    for (const name of ['a', 'b'])
      await stores.use(name, async (store) => void (await filled(store)), { create: true });
    expectReadOnlyDates(await stores.use('a', (store) => store.read((db) => db.loans.get(1))));
  });

  it('on a client', async () => {
    const user = { id: 'ada' };
    const commands = { put: commandOn(tables).forUser()(Loan, (tx, row) => void tx.loans.put(row), { allow: true }) };
    const store = createStore({ ...options, tables: { ...tables, ...sessionTables() } });
    store.transact((tx) => tx.loans.put(loan(1)));
    const access = { loans: { read: true, past: true }, days: { read: true } } as const;
    const handler = serve(store, { commands, access, authenticate: () => ({ user }) });
    const fetch: typeof globalThis.fetch = (url, init) => handler(new Request(url, init));
    const client = connect({ url: 'http://localhost/', fetch, tables, commands, user });
    onTestFinished(async () => {
      await client.close();
      handler.close();
    });
    const rows = watch(client.live(queryOn(tables)('loans')));
    const groups = watch(client.live(queryOn(tables)('loans', { groupBy: ['due'] })));
    const history = watch(client.history('loans', 1));
    await expect.poll(() => [rows, groups, history].some((one) => one.last().isLoading)).toBe(false);
    const given = loan(2);
    const running = client.run('put', given);
    expectReadOnlyDates(rows.last().value[0], rows.last().value[1], groups.last(), history.last());
    await running;
    expectMutableDates(given);
  });
});
