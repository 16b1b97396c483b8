import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { MemoirError } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { beforeEach, expect, it } from 'vitest';

import { memoir } from '../../../../cli/test/support/memoir.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, textIn } from '../../../support/logs/backups.js';

let root: string;
beforeEach(() => {
  root = testFolder();
});

const path = (...names: string[]) => join(root, ...names);
const logIn = (name: string) => fileLog({ dir: path(name), fsync: 'never', segmentBytes: 100 });
const update = (to = 'backup') => logIn('data').updateBackup(path(to));
const namesIn = (dir: string) => readdirSync(path(dir)).filter((name) => !/^(?:lock|index)-/.test(name));
const outcome = (work: Promise<{ readonly head: number }>) =>
  work.then(
    ({ head }) => head,
    (error: unknown) => (error as MemoirError).code,
  );

/** Fills the folder `copy` in every way in which each file is as in one of two folders. Yields those of the second. */
function* mixtures(one: string, other: string): Generator<readonly string[]> {
  const names = [...new Set([...namesIn(one), ...namesIn(other)])];
  for (let bits = 0; bits < 2 ** names.length; bits++) {
    for (const dir of ['copy', 'whole', 'past']) rmSync(path(dir), { recursive: true, force: true });
    mkdirSync(path('copy'));
    const chosen = names.filter((_, i) => (bits >> i) % 2 === 1);
    for (const name of names) {
      const from = chosen.includes(name) ? other : one;
      if (namesIn(from).includes(name)) cpSync(path(from, name), path('copy', name));
    }
    yield chosen;
  }
}

const restoreBothWays = async () => [
  await outcome(logIn('whole').restore(path('copy'))),
  await outcome(logIn('past').restore(path('copy'), { at: new Date(1e9) })),
];

/** Three segments, and a snapshot after the second. */
async function backUp(isShortened = false): Promise<void> {
  const { store, add } = await openPeople(logIn('data'));
  await add(2);
  await store.saveSnapshot();
  await add(1);
  await store.close();
  if (isShortened) rmSync(path('data', 'log-0000000000000001.avro'));
  await logIn('data').backup(path('backup'));
}

it.each([false, true])('detects every partial copy that lacks a needed file (compacted: %s)', async (isShortened) => {
  await backUp(isShortened);
  mkdirSync(path('empty'));
  const needed = namesIn('backup').filter((name) => (isShortened ? /avro$/ : /^log-/).test(name));
  for (const names of mixtures('empty', 'backup')) {
    const isIntact = (await memoir('verify', path('copy'))).code === 0;
    const results = await restoreBothWays();
    // Without the record, it is a data folder: what passes must open.
    const rows = isIntact ? (await idsIn(logIn('whole'))).length : results[0];
    expect([names, rows]).toEqual([names, results[0]]);
    if (!names.includes('backup-of')) continue;
    const isWhole = needed.every((name) => names.includes(name));
    results.push(await outcome(update('copy')));
    expect([names, isIntact, ...new Set(results)]).toEqual([names, isWhole, isWhole ? 3 : 'Damaged']);
  }
});

it('never accepts a mixture of files from before and after an erasure as a backup', async () => {
  await backUp();
  cpSync(path('backup'), path('earlier'), { recursive: true });
  await using program = await openPeople(logIn('data'));
  await program.store.erase({ table: 'people', key: 1 });
  await update();
  const seen = new Set<string>();
  for (const names of mixtures('earlier', 'backup')) {
    if ((await memoir('verify', path('copy'))).code !== 0) continue;
    const heads = await restoreBothWays();
    const found = `${heads.join(' ')} ${textIn(path('whole')).includes('Person 1.')}`;
    expect([names, found]).toEqual([names, expect.stringMatching(/^(?:3 3 true|4 4 false)$/)]);
    seen.add(found);
  }
  expect(seen.size).toBe(2);
});

it.each(['repair', 'open'] as const)('continues a partial backup after %s reports the loss', async (how) => {
  await backUp();
  for (const name of ['clean', 'log-0000000000000003.avro']) rmSync(path('backup', name));
  const opened = how === 'open' ? await logIn('backup').open() : undefined;
  await opened?.close();
  const told = opened?.warning?.message ?? (await logIn('backup').repair()).before.missing;
  expect(told).toContain('log-0000000000000003.avro');
  expect(await logIn('backup').verify()).toMatchObject({ isWhole: true, head: 2 });
  expect(await update()).toMatchObject({ head: 3 });
});

it('lets a program that runs on a backup remove its files', async () => {
  await backUp();
  await using program = await openPeople(logIn('backup'));
  await program.store.restore(await program.store.snapshot().toBytes());
  expect(await logIn('backup').verify()).toMatchObject({ isWhole: true });
});

it('promises no repair of a folder that has lost its beginning', async () => {
  await backUp(true);
  rmSync(path('data', 'snapshot-0000000000000002.avro'));
  for (const command of ['verify', 'repair']) {
    const { code, err } = await memoir(command, path('data'));
    expect([code, err]).toEqual([4, expect.stringContaining('use another backup')]);
  }
});

it('advises to copy a partial backup again', async () => {
  await backUp();
  rmSync(path('backup', 'log-0000000000000003.avro'));
  expect((await memoir('verify', path('backup'))).err).toContain('copy it again, or use another backup');
});

it('creates no backup if the source is mistakenly the parent of the data folder', async () => {
  await backUp();
  rmSync(path('backup'), { recursive: true });
  const outside = testFolder();
  const to = join(outside, 'new');
  expect((await memoir('backup', root, to, '--update')).err).toContain(`but ${path('data')} has`);
  await expect(logIn('.').updateBackup(to)).rejects.toThrow('the source has no log');
  expect(readdirSync(outside)).toEqual([]);
});

function damage(file: string): void {
  writeFileSync(file, readFileSync(file, 'latin1').replace('Person 2', 'Parson 2'), 'latin1');
}

it.each([
  ['log-0000000000000001.avro', 3],
  ['snapshot-0000000000000002.avro', 3],
])('names the damaged file %s, and advises a repair', async (name, head) => {
  await backUp();
  await update('other');
  damage(path('other', name));
  for (const [command, ...flags] of [['restore'], ['restore', '--at', '3'], ['backup', '--update']]) {
    const { code, err } = await memoir(command!, path('other'), join(testFolder(), 'new'), ...flags);
    const isSkipped = command === 'backup' && name.startsWith('snapshot');
    if (isSkipped) expect([code, err]).toEqual([0, expect.stringContaining('skipped the snapshot at offset 2')]);
    else expect([code, err]).toEqual([4, expect.stringMatching(`${name} .*repair.* to ${head} can then be restored`)]);
  }
  await logIn('other').repair();
  expect(await logIn('past').restore(path('other'), { at: head })).toMatchObject({ head });
});

it("does not mistake damage in a running program's newest file for the end of the log", async () => {
  await using program = await openPeople(fileLog({ dir: path('data') }));
  await program.add(5);
  damage(path('data', 'log-0000000000000001.avro'));
  expect((await memoir('verify', path('data'))).code).toBe(4);
  expect(await outcome(update())).toBe('Damaged');
});
