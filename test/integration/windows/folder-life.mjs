// One life of a data folder, on the installed package: see scripts/check/windows.mjs.
// Each test goes on from the one before.
import assert from 'node:assert/strict';
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { askProgram, openControlSocket } from 'memoir/control';
import { fileLog } from 'memoir/log/file';
import { fileLogs, openStores } from 'memoir/stores';

import { addNote, openNotes, tables } from './definitions.mjs';

const root = mkdtempSync(join(tmpdir(), 'memoir life é '));
const dir = join(root, 'new', 'data');
const backup = join(root, 'backup');
const errors = [];
const onError = (error) => errors.push(error);
const children = [];
let store;
let reader;

async function startProcess(folder, options) {
  const child = fork(join(import.meta.dirname, 'other-process.mjs'), { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  children.push(child);
  async function call(...command) {
    child.send(command);
    const [{ value, code, message }] = await once(child, 'message');
    if (message !== undefined) throw Object.assign(new Error(message), { code });
    return value;
  }
  await call('open', folder, options);
  return { call, kill: () => kill(child) };
}

async function kill(child) {
  if (child.kill('SIGKILL')) await once(child, 'exit');
}

async function memoir(...args) {
  const command = join(import.meta.dirname, 'node_modules/memoir/dist/cli/memoir.js');
  return (await promisify(execFile)(process.execPath, [command, ...args])).stdout.trim();
}

async function readerCatchesUp() {
  while ((await reader.call('head')) !== store.head) await sleep(50);
}

/** The names of the files that have a text. A removed file that a reader has open cannot be opened again. */
function filesWith(folder, text) {
  const names = readdirSync(folder).filter((name) => !name.startsWith('removed.'));
  return names.filter((name) => readFileSync(join(folder, name)).includes(text));
}

afterEach(() => assert.deepEqual(errors.splice(0), []));

await test('runs on Windows', () => assert.equal(process.platform, 'win32'));

await test('opens a new folder, and opens it again as the same log', async () => {
  store = await openNotes(dir, { onError });
  for (let i = 1; i <= 30; i++) await addNote(store, `n${i}`);
  await store.saveSnapshot();
  const { lineage } = store;
  await store.close();
  store = await openNotes(dir, { onError });
  assert.deepEqual([store.lineage, store.now().notes.size], [lineage, 30]);
});

await test('refuses a second writer', () => assert.rejects(startProcess(dir), { code: 'LogLocked' }));

await test('shows new and old batches to a reader in another process', async () => {
  reader = await startProcess(dir, { readOnly: true });
  await addNote(store, 'n31');
  await readerCatchesUp();
  assert.deepEqual(await reader.call('offsetsWith', 'text of n2.'), [2]);
});

await test('backs up into an empty folder, and updates the backup while a reader has it open', async () => {
  mkdirSync(backup);
  await fileLog({ dir }).backup(backup);
  await (await startProcess(backup, { readOnly: true })).call('offsetsWith', '');
  await addNote(store, 'n32');
  assert.equal((await fileLog({ dir }).updateBackup(backup)).copied, 1);
});

await test('erases a row from files that are open, and from the backup', async () => {
  assert.equal((await store.batch(2)).changes[0].key, 'n2');
  assert.notDeepEqual(filesWith(dir, 'text of n2.'), []);
  await store.erase({ table: 'notes', key: 'n2' });
  await addNote(store, 'n33');
  await readerCatchesUp();
  assert.deepEqual(await reader.call('offsetsWith', 'text of n2.'), []);
  assert.equal((await fileLog({ dir }).updateBackup(backup)).isReplaced, true);
  assert.deepEqual([filesWith(dir, 'text of n2.'), filesWith(backup, 'text of n2.')], [[], []]);
});

await test('restores the backup to a moment', async () => {
  const restored = join(root, 'restored');
  await fileLog({ dir: restored }).restore(backup, { at: 10 });
  const copy = await openNotes(restored, { onError });
  assert.equal(copy.head, 10);
  await copy.close();
});

await test('lets the command line read, and write through the running program', async () => {
  const control = await openControlSocket(store, { dir });
  const file = join(root, 'notes.csv');
  writeFileSync(file, 'id,text\r\nimported,hello\r\n');
  await memoir('import', dir, 'notes', file, '--definitions', join(import.meta.dirname, 'definitions.mjs'));
  assert.equal(store.now().notes.get('imported').text, 'hello');
  assert.equal(await memoir('sql', dir, 'select count(*) as n from notes', '--json'), '{"n":33}');
  await memoir('verify', dir);
  mkdirSync(join(root, 'copy'));
  cpSync(join(dir, 'control.pipe'), join(root, 'copy', 'control.pipe'));
  assert.equal(await askProgram(join(root, 'copy'), { kind: 'ping' }), undefined);
  await control.close();
  assert.equal(await askProgram(dir, { kind: 'ping' }), undefined);
});

await test('goes on after its writer was killed', async () => {
  const { lineage } = store;
  await store.close();
  const writer = await startProcess(dir, { sync: true });
  const offset = await writer.call('add', 'before the kill');
  await writer.kill();
  store = await openNotes(dir, { onError });
  assert.deepEqual([store.lineage, store.head], [lineage, offset]);
});

await test('is taken over from a living writer, which can write no more', async () => {
  await store.close();
  const writer = await startProcess(dir);
  const offset = await writer.call('add', 'before the takeover');
  store = await openNotes(dir, { onError, takeOver: true });
  await assert.rejects(writer.call('add', 'late'), { code: /^(?:LogRefused|OutcomeUnknown)$/ });
  assert.equal((await addNote(store, 'after the takeover')).offset, offset + 1);
  await writer.kill();
  await readerCatchesUp();
  assert.deepEqual(await reader.call('offsetsWith', 'text of late.'), []);
});

await test('deletes old segments and snapshots that a reader has open', async () => {
  await store.close();
  store = await openNotes(dir, { onError, retain: { batches: 5 } });
  const segments = () => readdirSync(dir).filter((name) => name.startsWith('log-'));
  const [first] = segments().sort();
  for (let i = 0; segments().includes(first); i++) {
    assert.ok(i < 2000, 'the first segment stays');
    await store.transact((tx) => void tx.notes.update('n1', { text: String(i).padEnd(20_000) }));
    if (i % 10 === 0) await store.saveSnapshot();
  }
  await readerCatchesUp();
});

await test('restores a snapshot under a reader', async () => {
  const bytes = await store.snapshot().toBytes();
  await addNote(store, 'replaced');
  await readerCatchesUp();
  await reader.call('offsetsWith', '');
  await store.restore(bytes);
  await addNote(store, 'after the restore');
  await addNote(store, 'the last one');
  await readerCatchesUp();
  assert.deepEqual(await reader.call('offsetsWith', 'text of replaced.'), []);
});

await test('is repaired by the command line, and has no leftovers', async () => {
  await reader.call('close');
  await store.close();
  const newest = join(
    dir,
    readdirSync(dir).findLast((name) => name.startsWith('log-')),
  );
  writeFileSync(newest, readFileSync(newest).subarray(0, -100));
  await assert.rejects(memoir('verify', dir), { code: 4 });
  await memoir('repair', dir);
  await memoir('verify', dir);
  const leftovers = readdirSync(dir).filter((name) => /\.(?:tmp|replaced)$/.test(name));
  assert.deepEqual(leftovers, []);
});

await test('keeps many stores apart, and exports, imports and deletes them', async () => {
  const open = () => openStores({ tables, onError, logs: fileLogs({ dir: join(root, 'teams') }) });
  const names = ['Acme', 'a:b?.', 'acme', 'nul'];
  let teams = await open();
  for (const name of names) await teams.use(name, (team) => addNote(team, name), { create: true });
  await teams.export('nul', join(root, 'exported'));
  await teams.delete('nul');
  await teams.import('nul', join(root, 'exported'));
  await teams.close();
  teams = await open();
  const idsOf = (team) => [...team.now().notes.scan()].map(({ id }) => id);
  for (const name of names) assert.deepEqual(await teams.use(name, idsOf), [name]);
  await teams.close();
});

// Not in a hook: that of the whole file runs only once nothing keeps this process alive.
await Promise.all(children.map(kill));
await store?.close();
rmSync(root, { recursive: true, maxRetries: 5 });
