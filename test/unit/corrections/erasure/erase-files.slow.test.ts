import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import avsc from 'avsc';
import * as t from 'io-ts';
import { event, json, openStore, projection, readLog, table } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { sharedLog } from 'memoir/log/shared';
import { beforeEach, describe, expect, it } from 'vitest';

import { goldenTables, inMemory } from '../../../compatibility/golden/generators/formats/history.js';
import { eventually } from '../../../support/async/eventually.js';
import { filesIn } from '../../../support/folders/folder-contents.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { root } from '../../../support/repository/repository.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

allowWarnings('CheckSkipped');

const people = table(t.strict({ id: t.string, email: t.string, age: t.Int }), {
  primaryKey: 'id',
  indexes: { byEmail: { on: ['email'], unique: true } },
});
const ownerOf = ({ email }: { email: string }) => (email.includes('@') ? `p${email.split('@')[0]!.at(-1)}` : undefined);
const Greeted = event(t.strict({ email: t.string }), {
  personal: { table: 'people', key: ownerOf, fields: { email: 'erased' } },
});
const events = { Greeted };
const greetings = projection({
  name: 'greetings',
  version: 1,
  sources: {},
  events,
  tables: { greeted: table(t.strict({ email: t.string, at: t.Int }), { primaryKey: 'email' }) },
  on: { Greeted: (tx, { data }, { offset }) => void tx.greeted.put({ email: data.email, at: offset }) },
});
const definitions = { tables: { people }, events, projections: [greetings] };

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

const logOf = (options: Partial<FileLogOptions> = {}) =>
  fileLog({ dir, segmentBytes: 8000, host: { disk: fastDisk }, ...options });
const open = (options: Partial<FileLogOptions> = {}) =>
  openStore({ ...definitions, log: logOf(options), retain: 'all' });
type People = Awaited<ReturnType<typeof open>>;

/** Ten people with addresses, each changed and greeted, with snapshots in between. */
async function fill(store: People): Promise<void> {
  for (let i = 0; i < 40; i++) {
    const [id, email] = [`p${i % 10}`, `address-${i}@example.org`];
    await store.transact(
      (tx) => {
        tx.people.put({ id, email, age: i });
        if (i >= 20) tx.emit('Greeted', { email: `address-${i - 10}@example.org` }, { stream: `to ${email}` });
      },
      { id: `change to ${email}`, meta: { actor: email } },
    );
    if (i % 15 === 14) await store.saveSnapshot();
  }
}

/** The files of the folder that have a text in any encoding that memoir writes. */
function filesWith(text: string): readonly string[] {
  const forms = [text, JSON.stringify(text).slice(1, -1)].map((form) => Buffer.from(form));
  return [...filesIn(dir)].filter(([, bytes]) => forms.some((form) => bytes.includes(form))).map(([path]) => path);
}

const addressesOf = (person: number) => [0, 10, 20, 30].map((more) => `address-${person + more}@example.org`);

describe.each([avro, json])('a log in files with rows as $name', (codec) => {
  it('has no byte of an erased value, and can be verified and opened', async () => {
    const store = await open({ codec });
    await fill(store);
    for (const address of addressesOf(3)) expect(filesWith(address)).not.toEqual([]);
    const { files, batches } = await eraseAsAdvised(
      store,
      { table: 'people', key: 'p3' },
      { fields: { email: 'nobody@example.org' } },
    );
    expect(files.rewritten.length).toBeGreaterThan(2);
    expect(batches).toEqual([4, 14, 24, 34]);
    for (const address of addressesOf(3)) expect(filesWith(address)).toEqual([]);
    for (const address of addressesOf(4)) expect(filesWith(address)).not.toEqual([]);
    const { offset } = await store.transact((tx) => tx.people.update('p3', { age: 99 }));
    const expected = await Array.fromAsync({ length: offset }, (_, i) => store.batch(i + 1));
    store.check();
    await store.close();

    expect(await logOf({ codec }).verify()).toMatchObject({ isWhole: true, isClean: true, head: offset });
    await using again = await open({ codec });
    expect(await Array.fromAsync(expected, (batch) => again.batch(batch.offset))).toEqual(expected);
    expect(again.now().people.get('p3')).toEqual({ id: 'p3', email: 'nobody@example.org', age: 99 });
    expect((await again.asOf(4)).people.get('p3')).toEqual({ id: 'p3', email: 'nobody@example.org', age: 3 });
    again.check();
  });

  it('has no byte of a whole row, and recognises the ids of all other batches', async () => {
    const store = await open({ codec });
    await fill(store);
    await eraseAsAdvised(store, { table: 'people', key: 'p5' });
    await eraseAsAdvised(store, { table: 'people', key: 'p6' });
    for (const address of [...addressesOf(5), ...addressesOf(6)]) expect(filesWith(address)).toEqual([]);
    await store.close();
    expect(await logOf({ codec }).verify()).toMatchObject({ isWhole: true, head: 42 });
    await using again = await open({ codec });
    expect(again.now().people.size).toBe(8);
    expect(await again.batch(6)).toMatchObject({
      changes: [],
      id: expect.stringMatching(/^erased:/),
      meta: { actor: 'erased' },
    });
    const id = 'change to address-37@example.org';
    expect(await again.transact(() => undefined, { id })).toMatchObject({ repeated: true, offset: 38 });
    again.check();
  });
});

it('the files can be read by other Avro tools after an erasure', async () => {
  const store = await open();
  await fill(store);
  await eraseAsAdvised(store, { table: 'people', key: 'p3' });
  await store.close();
  const decoder = avsc.createFileDecoder(join(dir, 'log-0000000000000001.avro'));
  const offsets: number[] = [];
  for await (const { offset } of decoder as AsyncIterable<{ readonly offset: number }>) offsets.push(offset);
  expect(offsets.slice(0, 4)).toEqual([1, 2, 3, 4]);
});

describe('a store that opens its log without the whole history in memory', () => {
  it('erases values from batches that only the log has', async () => {
    const options = { keep: { batches: 5 }, snapshotEvery: { batches: 1000 } } as const;
    const first = await open(options);
    await fill(first);
    await first.close();
    await using store = await open(options);
    expect(store.stats().log.batches).toBeLessThan(10);
    const erasing = eraseAsAdvised(store, { table: 'people', key: 'p1' }, { fields: { email: 'nobody@example.org' } });
    // More than `keep` retains, one of which gives the row yet another address.
    for (let i = 0; i < 20; i++)
      await store.transact((tx) => tx.people.put({ id: i === 3 ? 'p1' : 'p2', email: `new-${i}@example.org`, age: i }));
    await erasing;
    for (const address of addressesOf(1)) expect(filesWith(address)).toEqual([]);
    const { email } = store.now().people.getOrThrow('p1');
    expect(filesWith('new-3@example.org').length > 0).toBe(email === 'new-3@example.org');
    store.check();
  });
});

describe('a reader that follows the log', () => {
  it('loses the erased values, and its streams go on', async () => {
    const errors: unknown[] = [];
    await using store = await open();
    await fill(store);
    await using reader = await openStore({
      ...definitions,
      log: logOf(),
      readOnly: true,
      onError: (error: unknown) => errors.push(error),
    });
    const seen: number[] = [];
    reader.changes({ from: 1, erasures: 'handled' }).subscribe(({ offset }) => seen.push(offset));
    const sizes: number[] = [];
    reader.live((db) => db.people.size).subscribe((size) => sizes.push(size));
    await eraseAsAdvised(store, { table: 'people', key: 'p3' }, { fields: { email: 'nobody@example.org' } });
    await eraseAsAdvised(store, { table: 'people', key: 'p4' });
    await store.transact((tx) => tx.people.update('p5', { age: 0 }));
    await eventually(() => expect(reader.head).toBe(43));
    expect(seen).toEqual(Array.from({ length: 43 }, (_, i) => i + 1));
    expect(sizes).toEqual([10, 9]);
    for (let offset = 1; offset <= 43; offset++) expect(await reader.batch(offset)).toEqual(await store.batch(offset));
    expect([...(await reader.asOf(20)).people.scan()]).toEqual([...(await store.asOf(20)).people.scan()]);
    expect(errors).toEqual([]);
  });

  it('loses an erased row if the erasure is the first batch after a restore', async () => {
    await using store = await open();
    await fill(store);
    await store.restore(await store.snapshot().toBytes());
    await using reader = await openStore({ ...definitions, log: logOf(), readOnly: true });
    const { offset } = await eraseAsAdvised(store, { table: 'people', key: 'p4' });
    await reader.waitFor(offset);
    expect([reader.now().people.has('p4'), reader.now().people.size]).toEqual([false, 9]);
  });
});

describe('what reads the log meanwhile', () => {
  it('goes on: `readLog` and backups', async () => {
    await using store = await open();
    await fill(store);
    const seen: number[] = [];
    const stopped = new AbortController();
    const reading = (async () => {
      const batches = readLog({ ...definitions, log: logOf(), follow: true, signal: stopped.signal });
      for await (const { offset } of batches) seen.push(offset);
    })();
    await eventually(() => expect(seen).toHaveLength(40));
    const to = join(testFolder(), 'copies');
    const copies = [0, 1, 2].map(async (i) => logOf().backup(join(to, String(i))));
    for (const key of ['p1', 'p2', 'p3']) await eraseAsAdvised(store, { table: 'people', key });
    for (const report of await Promise.all(copies)) expect(report.isWhole).toBe(true);
    await eventually(() => expect(seen).toEqual(Array.from({ length: 43 }, (_, i) => i + 1)));
    stopped.abort();
    await reading;
  });
});

describe('folders of older formats', () => {
  it.each(['format-1', 'format-2'])('are written again at the first erasure: %s', async (format) => {
    cpSync(join(root, 'test/compatibility/golden', format, 'avro'), dir, { recursive: true });
    const store = await openStore({ tables: goldenTables, log: logOf({ isCopy: false }) });
    const { files } = await eraseAsAdvised(store, { table: 'everything', key: 'one' }, { fields: { text: 'gone' } });
    expect(files.rewritten).toContain('log-0000000000000001.avro');
    await store.close();
    expect(await logOf().verify()).toMatchObject({ isWhole: true, head: 6 });
    await using again = await openStore({ tables: goldenTables, log: logOf() });
    const expected = inMemory();
    expect(again.now().everything.get('one')).toEqual({ ...expected.now().everything.get('one'), text: 'gone' });
    expect(await again.batch(4)).toEqual(expected.batch(4));
    again.check();
  });
});

describe('batches of an older definition', () => {
  const People = t.strict({ id: t.string, mail: t.string });
  const old = { members: table(People, { primaryKey: 'id' }) };
  const write = async (): Promise<void> => {
    await using store = await openStore({ tables: old, log: logOf() });
    for (const id of ['a', 'b'])
      await store.transact((tx) => tx.members.insert({ id, mail: `${id}@example.org` }), { meta: { by: id } });
    await store.saveSnapshot();
  };
  const options = { aliases: ['members'], primaryKey: 'id' } as const;
  const target = { table: 'users', key: 'a' } as const;

  it('lose values under the former names of tables and fields', async () => {
    await write();
    const users = table(t.strict({ id: t.string, email: t.string }), {
      ...options,
      fields: { email: { aliases: ['mail'] } },
    });
    const store = await openStore({ tables: { users }, log: logOf() });
    await eraseAsAdvised(store, target, { fields: { email: 'gone' } });
    expect([filesWith('a@example.org'), filesWith('b@example.org').length > 0]).toEqual([[], true]);
    expect((await store.asOf(1)).users.get('a')).toEqual({ id: 'a', email: 'gone' });
    await store.close();
    await using again = await openStore({ tables: { users }, log: logOf() });
    expect([...again.now().users.scan()].map(({ email }) => email)).toEqual(['gone', 'b@example.org']);
    again.check();
  });

  it('lose whole rows, but not fields that a migration step would bring back', async () => {
    await write();
    const users = table(t.strict({ id: t.string, name: t.string }), options);
    const migrate = { users: { 2: ({ id, mail }: t.TypeOf<typeof People>) => ({ id, name: mail.split('@')[0] }) } };
    await using store = await openStore({ tables: { users }, migrate, log: logOf() });
    await expect(eraseAsAdvised(store, target, { fields: { name: 'x' } })).rejects.toMatchObject({
      code: 'SchemaIncompatible',
    });
    expect([store.head, store.now().users.get('a')?.name]).toEqual([2, 'a']);
    await eraseAsAdvised(store, target);
    expect(filesWith('a@example.org')).toEqual([]);
    await store.transact((tx) => tx.users.insert({ id: 'c', name: 'c' }));
    store.check();
  });
});

describe('a log that several processes share', () => {
  it('is not rewritten, but can be replaced by its own state', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test' });
    await using store = await openStore({ tables: { people }, log, retain: 'all' });
    const target = { table: 'people', key: 'p1' } as const;
    await expect(eraseAsAdvised(store, target)).rejects.toMatchObject({
      code: 'OptionInvalid',
      message: expect.stringContaining('restore a snapshot'),
    });
    const has = (text: string): boolean =>
      [...medium.blocks.values(), ...medium.values.values()].some((bytes) => Buffer.from(bytes).includes(text));
    await store.transact((tx) => tx.people.insert({ id: 'p1', email: 'ada@example.org', age: 1 }));
    await store.transact((tx) => tx.people.update('p1', { email: 'gone' }));
    await store.transact((tx) => tx.people.update('p1', { age: 2 }));
    expect(has('ada@example.org')).toBe(true);
    await store.restore(await store.snapshot().toBytes(), { codec: avro });
    await expect.poll(() => has('ada@example.org')).toBe(false);
    expect(store.now().people.get('p1')).toEqual({ id: 'p1', email: 'gone', age: 2 });
  });
});

describe('a log of which little is in memory', () => {
  it('refolds projections from the files, and refuses their incomplete past states after a restart', async () => {
    const openShort = () =>
      openStore({
        ...definitions,
        projectionPast: 'recorded',
        keep: { batches: 3 },
        retain: 'all',
        log: logOf({ segmentBytes: 2 ** 20 }),
      });
    const store = await openShort();
    await fill(store);
    const target = { table: 'people', key: 'p3' } as const;
    // Indexes are written in the background.
    const listed = () => readdirSync(dir).filter((name) => !name.startsWith('index-'));
    const names = listed();
    const dry = await eraseAsAdvised(store, target, { dryRun: true });
    expect([listed(), store.head, filesWith('address-13@').length > 0]).toEqual([names, 40, true]);
    const receipt = await eraseAsAdvised(store, target);
    for (const one of [dry, receipt])
      expect(one).toMatchObject({ batches: [4, 14, 24, 34], refolded: ['greetings'], searched: [] });
    for (const address of addressesOf(3)) expect(filesWith(address)).toEqual([]);
    await store.saveSnapshot();
    await store.close();
    await using again = await openShort();
    expect(again.now().greeted.get('erased')).toEqual({ email: 'erased', at: 34 });
    await expect(async () => (await again.asOf(40)).greeted).rejects.toThrow('incomplete at offset 40');
  });

  it('is erased while others write and a projection follows far behind', async () => {
    const options = { projectionPast: 'recorded', retain: 'all', keep: { batches: 1 } } as const;
    await using store = await openStore({ ...definitions, ...options, log: logOf() });
    await fill(store);
    using follower = await store.project(greetings, { batches: 1 });
    const erasing = eraseAsAdvised(store, { table: 'people', key: 'p3' });
    for (let age = 0; age < 30; age++) await store.transact((tx) => tx.people.update('p4', { age }));
    const { offset } = await erasing;
    for (const address of addressesOf(3)) expect(filesWith(address)).toEqual([]);
    await follower.waitFor(store.head);
    expect([...follower.now().greeted.scan()]).toEqual([...store.now().greeted.scan()]);
    await expect(async () => (await store.asOf(offset - 1)).greeted).rejects.toThrow('incomplete');
    expect((await store.asOf(23)).greeted.size).toBe(3);
  });

  it('has no conflict between an old erasure and a query of another table', async () => {
    await using store = await openStore({ ...definitions, retain: 'all', keep: { batches: 1 }, log: logOf() });
    const put = (id: string, options = {}) => store.transact((tx) => tx.people.put({ id, email: id, age: 1 }), options);
    await put('p1');
    await eraseAsAdvised(store, { table: 'people', key: 'p1' });
    for (const id of ['p2', 'p3', 'p4']) await put(id);
    type Db = ReturnType<typeof store.now>;
    await put('p5', { expect: { query: (db: Db) => db.greeted.size, since: 1 } });
    const query = (db: Db) => db.people.get('p1');
    await expect(put('p6', { expect: { query, since: 1 } })).rejects.toMatchObject({ code: 'Conflict', offset: 2 });
  });

  it('has declared fields erased in events that were stored under older definitions', async () => {
    const tables = { people };
    const first = await openStore({ tables, events: { Born: t.strict({ who: t.string, y: t.Int }) }, log: logOf() });
    await first.transact((tx) => ['p1', 'p2'].map((who) => tx.emit('Born', { who, y: 1971 })));
    await first.close();
    const openWith = (toYear: (y: number) => number) => {
      const Registered = event(t.strict({ person: t.string, year: t.Int }), {
        aliases: ['Born'],
        migrate: { 2: ({ who, y }: { who: string; y: number }) => ({ person: who, year: toYear(y) }) },
        personal: { table: 'people', key: 'person', fields: { year: 0 } },
      });
      return openStore({ tables, events: { Registered }, log: logOf() });
    };
    const computing = await openWith((y) => y + 1);
    for (const dryRun of [true, false])
      await expect(eraseAsAdvised(computing, { table: 'people', key: 'p1' }, { dryRun })).rejects.toThrow(
        'migration step',
      );
    await computing.close();
    const renaming = await openWith((y) => y);
    await eraseAsAdvised(renaming, { table: 'people', key: 'p1' });
    await renaming.close();
    await using again = await openWith((y) => y);
    expect((await again.batch(1)).events.map(({ data }) => data)).toEqual([
      { person: 'erased', year: 0 },
      { person: 'p2', year: 1971 },
    ]);
  });
});
