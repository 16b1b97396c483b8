// Writes the files of a release into the folder `release`: memoir's tarball, raftd's tarball, and their checksums.
// It publishes nothing. See raftd/README.md#prebuilt-binaries.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { writeRaftdPackage } from './release-raftd.mjs';

const root = join(import.meta.dirname, '../..');
const out = join(root, 'release');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

const sha256 = (path) => createHash('sha256').update(readFileSync(path)).digest('hex');
const npm = (args, cwd) => execFileSync('npm', args, { cwd, stdio: 'inherit' });
// Without scripts, because memoir's `prepack` would build `dist` again, and so delete the hashes.
const pack = (folder) => npm(['pack', '--loglevel=error', '--ignore-scripts', '--pack-destination', out], folder);

function refuse(message) {
  console.error(message);
  process.exit(2);
}

/** Returns the hash of each binary, by system. */
function packRaftd() {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-raftd-'));
  try {
    const binaries = writeRaftdPackage(folder, version);
    pack(folder);
    return Object.fromEntries([...binaries].map(([system, path]) => [system, sha256(path)]));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The hashes go into `dist`, which each build empties, so that no later package accepts an outdated raftd. */
function packMemoir(hashes) {
  npm(['run', '-s', 'build'], root);
  writeFileSync(join(root, 'dist/raftd-hashes.json'), `${JSON.stringify(hashes, undefined, 2)}\n`);
  pack(root);
}

/** In the format of `sha256sum`. */
function writeChecksums() {
  const names = [`memoir-${version}.tgz`, `memoir-raftd-${version}.tgz`];
  writeFileSync(join(out, 'SHA256SUMS'), names.map((name) => `${sha256(join(out, name))}  ${name}\n`).join(''));
}

const { tag } = parseArgs({ options: { tag: { type: 'string' } } }).values;
if (tag !== undefined && tag !== `v${version}`) refuse(`the tag must be v${version}, as in package.json, got ${tag}`);
if (process.platform === 'win32') refuse('release on Linux or macOS: Windows cannot mark the binaries as executable');

// The tarball records the modes of the binaries, which another user must be able to run in an image.
process.umask(0o022);
rmSync(out, { recursive: true, force: true });
mkdirSync(out);
packMemoir(packRaftd());
writeChecksums();
console.log(`wrote ${out}`);
