#!/usr/bin/env node
// The command `memoir-raftd`, which builds raftd from the Go source in this folder.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const source = fileURLToPath(new URL('.', import.meta.url));
const GO_MINOR = Number(/^go 1\.(\d+)/m.exec(readFileSync(join(source, 'go.mod'), 'utf8'))[1]);
const NEEDS = `raftd needs Go 1.${GO_MINOR} or later, from https://go.dev/dl/
To use a prebuilt raftd instead, install both tarballs of a release of memoir.`;

/** Builds in place of a later Go. Raise it together with the line `go` of go.mod. */
const TOOLCHAIN = 'go1.27.5';

const USAGE = `usage: memoir-raftd build [--out FILE] [--target OS/ARCH] [--unless-prebuilt]

Builds raftd for memoir/raft, from pinned Go modules. ${NEEDS}

  --out FILE        where to put it, for the option binary; by default where hashicorpRaft looks
  --target OS/ARCH  build for another system, such as linux/amd64, darwin/arm64 or windows/amd64; needs --out
  --unless-prebuilt do nothing if the tarball with the prebuilt raftd is installed`;

function exit(message, status = 1) {
  console[status === 0 ? 'log' : 'error'](message);
  process.exit(status);
}

function parse() {
  const text = { type: 'string' };
  const flag = { type: 'boolean' };
  const options = { out: text, target: text, 'unless-prebuilt': flag, help: flag };
  try {
    const { positionals, values } = parseArgs({ options, allowPositionals: true });
    if (values.help) exit(USAGE, 0);
    return positionals.join(' ') === 'build' ? values : exit(USAGE, 2);
  } catch (error) {
    return exit(`${error.message}\n\n${USAGE}`, 2);
  }
}

function environmentFor({ out, target }) {
  // A workspace around the project could replace the pinned versions.
  const env = { CGO_ENABLED: '0', ...process.env, GO111MODULE: 'on', GOWORK: 'off' };
  if (target === undefined) return env;
  if (out === undefined || !/^\w+\/\w+$/.test(target)) exit(`--target needs OS/ARCH, and --out\n\n${USAGE}`, 2);
  const [GOOS, GOARCH] = target.split('/');
  return { ...env, GOOS, GOARCH };
}

/** Asks in the module's folder, where Go can switch to another toolchain (https://go.dev/doc/toolchain). */
function askVersion(env) {
  return spawnSync('go', ['version'], { cwd: source, env, encoding: 'utf8' });
}

/** Returns the minor version of Go. */
function checkGo(env) {
  const { error, status, stdout, stderr } = askVersion(env);
  if (status !== 0) exit(`cannot run go: ${error?.message ?? stderr.trim()}\n${NEEDS}`);
  const minor = Number(/go1\.(\d+)/.exec(stdout)?.[1]);
  if (minor < GO_MINOR) exit(`found ${stdout.trim()}\n${NEEDS}`);
  return minor;
}

/**
 * Pebble needs cockroachdb/swiss, which reads internals of Go's runtime, and refuses a later Go unless it gets a tag
 * (see its runtime_go1.20.go). So a later Go downloads the tested one, like a module, unless GOTOOLCHAIN forbids that.
 */
function toolchainFor(env) {
  if (!(checkGo(env) > GO_MINOR)) return { env, flags: [] };
  const pinned = { GOTOOLCHAIN: TOOLCHAIN, ...env };
  if (askVersion(pinned).stdout.includes(`go1.${GO_MINOR}.`)) return { env: pinned, flags: [] };
  console.error(`cannot switch to ${TOOLCHAIN}, so this builds with a later Go, with which raftd is not tested`);
  return { env, flags: ['-tags=untested_go_version'] };
}

/** `hashicorpRaft` checks the package's file before it runs it. */
function hasPrebuilt() {
  try {
    createRequire(import.meta.url).resolve('memoir-raftd/package.json');
    return true;
  } catch {
    return false;
  }
}

const values = parse();
if (values['unless-prebuilt'] && hasPrebuilt()) exit('a prebuilt raftd is installed', 0);
const { env, flags } = toolchainFor(environmentFor(values));
const out = resolve(values.out ?? join(source, 'bin', process.platform === 'win32' ? 'raftd.exe' : 'raftd'));
const args = ['build', '-mod=readonly', '-buildvcs=false', '-trimpath', ...flags, '-o', out, '.'];
const { status } = spawnSync('go', args, { cwd: source, env, stdio: 'inherit' });
if (status === 0) console.log(`built ${out}`);
process.exitCode = status ?? 1;
