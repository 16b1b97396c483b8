import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, projection, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import type { OpenOptions, Tables, Upgrade } from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('NameSuspicious', 'QuotaNearlyReached', 'QuotaReached');

const oldCustomers = table(t.strict({ id: t.string, name: t.string, street: t.string }), { primaryKey: 'id' });
const oldTables = { customers: oldCustomers, notes: table(t.strict({ no: t.Int }), { primaryKey: 'no' }) };

const addresses = table(t.strict({ customer: t.string, street: t.string }), { primaryKey: 'customer' });
const customers = table(t.strict({ id: t.string, title: t.string, address: t.string }), {
  primaryKey: 'id',
  fields: { title: { aliases: ['name'], default: '' }, address: { default: '' } },
  references: { address: { fields: ['address'], to: () => addresses } },
});
const tables = { customers, addresses };

const split = (portions?: { of: 'customers'; rows: number }) => {
  const calls: number[] = [];
  const one = upgrade({
    name: 'addresses',
    from: { customers: oldCustomers },
    to: tables,
    ...(portions && { portions }),
    run(old, tx, rows) {
      calls.push(rows.length);
      for (const { id, street } of portions === undefined ? old.customers.scan() : rows) {
        tx.addresses.put({ customer: id, street });
        tx.customers.update(id, { address: id });
      }
    },
  });
  return { one, calls };
};

const IDS = ['a', 'b', 'c', 'd', 'e'];
const expected = IDS.map((id) => ({ id, title: `name of ${id}`, address: id }));

/** A log in which an older release has written. */
async function oldLog(): Promise<MemoryMedium> {
  const medium = new MemoryMedium();
  const store = await openStore({ tables: oldTables, log: medium.plan() });
  for (const id of IDS)
    await store.transact((tx) => tx.customers.insert({ id, name: `name of ${id}`, street: `street of ${id}` }));
  await store.close();
  return medium;
}

const open = async (medium: MemoryMedium, upgrades: readonly Upgrade[], more = {}) => {
  const store = await openStore({ tables, log: medium.plan(), upgrades, ...more });
  onTestFinished(() => store.close());
  return store;
};

async function reopen<S extends Tables>(medium: MemoryMedium, options: Omit<OpenOptions<S>, 'log'>) {
  const store = await openStore({ ...options, log: medium.plan() });
  await store.close();
  return store.head;
}

describe('an upgrade of a log', () => {
  it('moves data that the present tables no longer have, once and in one transaction', async () => {
    const medium = await oldLog();
    const { one, calls } = split();
    const store = await open(medium, [one]);
    expect([...store.now().customers.scan()]).toEqual(expected);
    expect([...store.now().addresses.scan()]).toEqual(IDS.map((id) => ({ customer: id, street: `street of ${id}` })));
    expect(store.head).toBe(6);
    expect((await store.batch(6)).meta).toEqual({ upgrade: 'addresses' });
    await store.saveSnapshot();
    await store.close();
    expect(await reopen(medium, { tables, upgrades: [one] })).toBe(6);
    expect(calls).toEqual([0]);
  });

  it('does not run on a new log, now or later', async () => {
    const medium = new MemoryMedium();
    const { one, calls } = split();
    expect(await reopen(medium, { tables, upgrades: [one] })).toBe(0);
    const store = await open(medium, [one]);
    await store.transact((tx) => tx.addresses.insert({ customer: 'a', street: 's' }));
    await store.close();
    expect(await reopen(medium, { tables, upgrades: [one] })).toBe(1);
    expect(calls).toEqual([]);
  });

  it('changes nothing if it throws, so that the older release can go on', async () => {
    const medium = await oldLog();
    const failing = upgrade({
      name: 'failing',
      from: { customers: oldCustomers },
      to: tables,
      run(_, tx) {
        tx.addresses.insert({ customer: 'a', street: 's' });
        throw new Error('no such street');
      },
    });
    await expect(open(medium, [failing])).rejects.toThrow('no such street');
    expect(await reopen(medium, { tables: oldTables })).toBe(5);
  });

  it('changes nothing if rows would then refer to missing ones', async () => {
    const medium = await oldLog();
    const partial = upgrade({
      name: 'partial',
      from: { customers: oldCustomers },
      to: tables,
      run(_, tx) {
        tx.addresses.insert({ customer: 'a', street: 's' });
        tx.customers.update('a', { address: 'a' });
      },
    });
    await expect(open(medium, [partial])).rejects.toMatchObject({ reason: 'ReferenceViolation', actual: 4 });
    expect(await reopen(medium, { tables: oldTables })).toBe(5);
  });

  it('changes nothing if a limit would be exceeded', async () => {
    const medium = await oldLog();
    const exceeded = { reason: 'QuotaExceeded', limit: 7, actual: 5, requested: 5 };
    await expect(open(medium, [split().one], { limits: { rows: 7 } })).rejects.toMatchObject(exceeded);
    expect(await reopen(medium, { tables: oldTables })).toBe(5);
  });

  it('reads tables and fields that the store drops', async () => {
    const medium = await oldLog();
    const log = medium.plan({ snapshotEvery: { batches: 1 }, keep: { batches: 1 } });
    const more = { drop: ['notes', 'customers.street'], retain: { batches: 1 }, log };
    const { one } = split({ of: 'customers', rows: 2 });
    const again = upgrade({
      name: 'again',
      from: { customers: oldCustomers },
      to: tables,
      run: (old, tx) => {
        for (const { id, street } of old.customers.scan()) tx.customers.update(id, { title: street });
      },
    });
    const store = await open(medium, [one, again], more);
    expect(store.now().customers.get('e')).toEqual({ id: 'e', title: 'street of e', address: 'e' });
    expect(medium.snapshots.size).toBe(0);
  });

  it('reads a log that has only tables which are no longer defined', async () => {
    const medium = await oldLog();
    const to = { people: table(t.strict({ name: t.string }), { primaryKey: 'name' }) };
    const rename = upgrade({
      name: 'people',
      from: oldTables,
      to,
      run: (old, tx) => void [...old.customers.scan()].map(({ name }) => tx.people.insert({ name })),
    });
    const store = await openStore({ tables: to, log: medium.plan(), upgrades: [rename] });
    expect(store.now().people.size).toBe(5);
    await store.close();
  });

  it('gives each upgrade the old state, and what the ones before it have written', async () => {
    const medium = await oldLog();
    const from = { customers: oldCustomers };
    const seen: unknown[] = [];
    const second = upgrade({
      name: 'second',
      from,
      to: tables,
      run: (old, tx) => void seen.push(old.customers.get('a')?.name, tx.customers.get('a')?.address, old.offset),
    });
    const store = await open(medium, [split({ of: 'customers', rows: 3 }).one, second]);
    expect(seen.slice(0, 3)).toEqual(['name of a', 'a', 5]);
    expect(seen.slice(3)).toEqual(seen.slice(0, 3));
    expect(store.head).toBe(8);
  });

  it('reads rows that older releases have migrated', async () => {
    const medium = await oldLog();
    const shout = { customers: { 2: (row: { name: string }) => ({ ...row, name: row.name.toUpperCase() }) } };
    const older = await openStore({ tables: oldTables, log: medium.plan(), migrate: shout });
    await older.transact((tx) => tx.customers.update('b', { street: 's' }));
    await older.close();

    const to = { customers: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
    const names: string[] = [];
    const reading = (options: object) =>
      openStore({
        tables: to,
        log: medium.plan(),
        migrate: { customers: { 2: ({ id }: { id: string }) => ({ id }) } },
        upgrades: [
          upgrade({
            name: 'read',
            from: { customers: oldCustomers },
            to,
            ...options,
            run: (old) => void names.push(...Array.from(old.customers.scan(), ({ name }) => name)),
          }),
        ],
      });
    await expect(reading({})).rejects.toMatchObject({
      code: 'SchemaIncompatible',
      message: expect.stringMatching(/^the upgrade read: .* newer than version 1/),
    });
    await (await reading({ migrate: shout })).close();
    expect(names).toEqual(IDS.map((id) => `NAME OF ${id.toUpperCase()}`));
  });

  it('sees expired rows, which are deleted afterwards', async () => {
    const medium = new MemoryMedium();
    const session = { id: t.Int, until: t.number };
    const oldSessions = table(t.strict({ ...session, user: t.string }), { primaryKey: 'id' });
    const older = await openStore({ tables: { sessions: oldSessions }, log: medium.plan() });
    await older.transact((tx) => [1, 2, 3].map((id) => tx.sessions.insert({ id, until: 1e12, user: 'ada' })));
    await older.close();
    const newer = {
      sessions: table(t.strict({ ...session, by: t.string }), {
        primaryKey: 'id',
        fields: { by: { default: '' } },
        expires: 'until',
      }),
    };
    const names: (string | undefined)[] = [];
    const rename = upgrade({
      name: 'users',
      from: { sessions: oldSessions },
      to: newer,
      portions: { of: 'sessions', rows: 2 },
      run(_, tx, rows) {
        for (const { id, user } of rows) names.push(tx.sessions.update(id, { by: user }).by);
      },
    });
    const store = await openStore({ tables: newer, log: medium.plan(), upgrades: [rename] });
    expect(names.slice(3)).toEqual(['ada', 'ada', 'ada']);
    await expect.poll(() => store.now().sessions.size).toBe(0);
    await store.close();
  });

  it.each([Promise.resolve(), { _tag: 'Left', left: 1 }, () => 1])('refuses the result %o', async (result) => {
    const late = upgrade({ name: 'late', from: { customers: oldCustomers }, to: tables, run: () => result as never });
    const code = result instanceof Promise ? 'AsyncBody' : 'ResultRefused';
    await expect(open(await oldLog(), [late])).rejects.toMatchObject({ code });
  });

  it('updates projections, and those that are new', async () => {
    const medium = await oldLog();
    const counted = projection({
      name: 'streets',
      sources: { addresses },
      tables: { streets: table(t.strict({ street: t.string }), { primaryKey: 'street' }) },
      on: { changes: { addresses: (tx, { after }) => after && void tx.streets.put({ street: after.street }) } },
    });
    const store = await openStore({ tables, log: medium.plan(), upgrades: [split().one], projections: [counted] });
    expect(store.now().streets.size).toBe(5);
    store.check();
    await store.close();
  });
});

describe('an upgrade in portions', () => {
  const portions = { of: 'customers', rows: 2 } as const;

  it('processes all rows, with one transaction for each portion', async () => {
    const { one, calls } = split(portions);
    const store = await open(await oldLog(), [one]);
    // The first time is a rehearsal.
    expect(calls).toEqual([2, 2, 1, 2, 2, 1]);
    expect([...store.now().customers.scan()]).toEqual(expected);
    expect(store.head).toBe(8);
  });

  it('changes nothing if the last portion, or a later upgrade, throws', async () => {
    const medium = await oldLog();
    const late = (name: string, run: () => undefined) =>
      upgrade({ name, from: { customers: oldCustomers }, to: tables, portions, run });
    let calls = 0;
    const last = late('last', () => {
      if (++calls === 3) throw new Error('the last portion');
      return undefined;
    });
    const later = late('later', () => {
      throw new Error('a later upgrade');
    });
    await expect(open(medium, [last])).rejects.toThrow('the last portion');
    await expect(open(medium, [split().one, later])).rejects.toThrow('a later upgrade');
    const more = { limits: { rows: 9 } };
    await expect(open(medium, [split(portions).one], more)).rejects.toMatchObject({ reason: 'QuotaExceeded' });
    expect(await reopen(medium, { tables: oldTables })).toBe(5);
  });

  it('does not run for a table without rows', async () => {
    const medium = new MemoryMedium();
    const older = await openStore({ tables: oldTables, log: medium.plan() });
    await older.transact((tx) => tx.notes.insert({ no: 1 }));
    await older.close();
    const { one, calls } = split(portions);
    expect(await reopen(medium, { tables, upgrades: [one], retired: ['notes'] })).toBe(2);
    expect(calls).toEqual([]);
  });

  /** A log that has failed after two portions. */
  async function interrupted(): Promise<MemoryMedium> {
    const medium = await oldLog();
    let calls = 0;
    const failing = upgrade({
      name: 'addresses',
      from: { customers: oldCustomers },
      to: tables,
      portions,
      run(old, tx, rows) {
        if (++calls === 6) medium.fault = 'lost';
        for (const { id, street } of rows) tx.addresses.insert({ customer: id, street });
        for (const { id } of rows) tx.customers.update(id, { address: id, title: old.customers.getOrThrow(id).name });
      },
    });
    await expect(open(medium, [failing])).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect(medium.entries.length).toBe(7);
    return medium;
  }

  it('continues where the last process has ended', async () => {
    const { one, calls } = split(portions);
    const store = await open(await interrupted(), [one]);
    expect(calls).toEqual([1]);
    expect([...store.now().customers.scan()]).toEqual(expected);
  });

  it('starts again if a program without the upgrade has written since', async () => {
    const medium = await interrupted();
    const Loose = t.intersection([t.strict({ id: t.string }), t.partial({ name: t.string, street: t.string })]);
    const loose = table(Loose, { primaryKey: 'id', fields: { street: { aliases: ['street'] } } });
    const retired = ['customers.address', 'addresses'];
    const older = await openStore({ tables: { customers: loose }, retired, log: medium.plan() });
    await older.transact((tx) => tx.customers.update('a', { street: 'another' }));
    await older.close();
    const ids: string[][] = [];
    const tolerant = upgrade({
      name: 'addresses',
      from: { customers: loose },
      to: tables,
      portions,
      run(_, tx, rows) {
        ids.push(rows.map(({ id }) => id));
        for (const { id, street = '' } of rows) tx.addresses.put({ customer: id, street });
        for (const { id } of rows) tx.customers.update(id, { address: id });
      },
    });
    const store = await open(medium, [tolerant]);
    expect(ids.slice(3)).toEqual([['a', 'b'], ['c', 'd'], ['e']]);
    expect(store.now().addresses.get('a')?.street).toBe('another');
  });

  it('says how to make transactions smaller', async () => {
    const medium = await oldLog();
    const more = { batchBytesMax: 300 };
    const message = (advice: string) => ({
      code: 'BatchTooLarge',
      message: `the upgrade addresses changes too much in one transaction: ${advice}`,
    });
    await expect(open(medium, [split().one], more)).rejects.toMatchObject(message('give it `portions`'));
    const { one } = split({ of: 'customers', rows: 5 });
    await expect(open(medium, [one], more)).rejects.toMatchObject(message('lower `portions.rows`'));
  });
});

describe('an upgrade of a snapshot', () => {
  const snapshot = async () => {
    const store = createStore({ tables: oldTables });
    for (const id of IDS) store.transact((tx) => tx.customers.insert({ id, name: `name of ${id}`, street: 's' }));
    return readSnapshot(await store.snapshot().toBytes());
  };

  it('runs when a store in memory starts from it', async () => {
    const { one, calls } = split({ of: 'customers', rows: 2 });
    const store = createStore({ tables, upgrades: [one], snapshot: await snapshot(), drop: ['customers.street'] });
    expect([...store.now().customers.scan()]).toEqual(expected);
    const again = await readSnapshot(await store.snapshot().toBytes());
    expect(createStore({ tables, upgrades: [one], snapshot: again }).head).toBe(8);
    expect(calls).toEqual([2, 2, 1]);
  });

  it('runs before it becomes the first state of a log', async () => {
    const medium = new MemoryMedium();
    const store = await open(medium, [split().one], { snapshot: await snapshot() });
    expect([...store.now().customers.scan()]).toEqual(expected);
    expect([store.head, medium.entries.length]).toEqual([6, 0]);
  });

  it('does not run in a restore, which is refused', async () => {
    const { one } = split();
    const store = createStore({ tables, upgrades: [one] });
    const refused = { code: 'SchemaIncompatible', reasons: ['the upgrade addresses has not run on the snapshot'] };
    await expect(store.restore(await snapshot())).rejects.toMatchObject(refused);
    const older = createStore({ tables: oldTables });
    older.transact((tx) => tx.notes.insert({ no: 1 }));
    await expect(store.restore(await older.snapshot().toBytes())).rejects.toMatchObject(refused);
    const upgraded = createStore({ tables, upgrades: [one], snapshot: await snapshot() });
    await store.restore(await upgraded.snapshot().toBytes());
    expect(store.now().customers.size).toBe(5);
  });
});
