import { createHash } from 'node:crypto';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { expect, it } from 'vitest';

import { findRaftd } from '../../../../src/fsm/raft/raftd-process.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');

const HASHES = 'memoir/dist/raftd-hashes.json';
const MANIFEST = 'memoir-raftd/package.json';
const LINUX = 'memoir-raftd/linux-x64/raftd';
const WINDOWS = 'memoir-raftd/win32-x64/raftd.exe';
const BUILT = 'memoir/raftd/bin/raftd';
const RELEASE = {
  [HASHES]: JSON.stringify({ 'linux-x64': sha256('linux'), 'win32-x64': sha256('windows') }),
  [MANIFEST]: '{}',
  [LINUX]: 'linux',
  [WINDOWS]: 'windows',
};

/** Searches an installed release, in which some files are changed, or missing if undefined. */
async function find(changes: Record<string, string | undefined>, platform = 'linux'): Promise<string> {
  const packages = join(realpathSync(testFolder()), 'node_modules');
  for (const [path, text] of Object.entries<string | undefined>({ ...RELEASE, ...changes })) {
    if (text === undefined) continue;
    mkdirSync(dirname(join(packages, path)), { recursive: true });
    writeFileSync(join(packages, path), text);
  }
  return relative(packages, await findRaftd(join(packages, 'memoir'), platform, 'x64'));
}

it('finds the prebuilt raftd of each system', async () => {
  expect(await find({})).toBe(LINUX);
  expect(await find({}, 'win32')).toBe(WINDOWS);
});

it('prefers a local build, which needs no hash', async () => {
  expect(await find({ [BUILT]: 'mine' })).toBe(BUILT);
  expect(await find({ [BUILT]: 'mine', [HASHES]: undefined }, 'freebsd')).toBe(BUILT);
});

it('refuses a file with another hash', async () => {
  await expect(find({ [LINUX]: 'windows' })).rejects.toThrow('its SHA-256 differs');
});

it('refuses a file for which memoir has no hash', async () => {
  await expect(find({ [HASHES]: undefined })).rejects.toThrow('accepts no prebuilt raftd');
  await expect(find({ [HASHES]: '{}' })).rejects.toThrow('no prebuilt raftd for linux-x64');
});

it('says that the package is missing', async () => {
  await expect(find({ [MANIFEST]: undefined })).rejects.toThrow('neither built nor installed');
});
