// Releases of the starter, as folders that share one node_modules.
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

import { inject } from 'vitest';

import { root } from '../../../support/repository/repository.js';
import { edit } from '../starter/project.js';

export const LARGE_BYTES = 2 ** 24; // more than the buffers of two sockets hold

/** Changes the files in a release's folder `server`. */
export type Change = (server: string) => void;

/** Runs `memoir init` in a new project. */
export function createStarter(project: string): void {
  cpSync(join(inject('installed'), 'node_modules/memoir'), join(project, 'node_modules/memoir'), { recursive: true });
  for (const name of ['@aws-sdk', 'fp-ts', 'io-ts', 'rxjs', 'zod'])
    symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name));
  mkdirSync(join(project, 'node_modules/.bin'));
  symlinkSync('../memoir/dist/cli/memoir.js', join(project, 'node_modules/.bin/memoir'));
  writeFileSync(join(project, 'package.json'), '{"dependencies":{"memoir":"*"}}');
  execFileSync(process.execPath, ['node_modules/memoir/dist/cli/memoir.js', 'init'], { cwd: project });
}

export function createRelease(project: string, release: string, changes: readonly Change[]): void {
  mkdirSync(release);
  for (const name of ['package.json', 'server']) cpSync(join(project, name), join(release, name), { recursive: true });
  symlinkSync(join(project, 'node_modules'), join(release, 'node_modules'));
  for (const change of [withRoutes, testRoutes, ...changes]) change(join(release, 'server'));
}

export function scriptsOf(release: string): Readonly<Record<string, string>> {
  const manifest = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>;
  };
  return manifest.scripts;
}

function replace(file: string, from: string, to: string): Change {
  return (server) => void edit(join(server, file), from, to);
}

function before(file: string, text: string, code: string): Change {
  return replace(file, text, `${code}\n${text}`);
}

function define(code: string): Change {
  return (server) => appendFileSync(join(server, 'schema.ts'), code);
}

function all(...changes: readonly Change[]): Change {
  return (server) => changes.forEach((change) => change(server));
}

/** Puts routes in front of the starter's, in a form that `route` can extend. */
const withRoutes = all(
  replace('main.ts', '{ log, standby }', '{ log, standby, signal }'),
  replace(
    'main.ts',
    'return { ...app, routes: createRoutes(app) };',
    `const { store } = app;
    const api = createRoutes(app);
    return { ...app, routes(request, response, next) {
      const answer = (isOk) => response.writeHead(isOk ? 200 : 503).end();
      if (request.url === '/head') response.end(String(store.head));
      else return api(request, response, next);
    } };`,
  ),
);

function route(path: string, code: string): Change {
  return before('main.ts', '  else return api(', `else if (request.url === '${path}') ${code};`);
}

function onDrain(code: string): string {
  return `signal.addEventListener('abort', () => ${code})`;
}

const testRoutes = all(
  route('/process', 'response.end(JSON.stringify({ pid: process.pid, release: process.cwd() }))'),
  before('main.ts', 'const api = ', "process.stdout.write('This fails if the output is closed.\\n');"),
  route('/large', `response.end(Buffer.alloc(${LARGE_BYTES}))`),
);

/** While the file `slow` exists, these services answer only after the server has begun to drain. */
const SERVICES = `
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const draining = new Promise((resolve) => signal.addEventListener('abort', resolve));
  const call = async (name, ms) => {
    if (!process.getBuiltinModule('fs').existsSync('slow')) return;
    console.log(name, 'waits');
    await draining.then(() => sleep(ms));
  };
  Object.assign(globalThis, {
    verifyPayment: () => call('payment', 100).then(() => ({ id: crypto.randomUUID(), customer: 'ada' })),
    sendEmail: () => call('email', 600).then(() => console.log(process.pid, 'has sent')),
    search: {
      clear() {},
      put: (row) => call('search', 200).then(() => console.log(process.pid, 'indexes', JSON.stringify(row))),
    },
  });
  process.on('exit', (code) => console.log(process.pid, 'exits with', code));`;

/** Replaces a file's empty function by the example in its comments. */
function uncomment(file: string): Change {
  return (server) => {
    const text = readFileSync(join(server, file), 'utf8').replace(/^export function \w+/m, 'function empty');
    writeFileSync(join(server, file), text.replaceAll(/^\/\/ {3}/gm, ''));
  };
}

/** The starter's webhook, effect and subscription, and a timer that would keep the server and the plan alive. */
export const examples = all(
  ...['routes.ts', 'schema.ts', 'subscriptions.ts'].map(uncomment),
  replace('schema.ts', "'bob'", "'ada'"),
  before('main.ts', 'const app = ', SERVICES),
  define('setInterval(() => {}, 1000);'),
);

/** A request that waits until the server drains, as a query for a future position does. */
export const waitingRoute = all(
  route('/waiting', onDrain("response.writeHead(503, { 'memoir-refused': '1' }).end()")),
  route('/failing', onDrain('answer(false)')),
  route('/query?late', onDrain('next()')),
);
export const answeringRoute = all(route('/waiting', 'answer(true)'), route('/failing', 'answer(true)'));

const STEPS = { warmUp: 'const app = ', listening: 'const api = ' };

/** Runs code in the server before one of its steps. */
function runBefore(step: keyof typeof STEPS, code: string): Change {
  return before('main.ts', STEPS[step], code);
}

/** Prints "paused" before a step, and waits until the release's folder has the file `continue`. */
export function pauseBefore(step: keyof typeof STEPS): Change {
  const wait =
    "while (!process.getBuiltinModule('fs').existsSync('continue')) await new Promise((r) => setTimeout(r, 20));";
  return runBefore(step, `console.error('paused'); ${wait}`);
}

/** Writes a row, which records the release's migration, and then throws unless the file `continue` exists. */
export const failureAfterWrite = runBefore(
  'listening',
  `await store.transact((tx) => tx.tasks.put({ id: 'own', owner: 'bob', title: [], done: false }));
  process.getBuiltinModule('fs').accessSync('continue');`,
);

/** Opens `/changes` to the users. */
export const readablePast = replace('app.ts', 'tasks: { read:', 'tasks: { past: true, read:');

/** Installs tsx in the release, and gives it an import and an enum that Node alone refuses. */
export const needingTsx = all(
  (server) => {
    const modules = join(server, '../node_modules');
    const shared = realpathSync(modules);
    rmSync(modules);
    mkdirSync(modules);
    for (const name of readdirSync(shared)) symlinkSync(join(shared, name), join(modules, name));
    symlinkSync(join(root, 'node_modules/tsx'), join(modules, 'tsx'));
  },
  replace('app.ts', './schema.ts', './schema.js'),
  define('enum Size { Small }'),
);

export const optionalField = replace('schema.ts', 'done: z.boolean()', 'done: z.boolean(), tag: z.string().optional()');

/** Changes the type of the titles to a list, in as many versions of the table as there are steps. */
export function migration(steps: 1 | 2): Change {
  const second = steps === 2 ? '3: (task) => task' : '';
  return all(
    replace('schema.ts', 'title: z.string()', 'title: z.array(z.string())'),
    replace('schema.ts', "['owner'] }, limits }", `['owner'] }, limits, version: ${steps + 1} }`),
    replace('commands.ts', 'user.id, title,', 'user.id, title: [title],'),
    define(`export const migrate = { tasks: { 2: (task) => ({ ...task, title: [task.title] }), ${second} } };`),
  );
}

const FOLDS = {
  points: 'tx.points.put({ id: 1, sum: (tx.points.get(1)?.sum ?? 0) + 1 })',
  points2: 'tx.points2.put({ id: 1, sum: (tx.points2.get(1)?.sum ?? 0) + 10 })',
  broken: "throw new Error('the fold is broken')",
};

/** Projections of the completed tasks. `/points` answers from the first one that is not stale. */
export function projections(...names: readonly (keyof typeof FOLDS)[]): Change {
  const definitions = names.map(
    (name) => `projection({
      name: '${name}',
      events,
      tables: { ${name}: table(z.object({ id: z.number(), sum: z.number() }), { primaryKey: 'id' }) },
      on: { TaskCompleted(tx) { ${FOLDS[name]}; } },
    })`,
  );
  const read = `for (const name of ${JSON.stringify(names)}) {
    try {
      return response.end(JSON.stringify({ name, sum: store.read((db) => db[name].get(1)?.sum) }));
    } catch (error) {
      if (error.code !== 'ProjectionStale') throw error;
    }
  }`;
  return all(
    define(`import { projection } from 'memoir'; export const projections = [${definitions.join()}];`),
    route('/points', `(() => { ${read} answer(false); })()`),
  );
}

/** Changes the fold of `points`, and sets its version. */
export const doubledPoints = (version: number) =>
  all(
    replace('schema.ts', '?? 0) + 1 }', '?? 0) + 2 }'),
    replace('schema.ts', "name: 'points',", `name: 'points', version: ${version},`),
  );

/** More batches than a log has that is always verified. */
export const EVENT_COUNT = 10_001;

/** A long log, and `points` with a rate from a file, a variable and the time zone. `/folds` counts the fold's calls. */
export const countedFolds = all(
  projections('points'),
  replace('schema.ts', '?? 0) + 1 })', '?? 0) + rate }); globalThis.folds++'),
  before(
    'schema.ts',
    'const Task = ',
    `globalThis.folds = 0;
    const rateOfFile = Number(process.getBuiltinModule('fs').readFileSync('rate.json', 'utf8'));
    const rate = rateOfFile + Number(process.env.BONUS ?? 0) + new Date(0).getHours();`,
  ),
  runBefore(
    'listening',
    `const complete = () => store.transact((tx) => tx.emit('TaskCompleted', { task: 'old' }));
    if (store.head < ${EVENT_COUNT}) await Promise.all(Array.from({ length: ${EVENT_COUNT} }, complete));`,
  ),
  route('/folds', 'response.end(JSON.stringify({ folds, sum: store.read((db) => db.points.get(1).sum) }))'),
);

export const onlineRebuild = define("export const rebuild = 'online';");

/** It passes the plan, as an upgrade does that fails on a row which is written later. */
export const throwingUpgrade = (hasMigration: boolean) =>
  define(`
  import { upgrade } from 'memoir';
  const run = () => {
    if (process.argv.includes('--supervised')) throw new Error('the upgrade is broken');
  };
  const from = { tasks: tables.tasks };
  export const upgrades = [upgrade({ name: 'broken', from, ${hasMigration ? 'migrate,' : ''} to: tables, run })];
`);
