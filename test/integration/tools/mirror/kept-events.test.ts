import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { commandOn } from '../../../../src/entries/commands.js';
import { createStore, event, openStore, readSnapshot, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { ALL, bank } from '../../../support/mirror/bank.js';
import { pay } from '../../../support/mirror/bank-stores.js';
import { mirrorSite } from '../../../support/mirror/mirror-site.js';
import { testCluster } from '../../../support/state-machines/nodes.js';
import { refusedPlaces } from '../../../support/stores/erase-as-advised.js';

const databaseUrl = await createDatabase();
const dir = suiteFolder();

const KEEPING = { ...ALL, expireEvents: false };
const ADA = { table: 'users', key: 'ada' } as const;
const PAID = 'select _offset, "by" from "Paid"';
const ORIGINAL = ['1|ada@example.org', '2|bob@example.org', '3|cy@example.org'];
const ERASED = ORIGINAL.with(0, '1|erased');
const UNREACHED = { 'mirror:default': 'keep' };

describe.each(['PostgreSQL', 'SQLite'])('an erasure, and the events that a mirror keeps in %s', (kind) => {
  const newSite = () => mirrorSite(kind === 'PostgreSQL' ? { url: databaseUrl } : { dir });

  /** The running mirror has three events, of which the log has dropped those before `floor`. */
  async function mirrored(floor = 3) {
    const site = newSite();
    const store = createStore({ ...bank, environment: 'test' });
    const copy = site.start(store, KEEPING);
    for (const id of ['ada', 'bob', 'cy']) store.transact(pay(id));
    await copy.sync();
    store.compact(floor);
    return { site, store, copy };
  }

  it('has replaced the declared fields when it resolves, and not in a dry run', async () => {
    const { site, store, copy } = await mirrored();
    await store.erase(ADA, { dryRun: true });
    expect(await site.sql(PAID)).toEqual(ORIGINAL);
    await store.erase(ADA);
    await copy.close();
    expect(await site.sql(PAID)).toEqual(ERASED);
    await site.once(store, KEEPING);
    expect(await site.sql('select id from users')).toEqual(['bob', 'cy']);
    expect(site.errors).toEqual([]);
  });

  it('replaces only the fields that it erases from the row', async () => {
    const { site, store } = await mirrored();
    await store.erase(ADA, { fields: { cents: 0 }, keep: ['event:Paid.cents'] });
    expect(await site.sql(PAID)).toEqual(ORIGINAL);
    await store.erase(ADA, { fields: { email: 'nobody' } });
    expect(await site.sql(PAID)).toEqual(ERASED);
  });

  it('reaches the events that the log drops before the mirror has followed it', async () => {
    const { site, store, copy } = await mirrored(1);
    await store.erase(ADA);
    store.compact(4);
    await copy.sync();
    expect(await site.sql(PAID)).toEqual(ERASED);
    expect(site.errors).toEqual([]);
  });

  it('is refused for undeclared places, and erases those in `eraseIn`', async () => {
    const site = newSite();
    const users = table(z.object({ id: z.int(), name: z.string() }), { primaryKey: 'id' });
    const data = z.object({ user: z.int(), to: z.object({ name: z.string() }), due: z.date(), isPaid: z.boolean() });
    const store = createStore({ tables: { users }, events: { Sent: event(data, { personal: [] }) } });
    const copy = site.start(store, { events: ['Sent'], expireEvents: false });
    const sent = (user: number, name: string) => ({ user, to: { name }, due: new Date(0), isPaid: true });
    store.transact((tx) => Array.from({ length: 600 }, () => tx.emit('Sent', sent(8, 'Grace Hopper'))));
    const meta = { actor: 'Ada Lovelace' };
    store.transact((tx) => tx.emit('Sent', sent(7, 'Ada Lovelace'), { stream: 'user-7' }), { meta });
    store.transact((tx) => tx.users.insert({ id: 7, name: 'Ada Lovelace' }));
    await copy.sync();
    store.compact(3);
    const row = { table: 'users', key: 7 } as const;
    const HERS = `select "to" ->> 'name', _stream, _meta ->> 'actor' from "Sent" where "user" = 7`;
    expect(await refusedPlaces(store.erase(row))).toHaveProperty(['event:Sent.to']);
    expect(await site.sql(HERS)).toEqual(['Ada Lovelace|user-7|Ada Lovelace']);
    const to = { place: 'event:Sent.to', by: 'user', value: { name: 'nobody' } };
    const eraseIn = [to, 'all:meta', { place: 'all:streams', by: 'user' }];
    await store.erase(row, { texts: ['Ada Lovelace'], eraseIn });
    expect(await site.sql(HERS)).toEqual(['nobody|null|erased']);
    expect(await site.sql(`select count(*) from "Sent" where "to" ->> 'name' = 'Grace Hopper'`)).toEqual(['600']);
  });

  it('reaches a type that is no longer mirrored', async () => {
    const { site, store, copy } = await mirrored();
    await copy.close();
    site.start(store, { tables: ALL.tables, expireEvents: false });
    await store.erase(ADA);
    expect(await site.sql(PAID)).toEqual(['1|null', '2|bob@example.org']);
  });

  it('finds values in the column of a removed field', async () => {
    const { site, store, copy } = await mirrored();
    await copy.close();
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    const events = { Paid: event(z.object({ cents: z.int() }), { personal: [] }) };
    const next = createStore({ ...bank, events, snapshot, lineage: store.lineage, environment: 'test', onError() {} });
    site.start(next, KEEPING);
    expect(await refusedPlaces(next.erase(ADA))).toHaveProperty(['all:undefined']);
    await next.erase(ADA, { eraseIn: [{ place: 'all:undefined', by: 'by' }], texts: ['ada@example.org'] });
    expect(await site.sql(PAID)).toEqual(ORIGINAL.with(0, '1|null'));
  });

  it('is refused while the mirror is closed, and can be repeated after it was kept', async () => {
    const { site, store, copy } = await mirrored();
    await copy.close();
    expect(await refusedPlaces(store.erase(ADA))).toEqual(UNREACHED);
    expect(store.now().users.has('ada')).toBe(true);
    await store.erase(ADA, { keep: ['mirror:default'] });
    await site.start(store, KEEPING).sync();
    expect(site.errors).toMatchObject([{ message: expect.stringContaining('before batch 3 in "Paid"') }]);
    await store.erase(ADA);
    expect(await site.sql(PAID)).toEqual(ERASED);
  });

  it('is refused if the database refuses the change', async () => {
    const { site, store } = await mirrored();
    await site.sql('create unique index payers on "Paid" ("by")');
    await store.erase(ADA);
    expect(await refusedPlaces(store.erase({ table: 'users', key: 'bob' }))).toEqual(UNREACHED);
    expect(store.now().users.has('bob')).toBe(true);
    expect(site.errors).toMatchObject([{ message: expect.stringContaining('cannot erase from its kept events') }]);
  });
});

describe('an erasure in a process without the mirror', () => {
  /** A folder whose mirror has run with these options, one after the other. It has only its last batch. */
  async function folderWith(isCompacted: boolean, ...runs: readonly object[]) {
    const site = mirrorSite({ dir });
    const folder = join(dir, crypto.randomUUID());
    const open = (environment = 'test') => openStore({ ...bank, environment, log: fileLog({ dir: folder }) });
    await using store = await open();
    for (const options of runs) {
      await using copy = site.start(store, options);
      await store.transact(pay('ada'));
      await copy.sync();
    }
    if (isCompacted) await store.restore(await store.snapshot().toBytes());
    return open;
  }

  it.each([
    ['keeps events', true, [KEEPING], UNREACHED],
    ['keeps events, all of which the log has', false, [KEEPING], {}],
    ['now expires its events', true, [KEEPING, ALL], {}],
    ['has only tables', true, [{ tables: ALL.tables, expireEvents: false }], {}],
  ])('that %s', async (_, isCompacted, runs, places) => {
    await using store = await (await folderWith(isCompacted, ...runs))();
    expect(await refusedPlaces(store.erase(ADA))).toEqual(places);
  });

  it('is not refused in a copy with another environment', async () => {
    await using staging = await (await folderWith(true, KEEPING))('staging');
    await staging.confirmEnvironment();
    expect(await refusedPlaces(staging.erase(ADA))).toEqual({});
  });

  it('is not refused for a mirror that is down, while the log has all events', async () => {
    const site = mirrorSite({ dir });
    const store = createStore(bank);
    onTestFinished(() => store.close());
    await site.once(store, KEEPING);
    const { head } = store;
    store.transact(() => undefined);
    expect(store.head).toBe(head);
    store.transact(pay('ada'));
    expect(await refusedPlaces(store.erase(ADA))).toEqual({});
  });
});

it('an erasure reaches the kept events while another process of a shared log writes and mirrors', async () => {
  const site = mirrorSite({ url: databaseUrl });
  const log = () => postgresLog({ connectionString: databaseUrl, name: 'shared', writers: 'many' });
  await using one = await openStore({ ...bank, environment: 'test', log: log() });
  await using two = await openStore({ ...bank, environment: 'test', log: log() });
  const copies = [one, two].map((store) => site.start(store, KEEPING));
  const syncAll = () => Promise.all(copies.map((copy) => copy.sync()));
  for (const id of ['ada', 'bob', 'cy']) await one.transact(pay(id));
  await two.sync();
  await syncAll();
  for (const store of [one, two]) store.compact(3);
  expect(one.retainedFrom).toBe(3);
  const write = async () => {
    for (let cents = 0; cents < 10; cents++) await Promise.all([two.transact(pay('dee', cents)), copies[1]!.sync()]);
  };
  await Promise.all([one.erase(ADA), write()]);
  await two.sync();
  await syncAll();
  expect(await site.sql(`${PAID} where _offset <= 3`)).toEqual(ERASED);
  expect(site.errors).toEqual([]);
});

it("a cluster's erasure reaches the kept events of the leader's mirror, and its dry run does not", async () => {
  const site = mirrorSite({ dir });
  const command = commandOn(bank.tables, bank.events);
  const commands = { pay: command(z.string(), (tx, id) => pay(id)(tx)) };
  const node = await testCluster({ hasFolders: true }).open('n1', { ...bank, commands, environment: 'test' });
  const copy = site.start(node.store, KEEPING as never);
  for (const id of ['ada', 'bob', 'cy']) await node.run('pay', id);
  await copy.sync();
  await node.deleteHistory(node.appliedIndex);
  const PAYERS = 'select "by" from "Paid"';
  await node.erase([ADA, { table: 'users', key: 'bob' }] as never, { dryRun: true });
  expect(await site.sql(PAYERS)).toEqual(['ada@example.org', 'bob@example.org', 'cy@example.org']);
  await node.erase(ADA as never);
  await copy.sync();
  expect(await site.sql(PAYERS)).toEqual(['bob@example.org', 'cy@example.org', 'erased']);
  expect(site.errors).toEqual([]);
});
