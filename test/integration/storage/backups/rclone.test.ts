import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { memoir, root } from '../../../../cli/test/support/memoir.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, textIn } from '../../../support/logs/backups.js';

const SCRIPT = /```sh\n(set -e\n[^`]*rclone[^`]*)```/.exec(
  readFileSync(join(root, 'examples/recipes/rclone.md'), 'utf8'),
)![1]!;
/** Asks this process to run the command line, which is faster than loading it again. */
const NPX = 'npx() { shift 2; echo "$@"; read -r code; return "$code"; }\n';
const DONE = { code: 0 };

/** Runs the manual's script, with a local folder as the remote. */
async function upload(machine: string, remote: string, settings: Record<string, string> = {}) {
  const script = SCRIPT.replace('/backup/data', `${machine}/backup`)
    .replace('/srv/shop', machine)
    .replace('./data', `${machine}/data`)
    .replace('remote:shop', remote);
  const shell = spawn('sh', ['-c', NPX + script], { env: { ...process.env, RCLONE_CONFIG: '/dev/null', ...settings } });
  const ended = Promise.all([text(shell.stderr), once(shell, 'close')]);
  for await (const line of createInterface(shell.stdout))
    shell.stdin.write(`${(await memoir(...line.split(' '))).code}\n`);
  const [err] = await ended;
  return { code: shell.exitCode, err };
}

async function restored(copy: string): Promise<readonly number[]> {
  const log = fileLog({ dir: join(testFolder(), 'data') });
  await log.restore(copy);
  return idsIn(log);
}

const openOn = (machine: string) => openPeople(fileLog({ dir: join(machine, 'data') }));

it('has a whole copy off site after an interrupted upload, and no erased value after the next one', async () => {
  const machine = testFolder();
  const remote = join(testFolder(), 'shop');
  await using program = await openOn(machine);
  await program.add(2);
  await program.store.saveSnapshot();
  expect(await upload(machine, remote)).toMatchObject(DONE);

  await program.add(1, 'x'.repeat(100_000));
  await program.store.erase({ table: 'people', key: 1 });
  const interrupted = {
    RCLONE_MAX_TRANSFER: '50k',
    RCLONE_TRANSFERS: '1',
    RCLONE_CHECK_FIRST: 'true',
    RCLONE_ORDER_BY: 'name',
  };
  expect(await upload(machine, remote, interrupted)).not.toMatchObject(DONE);
  expect((await memoir('verify', `${remote}/a`)).code).toBe(4);
  await expect(restored(`${remote}/a`)).rejects.toMatchObject({ code: 'Damaged' });
  expect(await restored(`${remote}/b`)).toEqual([1, 2]);

  expect(await upload(machine, remote)).toMatchObject(DONE);
  expect(await restored(`${remote}/a`)).toEqual([2, 3]);
  expect(textIn(remote)).not.toContain('Person 1.');
});

it('changes nothing off site from a rebuilt machine, or from an old image of the machine', async () => {
  const lost = testFolder();
  const image = testFolder();
  const remote = join(testFolder(), 'shop');
  await using program = await openOn(lost);
  await program.add(1);
  expect(await upload(lost, remote)).toMatchObject(DONE);
  cpSync(lost, image, { recursive: true, filter: (path) => !path.includes('/lock-') });
  await program.add(1);
  expect(await upload(lost, remote)).toMatchObject(DONE);

  const rebuilt = testFolder();
  await using _empty = await openOn(rebuilt);
  for (const machine of [rebuilt, rebuilt, image])
    expect(await upload(machine, remote)).toEqual({ code: 1, err: expect.stringContaining('has another backup') });
  for (const copy of ['a', 'b']) expect(await restored(join(remote, copy))).toEqual([1, 2]);
});

it('uploads a changed file of the same size to a remote without hashes', async () => {
  const machine = testFolder();
  const crypt = {
    RCLONE_CONFIG: '/dev/null',
    RCLONE_CONFIG_SECRET_TYPE: 'crypt',
    RCLONE_CONFIG_SECRET_REMOTE: testFolder(),
    RCLONE_CONFIG_SECRET_PASSWORD: execFileSync('rclone', ['obscure', 'test'], { encoding: 'utf8' }).trim(),
  };
  await using program = await openOn(machine);
  // The size of `backup-of` varies by chance, so repeat until an update has kept it.
  const sizes: number[] = [];
  while (sizes.length < 2 || sizes.at(-1) !== sizes.at(-2)) {
    await program.add(1);
    expect(await upload(machine, 'secret:shop', crypt)).toMatchObject(DONE);
    sizes.push(statSync(join(machine, 'backup/backup-of')).size);
  }

  const download = testFolder();
  execFileSync('rclone', ['sync', 'secret:shop', download], { env: { ...process.env, ...crypt } });
  for (const copy of ['a', 'b']) {
    expect(readFileSync(join(download, copy, 'backup-of'))).toEqual(readFileSync(join(machine, 'backup/backup-of')));
    expect(await restored(join(download, copy))).toHaveLength(sizes.length);
  }
});
