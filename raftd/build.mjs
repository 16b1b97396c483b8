#!/usr/bin/env node
// The command `memoir-raftd`, which builds raftd from the Go source in this folder.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const USAGE = `usage: memoir-raftd build [--out FILE] [--modules]

Builds raftd for memoir/raft. Needs Go 1.19 or later.

  --out FILE  where to put it, for the option binary; by default where hashicorpRaft looks
  --modules   download the libraries as Go modules, even if Debian's packages of them are installed`;
const DEBIAN = '/usr/share/gocode';
const source = fileURLToPath(new URL('.', import.meta.url));

function build({ out = join(source, 'bin', process.platform === 'win32' ? 'raftd.exe' : 'raftd'), modules }) {
  const isInstalled = (name) => existsSync(join(DEBIAN, 'src/github.com/hashicorp', name));
  const usesDebian = !modules && ['raft', 'raft-boltdb'].every(isInstalled);
  const mode = usesDebian ? { GO111MODULE: 'off', GOPATH: DEBIAN } : { GO111MODULE: 'on', GOFLAGS: '-mod=mod' };
  // In a copy, since Go writes go.mod and go.sum, and a package manager may share these files between projects.
  const cwd = mkdtempSync(join(tmpdir(), 'memoir-raftd-'));
  try {
    for (const name of readdirSync(source))
      if (/\.(go|mod)$/.test(name)) copyFileSync(join(source, name), join(cwd, name));
    const env = { CGO_ENABLED: '0', ...process.env, ...mode };
    const { error, status } = spawnSync('go', ['build', '-o', resolve(out), '.'], { cwd, env, stdio: 'inherit' });
    if (error) console.error(`cannot run go: ${error.message}. Install Go 1.19 or later.`);
    if (status === 0) console.log(`built ${resolve(out)} with ${usesDebian ? "Debian's packages" : 'Go modules'}`);
    return status ?? 1;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

function parse() {
  const options = { out: { type: 'string' }, modules: { type: 'boolean' } };
  try {
    const { positionals, values } = parseArgs({ options, allowPositionals: true });
    return positionals.join(' ') === 'build' ? values : undefined;
  } catch {
    return undefined;
  }
}

const values = parse();
if (values === undefined) console.error(USAGE);
process.exitCode = values === undefined ? 2 : build(values);
