// Builds the package `memoir-raftd`, in the layout that src/fsm/raft/raftd-process.ts reads.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const source = join(import.meta.dirname, '../../raftd');

/** Go's name for each system, by Node's. */
const TARGETS = {
  'linux-x64': 'linux/amd64',
  'linux-arm64': 'linux/arm64',
  'darwin-x64': 'darwin/amd64',
  'darwin-arm64': 'darwin/arm64',
  'win32-x64': 'windows/amd64',
};

// The binaries must not depend on this machine's C library or processor. The linker's -s omits the symbol table and
// DWARF (`go doc cmd/link`); stack traces keep their names and lines.
const env = {
  ...process.env,
  CGO_ENABLED: '0',
  GOAMD64: 'v1',
  GOARM64: 'v8.0',
  GOFLAGS: '-ldflags=-s -buildvcs=false',
  GOWORK: 'off',
};

/** Writes the package into a folder, and returns the path of each binary, by system. */
export function writeRaftdPackage(folder, version) {
  const binaries = new Map();
  for (const [system, target] of Object.entries(TARGETS)) {
    const out = join(folder, system, system.startsWith('win32') ? 'raftd.exe' : 'raftd');
    const args = [join(source, 'build.mjs'), 'build', '--target', target, '--out', out];
    execFileSync(process.execPath, args, { env, stdio: 'inherit' });
    binaries.set(system, out);
  }

  const parts = [goRuntime(), ...linkedModules()];
  for (const { name, dir } of parts) copyLicences(dir, join(folder, 'licenses', name));
  copyLicences(join(source, '..'), folder);
  writeFileSync(join(folder, 'README.md'), readmeOf(version, parts));
  const manifest = { name: 'memoir-raftd', version, license: 'SEE LICENSE IN README.md', private: true };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
  return binaries;
}

/** Returns the lines that the command prints. */
function go(args, variables = {}) {
  const output = execFileSync('go', args, { cwd: source, env: { ...env, ...variables }, encoding: 'utf8' });
  return output.split('\n').filter((line) => line !== '');
}

function goRuntime() {
  const [version, dir] = go(['env', 'GOVERSION', 'GOROOT']);
  return { name: 'go', version, dir, url: 'https://go.dev/dl/' };
}

/** The modules that are in at least one of the binaries. */
function linkedModules() {
  const format = '{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}{{end}}';
  const lines = Object.values(TARGETS).flatMap((target) => {
    const [GOOS, GOARCH] = target.split('/');
    return go(['list', '-deps', '-f', format, '.'], { GOOS, GOARCH });
  });
  return [...new Set(lines)].map((line) => {
    const [name, version, dir] = line.split('\t');
    return { name, version, dir, url: `https://pkg.go.dev/${name}@${version}` };
  });
}

function copyLicences(from, to) {
  const names = readdirSync(from).filter((name) => /^(?:licen[cs]e|copying|notice|patents)/i.test(name));
  if (names.length === 0) throw new Error(`${from} has no licence file, so its code cannot be released`);
  for (const name of names) copyWritable(join(from, name), join(to, name));
}

/** Copies a file or a folder. `cpSync` would keep the read-only mode of Go's module cache. */
function copyWritable(from, to) {
  if (statSync(from).isDirectory()) {
    for (const name of readdirSync(from)) copyWritable(join(from, name), join(to, name));
    return;
  }
  mkdirSync(dirname(to), { recursive: true });
  writeFileSync(to, readFileSync(from));
}

/** Section 3.2 of the MPL 2.0, the licence of hashicorp/raft, requires a binary to say where its source is. */
function readmeOf(version, parts) {
  return `# raftd for memoir ${version}

Install this tarball together with the memoir-${version}.tgz of the same release. \`memoir/raft\` then needs no Go.

The source of raftd is in that package, under the terms in LICENSE. The binaries also contain the following code,
unmodified. Its licences are in the folder \`licenses\`, and the links lead to its source.

${parts.map((part) => `- [${part.name}](${part.url}) ${part.version}`).join('\n')}
`;
}
