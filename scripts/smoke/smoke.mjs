// Installs memoir in an empty folder from its tarball, and uses it as its users do: in plain Node, by import and
// require(), under the type checker, libraries' types included, and with Jest, esbuild, Bun, Deno and Fastify.
// It also installs the last commit: from git, and by the README's commands (see smoke-install.mjs).
// The argument is a tarball; without one, it builds and packs. With --node-only, it stops after Node, the types
// and the starter (see smoke-starter.mjs).
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';

import { checkInstalling } from './smoke-install.mjs';
import { checkStarter } from './smoke-starter.mjs';
import { checkTools, TOOLS } from './smoke-tools.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const { values, positionals } = parseArgs({ options: { 'node-only': { type: 'boolean' } }, allowPositionals: true });

// valid as JavaScript and as TypeScript
const CONSUMER = `import { either } from 'fp-ts';
import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { avro } from 'memoir/avro';
import { toDebezium } from 'memoir/formats';
import { tryTransact } from 'memoir/fp';
import { fileLog } from 'memoir/log/file';
import { specificationOf } from 'memoir/testing';

const Task = t.readonly(t.strict({ id: t.string, queue: t.string, priority: t.number }));
const tasks = table(Task, { primaryKey: 'id', indexes: { byQueue: ['queue', 'priority'] } });
const store = createStore({ tables: { tasks } });
const batch = store.transact((tx) => {
  tx.tasks.insert({ id: 't1', queue: 'default', priority: 2 });
  tx.tasks.insert({ id: 't2', queue: 'default', priority: 1 });
});
const ids = [...store.now().tasks.scan('byQueue', { prefix: ['default'] })].map((row) => row.id);
if (batch.offset !== 1) throw new Error(\`offset \${batch.offset} instead of 1\`);
if (ids.join() !== 't2,t1') throw new Error(\`rows \${ids.join()} instead of t2,t1\`);
const outcome = tryTransact(store, (tx) => either.right(tx.tasks.getOrThrow('t3')));
if (typeof fileLog({ dir: 'data' }).open !== 'function') throw new Error('no fileLog');
if (!either.isLeft(outcome) || outcome.left.code !== 'RowNotFound') throw new Error('no RowNotFound');
if (toDebezium(store.batch(1), { lineage: store.lineage })[0]?.op !== 'c') throw new Error('no toDebezium');
if (avro.name !== 'avro') throw new Error('no avro');
if (typeof specificationOf !== 'function') throw new Error('no specificationOf');
`;
const MISUSE = `
// @ts-expect-error there is no such index
export const misused = () => store.now().tasks.scan('byQueu');
`;
// The type checker must be able to write declarations for them.
const EXPORTS = `export { batch, store, tasks };
export const view = store.now();
export const scan = store.now().tasks.scan('byQueue');
export const size = store.live((db) => db.tasks.size);
`;
// Their types have parts that no entry exports. The last is of an entry that the program does not import.
const INFERRED = `import * as t from 'io-ts';
import { createStore, table, valueProjection } from 'memoir';
import { connect } from 'memoir/client';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';
import { queryOn } from 'memoir/query';
import { serve, sessionTables } from 'memoir/server';

const Task = t.strict({ id: t.string, done: t.boolean });
export const tables = { tasks: table(Task, { primaryKey: 'id' }), ...sessionTables() };
export const events = { Done: Task };
export const done = valueProjection({ name: 'done', events, value: t.number, initial: 0, on: { Done: (n) => n + 1 } });
export const store = createStore({ tables, events, projections: [done] });
export const change = store.lastBatch()?.changes[0];
export const emitted = store.lastBatch()?.events[0];
export const streamed = [...store.stream('t1').read()][0];
export const query = queryOn(tables);
export const open = query('tasks', { where: { done: false } });
export const commands = { put: commandOn(tables)(Task, (tx, task) => void tx.tasks.put(task)) };
export const fsm = createFsm({ tables, commands });
export const handler = serve(store, { commands, authenticate: () => ({ user: { id: 'ada' } }) });
export const client = connect({ url: '/api', tables, commands, user: { id: 'ada' } });
export const { transact, addIndex } = store;
export const opened = (plan: import('memoir').LogPlan) => plan.open().then((log) => log.positions);
`;
const REQUIRE = `const { createStore } = require('memoir');
const { tryTransact } = require('memoir/fp');
if (typeof createStore !== 'function') throw new Error('no createStore');
if (typeof tryTransact !== 'function') throw new Error('no tryTransact');
`;
const INSPECTOR = `import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { inspector, serveInspector } from 'memoir/inspector';

const tasks = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const page = await serveInspector(inspector(createStore({ tables: { tasks } })));
const entered = await fetch(page.url);
const headers = { cookie: entered.headers.get('set-cookie').split(';')[0] };
for (const [, path] of (await entered.text()).matchAll(/(?:src|href)="([^"]+)"/g)) {
  const { status } = await fetch(new URL(path, page.url), { headers });
  console.log(path, status);
}
await page.close();
`;
// It uses definitions and classes of one entry in others, and finds a file of the package by its path.
const MACHINE = `import * as fc from 'fast-check';
import * as t from 'io-ts';
import { MemoirError, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { fsmContract } from 'memoir/testing';

const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const put = commandOn(tables)(t.string, (tx, id) => void tx.tasks.put({ id }));
export const create = () => createFsm({ tables, commands: { put } });

export async function main() {
  await fsmContract({ create, commands: { put: fc.string() }, otherProcess: { module: import.meta.url } }).at(-1).run();
  try {
    fileLog({});
  } catch (error) {
    console.log(error instanceof MemoirError, error.constructor.name, error.stack.includes('src/storage/file/'));
  }
}
`;
// what a program exports for the command line
const DEFINITIONS = `import * as t from 'io-ts';
import { table } from 'memoir';

export const tables = { tasks: table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' }) };
`;
const README = /^```ts\n(.*?)^```$/ms.exec(readFileSync(join(root, 'README.md'), 'utf8'))[1];
const STRICT = { strict: true, exactOptionalPropertyTypes: true, noUncheckedIndexedAccess: true, skipLibCheck: false };
const CHECKERS = {
  'on Node': {
    module: 'nodenext',
    lib: ['esnext'],
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  },
  'in a bundle for browsers': {
    module: 'esnext',
    moduleResolution: 'bundler',
    lib: ['esnext', 'dom'],
    types: [],
  },
};

let folder;
const write = (name, text) => writeFileSync(join(folder, name), text);
const run = (command, args, cwd = folder, variables = {}) => {
  // Bun and Deno keep their caches in the folder, and do not call their makers.
  const caches = { DENO_DIR: join(folder, 'deno-cache'), BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0' };
  const env = { ...process.env, ...variables, ...caches, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NO_COLOR: '1' };
  return execFileSync(command, args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();
};
const install = (args, cwd) => run(process.execPath, [join(root, 'scripts/check/install-packages.mjs'), ...args], cwd);
const expectOutput = (actual, expected) => {
  if (actual !== expected) throw new Error(`it printed\n${actual}\ninstead of\n${expected}`);
};
let failures = 0;
const pass = (name, begin) => console.log(`ok   ${name} (${(performance.now() - begin).toFixed()} ms)`);
const fail = (name, error) => {
  failures++;
  const said = [error.stdout, error.stderr].filter(Boolean).join('\n') || String(error.stack);
  console.log(`FAIL ${name}\n${said.slice(0, 4000)}`);
};
const check = (name, body) => {
  const begin = performance.now();
  try {
    body();
    pass(name, begin);
  } catch (error) {
    fail(name, error);
  }
};
const checkAsync = (name, body) => {
  const begin = performance.now();
  return body().then(
    () => pass(name, begin),
    (error) => fail(name, error),
  );
};

const peers = Object.keys(manifest.peerDependencies).map((name) => `${name}@${manifest.devDependencies[name]}`);
const INSTALL = ['install', '--silent', '--omit=dev', '--prefer-offline', '--no-audit', '--no-fund'];
const elsewhere = mkdtempSync(join(tmpdir(), 'memoir-smoke-'));

function createProject(name) {
  const path = join(elsewhere, name);
  mkdirSync(path);
  const files = {
    'package.json': '{"private":true,"type":"module"}',
    'consumer.mjs': CONSUMER,
    'consumer.ts': CONSUMER + MISUSE + EXPORTS,
    'inferred.ts': INFERRED,
    'require.cjs': REQUIRE,
    'readme.ts': README,
    'inspector.mjs': INSPECTOR,
    'machine.mjs': MACHINE,
    'definitions.mjs': DEFINITIONS,
    'tasks.csv': 'id,done\nt1,true\n',
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(path, file), text);
  return path;
}

/** Uses the result of each step of the build: the bundle, the page, the command, and the declarations. */
function checkParts() {
  check('Node imports it', () => run(process.execPath, ['consumer.mjs']));
  check('its inspector serves the whole page', () => {
    const served = run(process.execPath, ['inspector.mjs']);
    expectOutput(served, './inspector.svg 200\n./inspector.js 200\n./inspector.css 200');
  });
  check('its command imports and prints rows', () => {
    const command = join(folder, 'node_modules/.bin/memoir');
    run(command, ['import', 'data', 'tasks', 'tasks.csv', '--definitions', 'definitions.mjs', '--create']);
    expectOutput(run(command, ['rows', 'data', 'tasks', '--json']), '{"id":"t1","done":true}');
  });
  check('its command finds the SQL parser', () => {
    const command = join(folder, 'node_modules/.bin/memoir');
    expectOutput(run(command, ['sql', 'data', 'select count(*) as n from tasks', '--json']), '{"n":1}');
  });
  check('it has the source of raftd, and the command that builds it', () => {
    for (const file of ['.bin/memoir-raftd', 'memoir/raftd/main.go', 'memoir/raftd/go.mod'])
      readFileSync(join(folder, 'node_modules', file));
  });
  checkTypes('on Node');
}

function checkTypes(where) {
  check(`its types check ${where}`, () => {
    const compilerOptions = { target: 'esnext', declaration: true, ...STRICT, ...CHECKERS[where] };
    write('tsconfig.json', JSON.stringify({ compilerOptions, files: ['consumer.ts', 'inferred.ts', 'readme.ts'] }));
    run(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', '.']);
  });
}

function checkBundle() {
  check('Node requires it', () => run(process.execPath, ['require.cjs']));
  check('its entries share one copy, and its errors name the sources', () => {
    const program = "import('./machine.mjs').then(({ main }) => main())";
    expectOutput(run(process.execPath, ['--enable-source-maps', '--eval', program]), 'true MemoirError true');
  });
  check('memoir/s3 loads with the AWS client', () => {
    const program = "import('memoir/s3').then((s3) => console.log(s3.claimedLog({ dir: 'd', url: 's3://b/p/' }).url))";
    expectOutput(run(process.execPath, ['--eval', program]), 's3://b/p');
  });
  check('its command prints help without loading the library', () => {
    const alone = join(elsewhere, 'alone');
    cpSync(join(folder, 'node_modules/memoir/dist/cli'), alone, { recursive: true });
    writeFileSync(join(alone, 'package.json'), '{"type":"module"}');
    run(process.execPath, [join(alone, 'memoir.js'), '--help']);
  });
  check('it has the licenses of bundled libraries, and of the code within the SQL parser', () => {
    const credits = {
      'dist/licenses.md': ['avsc', '@noble/hashes'],
      'dist/cli/licenses.md': ['string-width', 'libpg-query', 'libpg_query', 'PostgreSQL'],
    };
    for (const [file, names] of Object.entries(credits)) {
      const licenses = readFileSync(join(folder, 'node_modules/memoir', file), 'utf8');
      for (const name of names) if (!licenses.includes(`## ${name} `)) throw new Error(`${file} lacks ${name}`);
    }
  });
  checkTypes('in a bundle for browsers');
  check("the README's program runs", () => {
    if (!run(process.execPath, ['readme.js']).includes('closed')) throw new Error('it printed something else');
  });
}

async function checkTarball() {
  let tarball;
  folder = createProject('project');
  check('installs from its tarball, for production', () => {
    const pack = () => join(folder, run('npm', ['pack', '--silent', '--pack-destination', folder], root));
    tarball = positionals.length > 0 ? resolve(positionals[0]) : pack();
    install([...INSTALL, tarball, ...peers]);
  });
  checkParts();
  checkBundle();
  await checkStarter({ elsewhere, tarball, check, checkAsync, run, install });
}

async function checkToolsAndInstalling() {
  // npm installs all development dependencies in a clone and builds there, which takes as long as the other checks.
  const fromGit = createProject('from-git');
  const repository = `git+${pathToFileURL(root).href.replace(/\/$/, '')}`;
  const gitFailure = promisify(execFile)('npm', [...INSTALL, repository, ...peers], { cwd: fromGit }).then(
    () => undefined,
    (error) => error,
  );
  try {
    // The binaries are in packages for each platform. Install scripts would only copy them.
    check('the tools install', () => run('npm', [...INSTALL, '--ignore-scripts', ...TOOLS]));
    checkTools({ folder, elsewhere, check, write, run, expectOutput });
    checkInstalling({ root, elsewhere, program: README, check, run, expectOutput });
  } finally {
    await gitFailure;
  }

  const failure = await gitFailure;
  folder = fromGit;
  check('installs from git, for production', () => {
    if (failure !== undefined) throw failure;
  });
  checkParts();
}

try {
  await checkTarball();
  if (!values['node-only']) await checkToolsAndInstalling();
} finally {
  rmSync(elsewhere, { recursive: true, force: true });
}
process.exitCode = failures === 0 ? 0 : 1;
