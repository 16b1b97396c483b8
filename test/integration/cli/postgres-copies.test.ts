import { cpSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';

import * as t from 'io-ts';
import { effects, event, openStore, readSnapshot, table, type LogPlan } from 'memoir';
import { avro } from 'memoir/avro';
import { LogMaintenance } from 'memoir/internal/postgres';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { expect, it, onTestFinished, vi } from 'vitest';

import { golden, memoir, memoirIn, root, valuesIn } from '../../../cli/test/support/memoir.js';
import { BlockSnapshots } from '../../../src/storage/blocks/block-snapshots.js';
import { TransactionStore } from '../../../src/storage/postgres/maintenance/transaction-store.js';
import { sql } from '../../support/databases/postgres-server.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { readNamedUpTo } from '../../support/stores/named-reader.js';

const databaseUrl = await createDatabase();

const inPostgres = (name: string) => postgresLog({ connectionString: databaseUrl, name, codec: avro });
const maintenanceOf = (name: string) => new LogMaintenance({ connectionString: databaseUrl, schema: 'public', name });
const newDir = () => join(testFolder(), 'data');

async function copy(from: string, to: string, name: string): Promise<void> {
  const { code, err } = await memoir(to === databaseUrl ? 'restore' : 'backup', from, to, '--log', name);
  expect(code === 0 ? '' : err).toBe('');
}

/** All that a copy must have, byte for byte. */
async function contentsOf(plan: LogPlan) {
  const log = await plan.follow!();
  const { floor, head, shelf } = log;
  const parts: string[] = [];
  for await (const { body, schema } of log.read(floor))
    parts.push(schema.fingerprint, Buffer.from(body).toString('hex'));
  for (const offset of await shelf.list())
    if (offset >= floor - 1) parts.push(Buffer.from(await shelf.open(offset)).toString('hex'));
  const newest = (await log.newestSchema!())?.notes;
  await log.close();
  return { floor, head, parts, newest };
}

const tables = { people: table(t.strict({ id: t.number, name: t.string }), { primaryKey: 'id' }) };
const events = { Joined: event(t.strict({ id: t.number }), { personal: [] }) };

async function open(log: LogPlan) {
  const sent: number[] = [];
  const errors: unknown[] = [];
  const mails = effects({
    name: 'mails',
    events,
    on: { Joined: ({ data }) => Promise.resolve(void sent.push(data.id)) },
  });
  const store = await openStore({
    tables,
    events,
    effects: [mails],
    environment: 'test',
    log,
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => store.close());
  const add = (id: number) =>
    store.transact((tx) => {
      tx.people.insert({ id, name: `Person ${id}.` });
      tx.emit('Joined', { id }, { stream: 'people' });
    });
  return { store, sent, errors, add };
}

async function filled(log: LogPlan) {
  const program = await open(log);
  for (let id = 1; id <= 6; id++) {
    await program.add(id);
    await program.store.effects.idle();
    await program.store.saveSnapshot();
  }
  return program;
}

const goldenFiles = readdirSync(join(root, 'test/compatibility/golden'), { recursive: true, encoding: 'utf8' });
const goldenFolders = new Set(
  goldenFiles.filter((file) => /log-\d{16}\.avro$/.test(file)).map((file) => dirname(file)),
);

it.each([...goldenFolders])('moves %s to PostgreSQL and back', async (name) => {
  const dir = golden(name);
  const back = newDir();
  await copy(dir, databaseUrl, name);
  await copy(databaseUrl, back, name);
  const original = await contentsOf(fileLog({ dir }));
  expect(await contentsOf(inPostgres(name))).toEqual(original);
  expect(await contentsOf(fileLog({ dir: back }))).toEqual(original);
  const [info] = valuesIn<{ tables: { name: string }[] }>(await memoir('info', dir, '--json'));
  for (const [command, ...args] of [['log'], ['rows', info!.tables[0]!.name]])
    expect(await memoir(command!, databaseUrl, ...args, '--log', name)).toEqual(await memoir(command!, dir, ...args));
});

it('moves consumers and erasures along, and makes the effects of each copy wait', async () => {
  const dir = newDir();
  const { store } = await filled(fileLog({ dir }));
  await store.erase({ table: 'people', key: 1 });
  await readNamedUpTo(store, { name: 'search', from: 1 }, 4);
  await store.close();
  const back = newDir();
  await copy(dir, databaseUrl, 'moved');
  await copy(databaseUrl, back, 'moved');
  const nextOf = ({ store: one }: { store: typeof store }) => readNamedUpTo(one, { name: 'search' });
  const next = await nextOf(await open(fileLog({ dir })));
  for (const log of [inPostgres('moved'), fileLog({ dir: back })]) {
    const moved = await open(log);
    expect(await nextOf(moved)).toEqual(next);
    await moved.add(7);
    await expect(moved.store.effects.idle()).rejects.toMatchObject({ code: 'LineageChanged' });
    expect(moved.sent).toEqual([]);
    await moved.store.effects.resume('mails', { from: 'earliest' });
    await moved.store.effects.idle();
    expect(moved.sent).toEqual([7]);
    await moved.store.erase({ table: 'people', key: 2 });
    const stored = Buffer.from((await contentsOf(log)).parts.join(''), 'hex');
    expect([1, 2, 3].map((id) => stored.includes(`Person ${id}.`))).toEqual([false, false, true]);
  }
});

it('pauses effects in the copy of an empty log, although they have never had an event', async () => {
  await (await open(inPostgres('quiet'))).store.close();
  const dir = newDir();
  await copy(databaseUrl, dir, 'quiet');
  await copy(dir, databaseUrl, 'quiet copy');
  for (const log of [fileLog({ dir }), inPostgres('quiet copy')]) {
    const { store, add } = await open(log);
    await add(1);
    await expect(store.effects.idle()).rejects.toMatchObject({ code: 'LineageChanged' });
  }
});

it.each(['compacted', 'only a snapshot'])('moves a log that is %s', async (name) => {
  let dir = newDir();
  const { store } = await filled(fileLog({ dir, segmentBytes: 1 }));
  const snapshot = await readSnapshot(await store.snapshot().toBytes(), { codec: avro });
  await store.close();
  if (name === 'compacted') {
    for (const file of readdirSync(dir).filter((one) => /^(log|index)-0+[123]\b/.test(one))) rmSync(join(dir, file));
  } else {
    dir = newDir();
    await (await openStore({ tables, events, log: fileLog({ dir }), snapshot, drop: ['deliveries:mails'] })).close();
  }
  const back = newDir();
  await copy(dir, databaseUrl, name);
  await copy(databaseUrl, back, name);
  expect(valuesIn(await memoir('rows', databaseUrl, 'people', '--json', '--log', name))).toHaveLength(6);
  const original = await contentsOf(fileLog({ dir }));
  expect(original.floor).toBeGreaterThan(1);
  for (const log of [inPostgres(name), fileLog({ dir: back })]) {
    expect(await contentsOf(log)).toEqual(original);
    const moved = await open(log);
    await moved.add(7);
    expect(moved.store.now().people.size).toBe(7);
  }
});

it.each(['backup', 'restore'] as const)(
  '%s copies one moment while the program writes, erases and compacts',
  async (name) => {
    const dir = newDir();
    const folder = fileLog({ dir, segmentBytes: 1 });
    const [from, to] = name === 'backup' ? [inPostgres(name), folder] : [folder, inPostgres(name)];
    const { store, add } = await filled(from);
    const before = await contentsOf(from);
    // In both directions, the first page is read after the moment is fixed, and before any batch is copied.
    const page = vi.spyOn(TransactionStore.prototype, 'page');
    onTestFinished(() => page.mockRestore());
    page.mockImplementationOnce(async function (this: TransactionStore, ...range) {
      await store.erase({ table: 'people', key: 3 });
      store.compact(store.head);
      for (const id of [7, 8]) await add(id).then(() => store.saveSnapshot());
      return this.page(...range);
    });
    await maintenanceOf(name)[name](dir, () => undefined);
    expect(store.now().people.size).toBe(7);
    expect(await contentsOf(to)).toEqual(before);
  },
);

it('overwrites nothing, also if two copies run at once', async () => {
  const dir = golden('format-2/avro');
  const both = await Promise.all([1, 2].map(() => memoir('restore', dir, databaseUrl, '--log', 'taken')));
  expect(new Set(both.map(({ code }) => code))).toEqual(new Set([0, 2]));
  expect((await memoir('backup', databaseUrl, dir, '--log', 'taken')).err).toContain('is not empty');
});

it('refuses to restore over the snapshots of a log whose blocks are gone', async () => {
  await (await filled(inPostgres('remains'))).store.close();
  await sql(databaseUrl, `delete from memoir_blocks where log = 'remains'`);
  const restoring = maintenanceOf('remains').restore(golden('format-2/avro'), () => undefined);
  await expect(restoring).rejects.toMatchObject({ code: 'LogNotEmpty' });
});

it.each([
  ['a block', 'Damaged', 'index = (select max(index) - 3 from memoir_blocks where log = $1)'],
  ['all blocks', 'LogRefused', 'true'],
])('keeps the backup of a log that has lost %s', async (name, code, lost) => {
  const dir = newDir();
  const update = () => maintenanceOf(name).updateBackup(dir, () => undefined);
  const { store, add } = await filled(inPostgres(name));
  await update();
  const before = await contentsOf(fileLog({ dir }));
  for (let id = 7; id <= 12; id++) await add(id);
  await store.close();
  await sql(databaseUrl, `delete from memoir_blocks where log = $1 and ${lost}`, [name]);
  await expect(update()).rejects.toMatchObject({ code });
  expect(await contentsOf(fileLog({ dir }))).toEqual(before);
});

it('leaves no rows if a restore fails after all batches', async () => {
  const save = vi.spyOn(BlockSnapshots.prototype, 'save').mockRejectedValue(new Error('the disk is full'));
  onTestFinished(() => save.mockRestore());
  expect((await memoir('restore', golden('ledger-indexed'), databaseUrl, '--log', 'half')).code).toBe(1);
  const rows = `select from memoir_blocks where log = 'half' union all select from memoir_values where log = 'half'`;
  expect(await sql(databaseUrl, rows)).toEqual([]);
});

it('leaves no folder if a backup is interrupted, and none that opens if it is killed', async () => {
  await copy(golden('ledger-indexed'), databaseUrl, 'killed');
  const dir = newDir();
  expect((await memoirIn({ signal: AbortSignal.abort() }, 'backup', databaseUrl, dir, '--log=killed')).code).toBe(130);
  expect(readdirSync(dirname(dir))).toEqual([]);
  const left = testFolder();
  let reads = 0;
  await maintenanceOf('killed').backup(dir, () => {
    if (++reads === 2) cpSync(dirname(dir), left, { recursive: true, filter: (file) => !file.includes('lock-') });
  });
  const unfinished = fileLog({ dir: join(left, readdirSync(left)[0]!) });
  await expect(unfinished.follow()).rejects.toMatchObject({ code: 'Damaged' });
  await expect(unfinished.open()).rejects.toMatchObject({ code: 'Damaged' });
});
