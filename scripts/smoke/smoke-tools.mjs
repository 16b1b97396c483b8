// The part of the smoke test that uses memoir with its users' tools, set up as the docs say. The tools are installed
// into the folder of the test, so that `npm ci` in this repository need not download them.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const TOOLS = [
  'jest@30.5.2',
  'jest29@npm:jest@29.7.0',
  '@babel/preset-env@7.29.20',
  'esbuild@0.28.2',
  'bun@1.5.0',
  'deno@2.9.10',
  'fastify@5.12.10',
  'typescript@5.9.3',
  'arktype@3.0.11',
];

/** The first block of code in a language that follows a text in a page of the docs. */
export function blockIn(page, after, language) {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
  return new RegExp(`${after}.*?^\`\`\`${language}\n(.*?)^\`\`\`$`, 'ms').exec(text)[1];
}

// Each run adds a row to the same folder, and prints all of them. Without top-level await, which CommonJS lacks.
const DURABLE = `import * as t from 'io-ts';
import { date, openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';

const runs = table(t.strict({ id: t.Int, at: date }), { primaryKey: 'id' });
openStore({ tables: { runs }, log: fileLog({ dir: 'runs' }) }).then(async (store) => {
  await store.transact((tx) => tx.runs.insert({ id: store.head + 1, at: new Date(tx.at) }));
  console.log([...store.now().runs.scan()].map(({ id }) => id).join());
  await store.close();
});
`;
const ARKTYPE_COMMAND = `import { connect } from 'memoir/client';
import { commandOn } from 'memoir/commands';

const commands = { add: commandOn({ users })(User, (tx, user) => void tx.users.put(user)) };
const client = connect({ url: '/api', tables: { users }, commands, user: { id: 'ada' } });
export const added = client.run('add', { id: 'ada', email: 'ada@example.com', joined: new Date() });
`;
const FAKE_TIMERS = `import { mkdtempSync } from 'node:fs';
import { expect, jest, test } from '@jest/globals';
import * as t from 'io-ts';
import { createStore, date, openStore, table } from 'memoir';
import { inspector } from 'memoir/inspector';
import { fileLog } from 'memoir/log/file';
import { specificationOf } from 'memoir/testing';

const tables = { locks: table(t.strict({ id: t.Int, until: date }), { primaryKey: 'id', expires: 'until' }) };
const insert = (tx, id, minutes) => tx.locks.insert({ id, until: new Date(tx.at + minutes * 60_000) });
const idsIn = (store) => [...store.now().locks.scan()].map(({ id }) => id);

test('rows expire one after the other', () => {
  jest.useFakeTimers({ now: new Date('2040-01-01') });
  const onError = jest.fn();
  const store = createStore({ tables, onError });
  store.transact((tx) => [insert(tx, 1, 10), insert(tx, 2, 500)]);
  jest.advanceTimersByTime(11 * 60_000);
  expect(idsIn(store)).toEqual([2]);
  jest.advanceTimersByTime(489 * 60_000);
  expect([idsIn(store), onError.mock.calls]).toEqual([[], []]);
});

test('files and large snapshots do not wait for fake timers', async () => {
  jest.useFakeTimers();
  const dir = mkdtempSync('jest-data-');
  const first = await openStore({ tables, log: fileLog({ dir }) });
  await first.transact((tx) => Array.from({ length: 10_000 }, (_, id) => insert(tx, id, 10)));
  await first.close();
  const second = await openStore({ tables, log: fileLog({ dir }) });
  await second.snapshot().toBytes();
  expect(second.now().locks.size).toBe(10_000);
  await second.close();
}, 60_000);

test('the other entries load', () => {
  expect([typeof inspector, typeof specificationOf]).toEqual(['function', 'function']);
});
`;
// Fills a simulated container of 500 MiB until memoir warns.
const FULL_MEMORY = `import v8 from 'node:v8';
import * as t from 'io-ts';
import { createStore, table } from 'memoir';

let polls = 0;
v8.getHeapStatistics = v8.getHeapSpaceStatistics = () => void polls++;
process.constrainedMemory = () => 500 * 2 ** 20;
const reasons = new Set();
const notes = table(t.strict({ id: t.number, text: t.string }), { primaryKey: 'id' });
const store = createStore({ tables: { notes }, onError: ({ reason }) => reasons.add(reason) });
while (store.head < 1000 && !reasons.has('HeapNearlyFull'))
  store.transact((tx) => tx.notes.insert({ id: store.head, text: Buffer.alloc(2 ** 19, 'a').toString() }));
console.log([store.stats().memory.limitBytes / 2 ** 20, polls, store.head > 400 && store.head < 1000].join());
`;
// Bun's default `idleTimeout` closes a silent connection within 12 s.
const QUIET_STREAMS = `import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { serve } from 'memoir/server';

const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
const access = { tasks: { read: true, past: true } };
const handler = serve(store, { authenticate: () => ({ user: { id: 'ada' } }), access });
const server = Bun.serve({ hostname: '127.0.0.1', port: 0, fetch: handler });
const body = JSON.stringify({ subscriptions: [{ from: 'tasks' }] });
const answers = await Promise.all([
  fetch(new URL('changes', server.url)),
  fetch(new URL('sync', server.url), { method: 'POST', headers: { 'content-type': 'application/json' }, body }),
]);
const texts = Promise.all(answers.map((answer) => answer.text()));
await Bun.sleep(13_000);
store.transact((tx) => tx.tasks.insert({ id: 'after the silence' }));
await Bun.sleep(1000);
handler.close();
console.log((await texts).map((text) => text.includes('after the silence')).join());
await server.stop(true);
`;
const FASTIFY = `import fastify from 'fastify';
import * as t from 'io-ts';
import { createStore, table } from 'memoir';
import { inspector } from 'memoir/inspector';

const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
const page = inspector(store, { allow: true });
const requireAdmin = async () => {};
const app = fastify();
${blockIn('operate/inspect.md', 'Fastify', 'js')}
const address = await app.listen({ host: '127.0.0.1', port: 0 });
const entered = await fetch(address + '/admin/store', { headers: { accept: 'text/html' } });
const schema = await fetch(new URL('./schema', entered.url));
console.log(entered.status, new URL(entered.url).pathname, schema.status);
await app.close();
`;

/** @param project the folder in which memoir and `TOOLS` are installed, with `readme.ts` and `inspector.mjs` */
export function checkTools(project) {
  const { folder, check, write, run, expectOutput } = project;
  const node = process.execPath;
  checkJest(project);

  // The repository is checked with TypeScript 7. Version 5 gives up earlier on the large types of ArkType.
  check('its types check with TypeScript 5', () => {
    write('arktype.ts', blockIn('data/tables.md', '## Use Valibot', 'ts') + ARKTYPE_COMMAND);
    const options = ['--strict', '--declaration', '--skipLibCheck', '--module', 'nodenext', '--outDir', 'typescript-5'];
    run(node, ['node_modules/typescript/bin/tsc', ...options, 'arktype.ts', 'inferred.ts', 'readme.ts']);
  });

  write('main.js', DURABLE);
  const ids = [];
  const expectNextRun = (command, args) => {
    ids.push(ids.length + 1);
    expectOutput(run(command, args), ids.join());
  };
  for (const [format, extension] of Object.entries({ esm: 'mjs', cjs: 'cjs' })) {
    check(`a log in files works in a bundle of the format ${format}`, () =>
      expectNextRun(node, [bundle(project, 'main.js', format, extension)]),
    );
  }
  check('the inspector serves the whole page from a bundle', () =>
    expectOutput(run(node, [bundle(project, 'inspector.mjs', 'esm', 'mjs')]), run(node, ['inspector.mjs'])),
  );

  const bunFolder = join(folder, 'node_modules/@oven');
  const permissions = blockIn('start/install.md', '## Bun and Deno', 'sh').match(/--allow-\w+/g);
  const runtimes = {
    Bun: () => [join(bunFolder, readdirSync(bunFolder).sort()[0], 'bin/bun'), '--no-install'],
    Deno: () => [node, 'node_modules/deno/bin.cjs', 'run', '--cached-only', ...permissions],
  };
  for (const [name, locate] of Object.entries(runtimes)) {
    check(`${name} runs the README's program, and a log in files`, () => {
      const [command, ...args] = locate();
      const plain = (text) => text.replaceAll(/['" ]/g, '');
      expectOutput(plain(run(command, [...args, 'readme.ts'])), plain(run(node, ['readme.js'])));
      expectNextRun(command, [...args, 'main.js']);
    });
  }
  check('Bun.serve keeps quiet streams open', () => {
    write('quiet-streams.mjs', QUIET_STREAMS);
    const [command, ...args] = runtimes.Bun();
    expectOutput(run(command, [...args, 'quiet-streams.mjs']), 'true,true');
  });
  check('on Bun, the memory of the container is the limit', () => {
    write('full-memory.mjs', FULL_MEMORY);
    const [command, ...args] = runtimes.Bun();
    expectOutput(run(command, [...args, 'full-memory.mjs']), '400,0,true');
  });
  check('Node opens the folder that all of them wrote', () => expectNextRun(node, ['main.js']));

  check('Fastify mounts the inspector', () => {
    write('fastify.mjs', FASTIFY);
    expectOutput(run(node, ['fastify.mjs']), '200 /admin/store/ 200');
  });
}

const FAKE_EXPIRY = `import { expect, jest, test } from '@jest/globals';
import * as t from 'io-ts';
import { createStore, table } from 'memoir';

const sessions = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });

test('a session ends after an hour', () => {
  jest.useFakeTimers();
  const store = createStore({ tables: { sessions } });
  store.transact((tx) => tx.sessions.insert({ id: 's1', until: tx.at + 3_600_000 }));
  jest.advanceTimersByTime(3_600_000);
  expect(store.now().sessions.size).toBe(0);
});
`;

function checkJest({ folder, check, write, run }) {
  write('expiry.test.js', FAKE_EXPIRY);
  write('timers.test.js', FAKE_TIMERS);
  const jest = (name, ...flags) => {
    const options = ['--runInBand', '--no-watchman', '--cacheDirectory', join(folder, 'jest-cache')];
    run(process.execPath, [...flags, `node_modules/${name}/bin/jest.js`, ...options]);
  };
  const versions = { 29: 'jest29', 30: 'jest' };
  for (const [version, name] of Object.entries(versions))
    check(`Jest ${version} loads it as an ES module`, () => jest(name, '--experimental-vm-modules'));
  write('jest.config.json', blockIn('start/install.md', '## Jest', 'json'));
  for (const [version, name] of Object.entries(versions))
    check(`Jest ${version} loads it through Babel`, () => jest(name));
}

/** Returns the path of the bundle, which is outside the project, so that it cannot find any package. */
function bundle({ elsewhere, run }, entry, format, extension) {
  const outfile = join(elsewhere, `bundle.${extension}`);
  const options = ['--bundle', '--platform=node', `--format=${format}`, `--outfile=${outfile}`, '--log-level=error'];
  run(process.execPath, ['node_modules/esbuild/bin/esbuild', entry, ...options]);
  return outfile;
}
