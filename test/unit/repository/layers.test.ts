import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';

import { expect, it } from 'vitest';

import { filesIn, root } from '../../support/repository/repository.js';

const FEATURES = ['snapshots', 'history', 'constraints', 'commands', 'changes', 'releases', 'corrections'];

const IN_MEMORY = ['platform', 'codecs', 'log', 'engine', 'txn', 'core', 'query', 'projections'];
const INNER = [...IN_MEMORY, 'storage', ...FEATURES, 'store'];

/** A folder of `src` imports only from itself and those before it. */
const LAYERS = [
  ...INNER,
  'fsm',
  'tenants',
  ...['protocol', 'server', 'client', 'react'].map((name) => `web/${name}`),
  ...['inspector', 'metrics', 'control', 'lifecycle', 'mirror', 'formats', 'replay', 's3', 'testing', 'fp'].map(
    (name) => `tools/${name}`,
  ),
  'entries',
];

/** What the outer folders may import of the inner ones: the facades, and what clients share with the store. */
const FACADES = [
  'core/facade',
  'query/facade',
  'store/facade',
  'commands/sessions',
  'commands/timers/timer-statements',
  'storage/file/file-log', // only for those that RESTRICTED lists
];

/** These extend the codecs, or work on the parts of a store. */
const WITHOUT_FACADES = [
  ...INNER,
  'tenants',
  'web/protocol',
  'tools/replay',
  'tools/s3',
  'tools/inspector/page',
  'entries',
];

/** Code for browsers, and what it must not bring along. */
const EXCLUDED: Record<string, string[]> = {
  query: ['txn', 'core'],
  'web/protocol': ['txn', 'core', 'store', 'fsm', 'tenants'],
  'web/client': ['store', 'fsm', 'tenants', 'web/server'],
  'web/react': ['store', 'fsm', 'tenants', 'web/server'],
};

/** Packages, and folders that need a host or an optional peer, and who may import them, besides the entries. */
const RESTRICTED: Record<string, string[]> = {
  avsc: ['codecs/avro'],
  '@noble': ['codecs/bytes'],
  'fp-ts': ['tools/fp'],
  'fast-check': ['tools/testing'],
  '@nats-io': ['storage/jetstream'],
  '@aws-sdk': ['storage/s3'],
  pg: ['storage/postgres', 'tenants/postgres'],
  react: ['web/react'],
  'codecs/avro': ['store/node/folder-codec', 'storage/file', 'storage/postgres/maintenance', 'storage/s3', 'tenants'],
  'storage/file': ['storage/postgres/maintenance', 'storage/s3', 'tenants', 'tools/control', 'tools/s3'],
  'storage/postgres': ['tenants/postgres'],
  'fsm/raft': [],
  'storage/s3': ['tools/s3'],
  'tools/s3': [],
  'storage/etcd': [],
  'storage/jetstream': [],
};

const isIn = (path: string, folders: readonly string[]) => folders.some((one) => `${path}/`.startsWith(`${one}/`));
const isFacade = (path: string) => isIn(path, FACADES) || posix.dirname(path) === 'commands';
const rankOf = (path: string) => LAYERS.findIndex((layer) => isIn(path, [layer]));

/** @param to a package, or like `from` a path in `src` without its extension */
function problemOf(from: string, to: string): string | undefined {
  if (rankOf(to) > rankOf(from)) return 'a later layer';
  if (isIn(to, INNER) && !isFacade(to) && !isIn(from, WITHOUT_FACADES)) return 'not a facade';
  if (to.endsWith('/facade') && isIn(from, WITHOUT_FACADES)) return 'not the declaring file';
  for (const [folder, excluded] of Object.entries(EXCLUDED))
    if (isIn(from, [folder]) && (isIn(to, excluded) || to.startsWith('node:'))) return 'not for browsers';
  if (isIn(from, ['storage']) && isIn(to, IN_MEMORY) && rankOf(to) > rankOf('log')) return 'not for a backend';
  for (const [name, importers] of Object.entries(RESTRICTED))
    if (isIn(to, [name]) && !isIn(from, [name, ...importers, 'entries'])) return 'restricted';
  return undefined;
}

const modules = filesIn('src', (path) => path.endsWith('.ts')).map(({ path, text }) => {
  const name = path.slice('src/'.length, -'.ts'.length);
  const code = text.replaceAll(/^\s*(\/?\*|\/\/).*/gm, ''); // examples in comments have imports, too
  const imports = [...code.matchAll(/(?: from |\bimport[ (])'([^']+)'/g)].map(([, specifier]) =>
    specifier!.startsWith('.') ? posix.join(posix.dirname(name), specifier!).replace(/\.js$/, '') : specifier!,
  );
  return { name, imports };
});

it('every file of src belongs to a layer', () => {
  expect(modules.filter(({ name }) => rankOf(name) < 0)).toEqual([]);
});

it('the architecture page lists the folders of src in the order of the layers', () => {
  const page = readFileSync(join(root, 'docs/design/architecture.md'), 'utf8');
  const listed = Array.from(page.matchAll(/^\| \[?`src\/(\w+)`/gm), (row) => row[1]);
  expect(listed).toEqual([...new Set(LAYERS.map((layer) => layer.split('/')[0]))]);
});

it('every import of src keeps to the layers', () => {
  const imports = modules.flatMap(({ name, imports: all }) => all.map((to) => [name, to, problemOf(name, to)]));
  expect(imports).toContainEqual(['entries/core', 'core/core-store', undefined]);
  expect(imports.filter(([, , problem]) => problem !== undefined)).toEqual([]);
});

/** The modules that lead to a circle of imports: those that remain when all others are removed, leaves first. */
function inCircles(all: typeof modules): string[] {
  const names = new Set(all.map(({ name }) => name));
  const rest = all.filter(({ imports }) => imports.some((to) => names.has(to)));
  return rest.length === all.length ? [...names] : inCircles(rest);
}

it('no files of src import each other in a circle, not even for types', () => {
  expect(inCircles(modules)).toEqual([]);
  const withHost = modules.map((one) =>
    one.name === 'fsm/node/member/health' ? { ...one, imports: ['fsm/node/node-host'] } : one,
  );
  expect(inCircles(withHost)).toContain('fsm/node/member/health');
});

it.each([
  ['log/a', 'txn/a', 'a later layer'],
  ['txn/a', 'storage/blocks/a', 'a later layer'],
  ['core/facade', 'storage/blocks/a', 'a later layer'],
  ['storage/file/a', 'engine/a', 'not for a backend'],
  ['core/a', 'commands/timers/a', 'a later layer'],
  ['commands/timers/a', 'corrections/erasure/a', 'a later layer'],
  ['corrections/undo/a', 'web/protocol/a', 'a later layer'],
  ['tools/fp/a', 'entries/index', 'a later layer'],
  ['fsm/a', 'txn/a', 'not a facade'],
  ['store/a', 'core/facade', 'not the declaring file'],
  ['query/a', 'core/a', 'not for browsers'],
  ['web/react/a', 'store/facade', 'not for browsers'],
  ['web/client/a', 'node:fs', 'not for browsers'],
  ['log/a', 'avsc', 'restricted'],
  ['log/a', '@noble/hashes/sha2.js', 'restricted'],
  ['store/a', 'storage/file/a', 'restricted'],
])('%s must not import %s: %s', (from, to, problem) => {
  expect(problemOf(from, to)).toBe(problem);
});
