import { cpSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../harness/launch.js';
import { buildGo, hasGo, output } from '../peers/prepare.js';
import { GO_FSM, HERE } from './places.js';

const PACKAGES = [
  'golang-github-hashicorp-go-memdb-dev',
  'golang-github-hashicorp-go-msgpack-dev',
  'golang-github-hashicorp-raft-dev',
];

/** The source files of the Go program, and their names in the build folder. */
const SOURCES = {
  'bench/fsm/go/main.go': 'main.go',
  'bench/fsm/go/raft.go': 'raft.go',
  'bench/durable/go/rows.go': 'made.go',
  'bench/peers/go/rows.go': 'rows.go',
  'bench/peers/go/indexers.go': 'indexers.go',
  'raftd/link.go': 'link.go',
  'raftd/machine.go': 'machine.go',
};

/** Builds the Go program from its own files and those of other benchmarks. Returns the versions. */
export function prepareGo(): Record<string, string> {
  const missing = ['go-memdb', 'go-msgpack', 'raft'].filter((name) => !hasGo(`github.com/hashicorp/${name}`));
  if (missing.length > 0)
    throw new Error(`go-memdb needs apt-get install --no-install-recommends golang-go ${PACKAGES.join(' ')}`);
  const source = join(HERE, 'dist/go');
  rmSync(source, { recursive: true, force: true });
  mkdirSync(source, { recursive: true });
  for (const [from, name] of Object.entries(SOURCES)) cpSync(join(ROOT, from), join(source, name));
  buildGo(source, GO_FSM);
  const versionOf = (name: string) => output('dpkg-query', ['-W', '-f', '${Version}', name]);
  return { go: output('go', ['version']), ...Object.fromEntries(PACKAGES.map((name) => [name, versionOf(name)])) };
}
