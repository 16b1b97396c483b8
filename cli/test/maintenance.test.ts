import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table, upgrade } from 'memoir';
import { fileLog, writeSnapshot } from 'memoir/log/file';
import { expect, it, onTestFinished, vi } from 'vitest';

import type { RetentionRecorder } from '../../src/log/retention/retention-record.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { golden, memoir, memoirIn, valuesIn } from './support/memoir.js';
import { modulePath, openTasks, writeTasks } from './support/task-store.js';
import { modulePath as upgradedModule, tables as notes, upgrades } from './support/upgraded-store.js';

async function tasks(): Promise<string> {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  return dir;
}

function damage(dir: string, from: number): void {
  const file = join(
    dir,
    readdirSync(dir).find((name) => name.startsWith('log-'))!,
  );
  const bytes = readFileSync(file);
  bytes[bytes.length - from]! ^= 1;
  writeFileSync(file, bytes);
}

it('reports damage, and repairs it', async () => {
  const dir = await tasks();
  expect(await memoir('verify', dir)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/all intact: batches 1 to 3/) as string,
  });
  damage(dir, 30);
  const { code, out, err } = await memoir('verify', dir);
  expect([code, out, err]).toEqual([4, expect.stringContaining('DAMAGED at byte'), expect.stringContaining('up to 2')]);
  const rows = await memoir('rows', dir, 'tasks');
  expect([rows.code, rows.err]).toEqual([4, expect.stringMatching(/^memoir: .*Run "memoir verify".*\n$/)]);
  expect((await memoir('repair', dir)).out).toContain('kept batches 1 to 2');
  expect((await memoir('verify', dir)).code).toBe(0);
  expect((await memoir('repair', dir)).out).toContain('nothing to repair');
});

it('repairs a folder from its backup, and refuses that of another log', async () => {
  const [dir, backup] = [await tasks(), join(testFolder(), 'backup')];
  await memoir('backup', dir, backup, '--update');
  damage(dir, 30);
  const refused = await memoir('repair', dir, '--from', await tasks());
  expect([refused.code, refused.err]).toEqual([2, expect.stringContaining('another log')]);
  expect((await memoir('repair', dir, '--from', `${backup}-2`)).err).toContain('does not exist');
  expect((await memoir('repair', dir, '--from', backup)).out).toContain('kept batches 1 to 3');
  expect((await memoir('verify', dir)).code).toBe(0);
});

it.each(['consumers', 'clean'])('reports and repairs a damaged file %s', async (name) => {
  const dir = await tasks();
  writeFileSync(join(dir, name), 'damaged');
  const { code, out } = await memoir('verify', dir);
  expect([code, out]).toEqual([4, expect.stringMatching(`${name} +DAMAGED`)]);
  expect((await memoir('backup', dir, join(testFolder(), 'backup'))).err).toContain(`${dir}/${name}`);
  expect((await memoir('repair', dir)).out).toContain('kept batches 1 to 3');
  await (await openTasks(dir)).close();
});

it('counts the intact batches of a damaged block, which a repair keeps', async () => {
  const dir = await tasks();
  const store = await openTasks(dir);
  await Promise.all(['t1', 't2', 't3'].map((task) => store.transact((tx) => tx.emit('Shipped', { task }))));
  await store.close();
  damage(dir, 30);
  const { out, err } = await memoir('verify', dir);
  expect([out, err]).toEqual([expect.stringMatching(/5 intact batches +DAMAGED/), expect.stringContaining('up to 5')]);
});

it('does not report an append that a crash interrupted as damage', async () => {
  const dir = await tasks();
  const store = await openTasks(dir);
  await store.transact((tx) => tx.emit('Shipped', { task: 't1' }));
  const copy = join(testFolder(), 'copy');
  cpSync(dir, copy, { recursive: true });
  await store.close();
  const file = join(
    copy,
    readdirSync(copy).find((name) => name.startsWith('log-'))!,
  );
  writeFileSync(file, readFileSync(file).subarray(0, -20));
  expect(await memoir('verify', copy)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/unfinished append[^]*batches 1 to 3/) as string,
  });
  expect((await memoir('rows', copy, 'tasks')).code).toBe(0);
});

it.each([
  ['a batch that an index covers', 2],
  ['the last batch', 5],
])('reports damage in %s while the program runs', async (_, offset) => {
  const dir = join(testFolder(), 'data');
  const open = () => openStore({ tables: notes, log: fileLog({ dir, snapshotEvery: {} }) });
  const add = (store: Awaited<ReturnType<typeof open>>) =>
    store.transact((tx) => tx.notes.insert({ id: `<${store.head + 1}>`, text: 'x'.repeat(100_000) }));
  {
    await using first = await open();
    while (first.head < 4) await add(first);
  }
  await using store = await open();
  await add(store);
  const file = join(dir, 'log-0000000000000001.avro');
  const bytes = readFileSync(file);
  bytes[bytes.indexOf(`<${offset}>`) + 50]! ^= 1;
  writeFileSync(file, bytes);
  expect(existsSync(join(dir, 'index-0000000000000001'))).toBe(true);
  const { code, out } = await memoir('verify', dir);
  expect([code, out]).toEqual([4, expect.stringContaining(`These batches are damaged: ${offset}\n`)]);
});

it('copies a folder that is written to, and restores it', async () => {
  const dir = await tasks();
  const store = await openTasks(dir);
  const to = join(testFolder(), 'backup');
  expect(await memoir('backup', dir, to)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/batches 1 to 3/) as string,
  });
  await store.close();
  expect((await memoir('restore', to, dir)).code).toBe(2);
  const restored = join(testFolder(), 'restored');
  expect((await memoir('restore', to, restored)).code).toBe(0);
  expect((await memoir('rows', restored, 'tasks')).out).toBe((await memoir('rows', dir, 'tasks')).out);
});

it('tells who has a folder open, and takes it over', async () => {
  const dir = await tasks();
  expect((await memoir('lock', dir)).out).toContain('is free');
  const store = await openTasks(dir);
  expect((await memoir('lock', dir)).out).toContain(`process ${process.pid}`);
  expect(await memoir('repair', dir)).toMatchObject({ code: 5 });
  await store.transact((tx) => tx.emit('Shipped', { task: 't1' }));
  expect((await memoir('lock', dir, '--take-over')).out).toContain('is free');
  await expect(store.transact((tx) => tx.emit('Shipped', { task: 't1' }))).rejects.toMatchObject({
    name: 'MemoirError',
  });
  await store.close().catch(() => undefined);
  const next = await openTasks(dir);
  expect(next.head).toBe(4);
  await next.close();
});

it('deletes old batches, and keeps those that no snapshot replaces', async () => {
  const dir = await tasks();
  expect(await memoir('compact', dir, '--keep', '0')).toMatchObject({
    code: 2,
    err: expect.stringMatching(/no intact snapshot/) as string,
  });
  expect((await memoir('compact', dir, '--keep', '1', '--definitions', modulePath)).code).toBe(0);
  expect(readdirSync(dir).some((name) => name.startsWith('snapshot-'))).toBe(true);
  const before = await memoir('rows', dir, 'tasks');
  for (let i = 0; i < 3; i++) {
    const store = await openTasks(dir);
    const note = 'x'.repeat(400_000);
    await store.transact((tx) => tx.stock.put({ shop: note, part: i, count: 1 }));
    await store.saveSnapshot();
    await store.close();
  }
  const [after] = valuesIn<{ floor: number; bytes: number; before: number }>(
    await memoir('compact', dir, '--keep', '1', '--json'),
  );
  expect(after!.floor).toBeGreaterThan(1);
  expect(after!.bytes).toBeLessThan(after!.before);
  expect((await memoir('rows', dir, 'tasks')).out).toBe(before.out);
  expect(existsSync(join(dir, 'log-0000000000000001.avro'))).toBe(false);
});

it('frees the space of old snapshots, and says why if it frees nothing', async () => {
  const dir = join(testFolder(), 'data');
  const copies = testFolder();
  {
    await using store = await openStore({ tables: notes, log: fileLog({ dir }) });
    await store.transact((tx) => tx.notes.insert({ id: 'large', text: 'x'.repeat(100_000) }));
    // As 0.14 did, this leaves many snapshots within one segment.
    for (let n = 2; n <= 20; n++) {
      await store.transact((tx) => tx.notes.put({ id: 'small', text: `${n}` }));
      await writeSnapshot(join(copies, `snapshot-${String(n).padStart(16, '0')}.avro`), store.snapshot());
    }
  }
  cpSync(copies, dir, { recursive: true });
  expect((await memoir('info', dir)).out).toMatch(/size +1\.9 MiB: 10\d KiB in 1 log file, 1\.8 MiB in 19 snapshots/);
  const freed = await memoir('compact', dir, '--keep', '10');
  expect([freed.out, freed.err]).toEqual([expect.stringContaining('batches 11 to 20'), '']);
  const snapshots = readdirSync(dir).flatMap((name) => /^snapshot-0*(\d+)/.exec(name)?.[1] ?? []);
  expect(snapshots).toEqual(['10', '19', '20']);
  expect((await memoir('rows', dir, 'notes', '--at', '9')).code).not.toBe(0);
  expect((await memoir('compact', dir, '--keep', '10')).err).toMatch(/nothing was freed, because .* deleted already/);
  await memoir('compact', dir, '--keep', '0');
  expect((await memoir('compact', dir, '--keep', '0')).err).toContain('the batches from 20 on are needed in case');
});

it('neither runs a new upgrade nor deletes the old batches that it may need', async () => {
  const dir = join(testFolder(), 'data');
  const store = await openStore({ tables: notes, log: fileLog({ dir }) });
  await store.transact((tx) => tx.notes.insert({ id: '1', text: 'a' }));
  await store.close();
  expect((await memoir('compact', dir, '--keep', '0', '--definitions', upgradedModule)).code).toBe(2);
  expect(valuesIn(await memoir('log', dir, '--json'))).toMatchObject([{ changes: [{ after: { text: 'a' } }] }]);
});

/** The reasons of the warnings that a program with `keep` alone gets. */
async function recordedRetention(dir: string): Promise<string | undefined> {
  const log = await fileLog({ dir }).open();
  await log.close();
  return (log as RetentionRecorder).retention?.text;
}

async function addNote(dir: string, options: object): Promise<void> {
  await using store = await openStore({ tables: notes, log: fileLog({ dir }), ...options });
  await store.transact((tx) => tx.notes.insert({ id: `${store.head}`, text: 'a' }));
}

it('does not record the limit of `compact` as what the log retains', async () => {
  const dir = join(testFolder(), 'data');
  // The module lacks the alias, so the command records a release in a new segment.
  const aliased = {
    notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id', aliases: ['memos'] }),
  };
  await addNote(dir, {
    tables: aliased,
    upgrades: [upgrade({ name: upgrades[0]!.name, from: notes, to: aliased, run() {} })],
  });
  expect((await memoir('compact', dir, '--keep', '1', '--definitions', upgradedModule)).code).toBe(0);
  const headers = readdirSync(dir).filter((name) => name.startsWith('log-'));
  expect(headers.map((name) => readFileSync(join(dir, name), 'latin1')).join()).not.toContain('{"batches":1}');
});

it('preserves the retention policy in an updated backup, and in a point-in-time restore', async () => {
  const [dir, backup] = [join(testFolder(), 'data'), join(testFolder(), 'backup')];
  const restoredAt = async (at: string): Promise<string> => {
    const to = join(testFolder(), 'restored');
    expect((await memoir('restore', backup, to, '--at', at)).code).toBe(0);
    return to;
  };
  await addNote(dir, { retain: { batches: 1 } });
  await fileLog({ dir }).updateBackup(backup);
  expect(await recordedRetention(await restoredAt('1'))).toBe('{"batches":1}');
  await addNote(dir, { retain: 'all' });
  await fileLog({ dir }).updateBackup(backup);
  expect(await recordedRetention(await restoredAt('2'))).toBe('all');
});

it('names the damaged file of the original when a backup is refused', async () => {
  const dir = await tasks();
  damage(dir, 300);
  const { code, err } = await memoir('backup', dir, join(testFolder(), 'copy'));
  expect([code, err]).toEqual([4, expect.stringContaining(`memoir: ${dir}/log-`)]);
});

it.each(['backup', 'restore'])('leaves nothing behind when a %s is interrupted', async (command) => {
  const dir = await tasks();
  const to = testFolder();
  const ended = await memoirIn({ signal: AbortSignal.abort() }, command, dir, join(to, 'copy'));
  expect(ended).toEqual({
    code: 130,
    out: '',
    err: `memoir: interrupted: nothing was copied to ${join(to, 'copy')}\n`,
  });
  expect(readdirSync(to)).toEqual([]);
});

it('reads, checks and copies a folder from which something was erased', async () => {
  const dir = golden('erased-3/avro');
  expect(await memoir('verify', dir)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/all intact: batches 1 to 8/) as string,
  });
  expect((await memoir('info', dir)).out).toContain('batches  1 to 8');
  expect((await memoir('history', dir, 'everything', 'one')).out).toContain('text: "gone"');
  const copy = join(testFolder(), 'copy');
  expect((await memoir('backup', dir, copy)).code).toBe(0);
  expect(await memoir('verify', copy)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/all intact: batches 1 to 8/) as string,
  });
  expect((await memoir('compact', copy, '--keep', '1')).code).toBe(0);
});

it('refuses maintenance on a runtime whose JSON.parse returns wrong names', async () => {
  const dir = await tasks();
  const { parse } = JSON;
  const spy = vi.spyOn(JSON, 'parse').mockImplementation((text) => parse(text.replaceAll('"\\n":', '"\\\\":')));
  onTestFinished(() => spy.mockRestore());
  for (const args of [['verify'], ['repair'], ['compact', '--keep', '1']]) {
    const { code, err } = await memoir(...args, dir);
    expect(code).not.toBe(0);
    expect(err).toContain('use Node 26.15 or later');
  }
});
