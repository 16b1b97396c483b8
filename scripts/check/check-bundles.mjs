// Bundles a small program for each entry that runs in browsers, from the built package and with its peers, as a user
// would. Fails if a bundle is too large, needs a module of Node, or does not run without Node's globals. Also
// fails if a built file needs `using` or its built-ins, which the oldest supported Safari lacks.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';

import { build } from 'esbuild';

/** One table and one live query. */
const storeFrom = (entry, options = '') => `
  import * as t from 'io-ts';
  import { createStore, table } from '${entry}';

  const tasks = table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' });
  const store = createStore({ tables: { tasks }, ${options} });
  store.live((db) => db.tasks.size).subscribe(print);
  store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
`;

/** `kBMax` limits the gzipped size; with `above`, what the program adds to that of another entry. */
const PROGRAMS = [
  { entry: 'memoir/core', kBMax: 109, prints: [0, 1], source: storeFrom('memoir/core') },
  {
    entry: 'memoir/client',
    kBMax: 166,
    prints: [0, 1],
    source: `
      import * as t from 'io-ts';
      import { connect } from 'memoir/client';
      import { table } from 'memoir/core';
      import { commandOn } from 'memoir/commands';
      import { queryOn } from 'memoir/query';

      const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
      const add = commandOn(tables).forUser()(t.string, (tx, id) => void tx.tasks.insert({ id }));
      const client = connect({ url: '/', tables, commands: { add }, user: { id: 'ada' } });
      client.live(queryOn(tables)('tasks')).subscribe(({ value }) => print(value.length));
      client.run('add', 't1').catch(() => {});
      client.close();`,
  },
  { entry: 'memoir', kBMax: 432, prints: [0, 1], source: storeFrom('memoir') },
  {
    entry: 'using with memoir/core',
    above: 'memoir/core',
    kBMax: 1,
    prints: [0, 1, 'closed'],
    source: `
      ${storeFrom('memoir/core')}
      store.close = () => print('closed');
      { using closing = store; }`,
  },
  {
    entry: 'schedule of memoir',
    above: 'memoir/core',
    kBMax: 4, // clients run commands that call it, and must not get the full store with it
    prints: [0, 1, 3],
    source: `
      import { getTimer, schedule, unschedule } from 'memoir';
      ${storeFrom('memoir/core')}
      print(new Set([getTimer, schedule, unschedule]).size);`,
  },
  {
    entry: 'memoir/query',
    above: 'memoir/core',
    kBMax: 27,
    prints: [0, 1, 't1'],
    source: `
      import { queryOn } from 'memoir/query';
      ${storeFrom('memoir/core')}
      store.live(queryOn({ tasks })('tasks', { where: { done: false } })).subscribe(([task]) => print(task.id));`,
  },
  {
    entry: 'memoir/react',
    above: 'memoir/core',
    kBMax: 6.5, // with the package react, and without react-dom
    prints: [0, 1, 3],
    source: `
      import { useCommand, useLive, useStatus } from 'memoir/react';
      ${storeFrom('memoir/core')}
      print(new Set([useCommand, useLive, useStatus]).size);`,
  },
  {
    entry: 'useGrowingList of memoir/react',
    above: 'memoir/query',
    kBMax: 7, // it shares a file with memoir/client, and must not bring the client along
    prints: [0, 1, 1, 't1'],
    source: `
      import { queryOn } from 'memoir/query';
      import { useGrowingList } from 'memoir/react';
      ${storeFrom('memoir/core')}
      print(new Set([useGrowingList]).size);
      store.live(queryOn({ tasks })('tasks', { where: { done: false } })).subscribe(([task]) => print(task.id));`,
  },
  {
    entry: 'memoir/folds',
    above: 'memoir',
    kBMax: 5,
    prints: [0, 1, 1],
    source: `
      import { count, groupBy } from 'memoir/folds';
      const sumsOf = (tasks) => groupBy({ name: 'sums', of: { tasks }, by: 'done', measures: { n: count() } });
      ${storeFrom('memoir', 'projections: [sumsOf(tasks)]')}
      print(store.now().sums.get(false).n);`,
  },
  {
    entry: 'memoir/fp',
    above: 'memoir',
    kBMax: 5,
    prints: [0, 1, 'RowNotFound'],
    source: `
      import { tryTransact } from 'memoir/fp';
      ${storeFrom('memoir')}
      print(tryTransact(store, (tx) => tx.tasks.getOrThrow('t2')).left.code);`,
  },
  {
    entry: 'memoir/fsm',
    kBMax: 445,
    prints: [1],
    source: `
      import * as t from 'io-ts';
      import { table } from 'memoir';
      import { commandOn } from 'memoir/commands';
      import { createFsm } from 'memoir/fsm';

      const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
      const add = commandOn(tables)(t.string, (tx, id) => tx.tasks.insert({ id }));
      const fsm = createFsm({ tables, commands: { add } });
      fsm.apply({ index: 1, term: 1, data: fsm.encode('add', 't1', { at: 0 }) });
      print(fsm.store.now().tasks.size);`,
  },
  {
    entry: 'memoir/log/indexeddb',
    above: 'memoir',
    kBMax: 18,
    prints: [0, 1, 'many'],
    source: `
      import { indexedDbLog } from 'memoir/log/indexeddb';
      ${storeFrom('memoir')}
      print(indexedDbLog({ name: 'tasks' }).writers);`,
  },
  {
    entry: 'memoir/log/shared',
    above: 'memoir',
    kBMax: 15.5,
    prints: [0, 1, 'function'],
    source: `
      import { sharedLog } from 'memoir/log/shared';
      ${storeFrom('memoir')}
      print(typeof sharedLog(() => undefined, { name: 'tasks' }).open);`,
  },
];

/** A call with the thousands of arguments that `checkStack` needs, which a minifier could remove. */
const STACK_GUARD = /\((0,){6000}/;

/** With the platform `browser`, esbuild fails at an import of a module of Node. */
async function bundle(contents) {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: fileURLToPath(new URL('../..', import.meta.url)) },
    // Otherwise the `paths` of tsconfig.json lead to the sources.
    tsconfigRaw: {},
    bundle: true,
    minify: true,
    platform: 'browser',
    supported: { using: false },
    write: false,
    // A chunk can import another for nothing but an inlined constant. Within node_modules, esbuild does not warn of it.
    logOverride: { 'ignored-bare-import': 'silent' },
  });
  return outputFiles[0].text;
}

/** The symbols cannot be deleted, so this replaces `Symbol` by a function that has all its other properties. */
const REMOVE_DISPOSAL = `{
  const { dispose, asyncDispose, ...others } = Object.getOwnPropertyDescriptors(Symbol);
  globalThis.Symbol = Object.defineProperties(Symbol.bind(), others);
  for (const name of ['DisposableStack', 'AsyncDisposableStack', 'SuppressedError']) delete globalThis[name];
}`;

/** Runs a bundle with globals that all supported browsers have, and returns what it has printed. */
function run(code) {
  const printed = [];
  const web = { AbortController, console, crypto, performance, queueMicrotask, TextDecoder, TextEncoder };
  const globals = { ...web, setTimeout, clearTimeout, print: (value) => printed.push(value) };
  runInNewContext(REMOVE_DISPOSAL + code, globals);
  return printed;
}

const dist = new URL('../../dist/', import.meta.url);
const builtFiles = readdirSync(dist, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.js') && !file.startsWith('cli'))
  .map((file) => ({ file, text: readFileSync(new URL(file, dist), 'utf8') }));

function assertAbsent(pattern, problem) {
  const found = builtFiles.flatMap(({ file, text }) => (text.match(pattern) ?? []).map((match) => `${file}: ${match}`));
  assert.deepEqual(found, [], problem);
}

// The bundler appends `$1` to the second class of a name, which `console.log` and stack traces would show.
assertAbsent(
  /\w+(?=\$\d+ = class (\{|extends))|(?<=\bclass )\w+(?=\$\d)/g,
  'two classes have the same name: rename one',
);
assertAbsent(/(?<=^\s*|await |for \()using [\w$]+ (=|of)/gm, 'a `using` declaration is not compiled');
assertAbsent(/(?<!")Symbol\.(dispose|asyncDispose)\b(?! \?\?)/g, 'a symbol for disposal has no fallback');
assertAbsent(/new (Async)?DisposableStack|new SuppressedError/g, 'the oldest supported Safari lacks this class');

const sizes = new Map();
for (const { entry, above, kBMax, prints, source } of PROGRAMS) {
  const code = await bundle(source);
  assert.deepEqual(run(code), prints, `the bundle of ${entry} prints something else`);
  assert.ok(STACK_GUARD.test(code), `the bundle of ${entry} has lost the stack guard`);
  sizes.set(entry, gzipSync(code, { level: 9 }).length / 1000);
  const kB = sizes.get(entry) - (above === undefined ? 0 : sizes.get(above));
  const fits = kB <= kBMax;
  const size = `${kB.toFixed(1)} kB${above === undefined ? '' : ` more than ${above}`}`;
  console.log(`${fits ? 'ok  ' : 'FAIL'} ${entry}: ${size}, at most ${kBMax}`);
  if (!fits) process.exitCode = 1;
}
