// `memoir supervise` and `memoir deploy`, with fake servers. test/cluster/deploys.test.ts has real ones.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, realpathSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { delimiter, dirname, join } from 'node:path';

import { buildSync } from 'esbuild';
import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';
import { beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';

import { suiteFolder, testFolder } from '../../test/support/folders/temporary-folders.js';
import { buildProgram } from '../../test/support/processes/build-program.js';
import { serverStarter } from '../src/starter.js';
import { NO_OVERLAP_VARIABLE } from '../src/supervisor/release-plan.js';

const PATIENCE = { timeout: 120_000, interval: 25 };
const starter = serverStarter('server');

/** Compiled once, because tsx would take most of each process's time. */
const fakeServer = buildSync({
  entryPoints: [join(import.meta.dirname, 'support/fake-server.ts')],
  bundle: true,
  format: 'esm',
  platform: 'node',
  write: false,
}).outputFiles[0]!.text;

const PROJECT = {
  'package.json': '{ "type": "module" }',
  'node_modules/tsx/package.json': '{ "exports": "./index.js" }',
  'node_modules/tsx/index.js': '',
  'node_modules/memoir/package.json': '{ "type": "module", "bin": { "memoir": "plan.js" } }',
  // This plan fails without the file `safe`. Like memoir's command line, it exits with 0 if its output is closed.
  'node_modules/memoir/plan.js': `
    console.error('plan:', ...process.execArgv, process.env.MAIL_KEY, ...process.argv.slice(6));
    if (process.env.${NO_OVERLAP_VARIABLE}) console.error('no overlap');
    const { existsSync } = process.getBuiltinModule('fs');
    if (existsSync('pause-plan')) setInterval(() => {}, 1000);
    else if (!existsSync('safe')) process.stdout.write('unsafe', (error) => process.exit(error ? 0 : 3));`,
};

const compiled = suiteFolder();
let command: string;
let dir: string;
let supervisor: Program;

type Program = ReturnType<typeof run>;

function write(path: string, text = ''): void {
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text);
}

const remove = (path: string) => rmSync(join(dir, path));

/** @param controls the names of the files that control the fake server */
function createRelease(name: string, ...controls: string[]): void {
  write(join(name, 'server/main.js'), fakeServer);
  symlinkSync('main.js', join(dir, name, 'server/main.ts'));
  for (const control of controls) write(join(name, control));
}

/** Runs a line in a shell, as npm does. */
function run(release: string, line: string) {
  const env = {
    PATH: dirname(process.execPath) + delimiter + process.env['PATH'],
    NODE_COMPILE_CACHE: compiled,
    DEPLOY_DIR: dir,
    DATA_DIR: join(dir, 'data'),
    HOST: '127.0.0.1',
    PORT: '0',
  };
  const child = spawn('sh', ['-c', line.replace('exec memoir', `exec node $FLAGS ${command}`)], {
    cwd: join(dir, release),
    env,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  // `close` also waits for the processes that share the output.
  const ended = once(child, 'close').then(() => ({ code: child.exitCode, output }));
  const stop = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return ended;
  };
  onTestFinished(async () => void (await stop('SIGKILL')));
  return {
    child,
    ended,
    stop,
    output: () => output,
    prints: (wanted: string) => vi.waitFor(() => expect(output).toContain(wanted), PATIENCE),
    closeOutput: () => [child.stdout, child.stderr].forEach((stream) => stream.destroy()),
  };
}

const DEPLOY = `${starter.scripts['deploy']} --skip-plan`;
const deploy = (release: string) => run(release, DEPLOY);
/** The outer shell stands for npm: it stays as the command's parent. */
const deployWithParent = (release: string, variables = '') => run(release, `sh -c '${variables} ${DEPLOY}'; exit`);

async function startSupervisor(): Promise<void> {
  supervisor = run(
    'old',
    `FLAGS='--max-old-space-size=900 --no-warnings'; MAIL_KEY=key ${starter.scripts['supervise']}`,
  );
  await supervisor.prints('The supervisor listens');
  await supervisor.prints(' serves ');
}

async function serving(): Promise<{ name: string; pid: number }> {
  const response = await fetch(/http:\S+/.exec(supervisor.output())![0]);
  return (await response.json()) as { name: string; pid: number };
}

async function expectEnd({ ended }: Program, exitCode: number | null, message = ''): Promise<void> {
  const { code, output } = await ended;
  expect(output).toContain(message);
  expect(code, output).toBe(exitCode);
}

beforeAll(async () => {
  command = await buildProgram('cli/src/memoir.ts');
}, 240_000);

beforeEach(async () => {
  dir = realpathSync(testFolder());
  for (const [path, text] of Object.entries(PROJECT)) write(path, text);
  mkdirSync(join(dir, 'data'));
  createRelease('old');
  await startSupervisor();
}, 240_000);

it('permits one supervisor and one deploy, only to its user, and finishes a handover despite a signal', async () => {
  createRelease('new', 'pause-takeOver');
  const deploying = deploy('new');
  await deploying.prints('takes over');
  await expectEnd(deploy('old'), 1, 'Another deploy is running');
  await expectEnd(run('old', starter.scripts['supervise']!), 1, 'Another supervisor');
  expect(statSync(join(dir, 'deploy.sock')).mode & 0o077).toBe(0);

  deploying.child.kill('SIGINT');
  await Promise.race([deploying.prints('Cancelling'), deploying.ended]);
  remove('new/pause-takeOver');
  await expectEnd(deploying, 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('obeys the plan and deploys when the output of the supervisor and of the command is closed', async () => {
  supervisor.closeOutput();
  createRelease('new');
  const runWithoutOutput = (line: string) => {
    const program = run('new', `read go; ${line}`);
    program.closeOutput();
    program.child.stdin.end('\n');
    return program;
  };
  await expectEnd(runWithoutOutput(starter.scripts['deploy']!), 3);
  await expectEnd(runWithoutOutput(DEPLOY), 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('gives the server and the plan its memory flags and variables, and can cancel the plan', async () => {
  createRelease('new', 'pause-plan');
  await supervisor.prints('server: --max-old-space-size=900 --import tsx key');
  const planning = run('new', `${starter.scripts['deploy']} --require-safe`);
  await planning.prints('plan: --max-old-space-size=900 --import tsx key --check-projections --require-safe');
  await planning.prints('--require-equal-projections\nno overlap');
  planning.child.kill('SIGINT');
  await expectEnd(planning, 1, 'The plan was cancelled');
  await expectEnd(run('new', `${DEPLOY} --require-safe`), 2, 'needs the plan');
  expect(await serving()).toMatchObject({ name: 'old' });
});

it('runs the plan in the command if a supervisor of 0.10 would ignore --require-equal-projections', async () => {
  await supervisor.stop('SIGTERM');
  const requests: string[] = [];
  const earlier = createServer((socket) => {
    socket.write(`${JSON.stringify({ kind: 'accepted', dataDir: join(dir, 'data'), runsPlan: true })}\n`);
    socket.on('data', (line) => {
      requests.push(String(line).trim());
      socket.end('{"kind":"deployed"}\n');
    });
  });
  await once(earlier.listen(join(dir, 'deploy.sock')), 'listening');
  onTestFinished(() => void earlier.close());
  createRelease('new');

  await expectEnd(run('new', starter.scripts['deploy']!), 3, '--check-projections --require-equal-projections');
  expect(requests).toEqual([]);
  write('new/safe');
  await expectEnd(run('new', starter.scripts['deploy']!), 0, 'The supervisor is too old');
  expect(requests).toEqual([join(dir, 'new')]);

  // Without the flag, the plan keeps the supervisor's variables.
  await expectEnd(run('new', 'exec memoir deploy --require-safe'), 0);
  expect(JSON.parse(requests[1]!)).toMatchObject({ plan: { requireSafe: true } });
});

it('cancels a deploy whose command loses its parent, in the warm-up or while Node starts', async () => {
  const old = await serving();
  createRelease('new', 'pause-warmUp');
  const warming = deployWithParent('new');
  await warming.prints('paused');
  warming.child.kill('SIGKILL');
  await warming.prints('is still serving');

  write('new/wait.cjs', "console.error('paused'); while (require('node:fs').existsSync('pause-warmUp'));");
  const starting = deployWithParent('new', 'NODE_OPTIONS=--require=./wait.cjs');
  await starting.prints('paused');
  starting.child.kill('SIGHUP');
  await once(starting.child, 'exit');
  remove('new/pause-warmUp');
  await expectEnd(starting, null, 'nothing was deployed');
  expect(await serving()).toEqual(old);
});

it('kills and forgets a cancelled release, and returns to the old one if it stops during a deploy', async () => {
  const old = await serving();
  createRelease('busy', 'pause-warmUp', 'ignores-SIGTERM');
  const cancelled = deploy('busy');
  await cancelled.prints('paused');
  cancelled.child.kill('SIGTERM');
  await expectEnd(cancelled, 1, 'is still serving');
  expect(cancelled.output()).not.toContain('ignored SIGTERM');
  expect(existsSync(join(dir, 'unfinished'))).toBe(false);
  expect(await serving()).toEqual(old);

  createRelease('new', 'pause-warmUp');
  const deploying = deploy('new');
  await deploying.prints('paused');
  await supervisor.stop('SIGKILL');
  await expectEnd(deploying, 1, 'The supervisor has stopped');
  remove('new/pause-warmUp');
  await startSupervisor();
  expect(await serving()).toMatchObject({ name: 'old' });
});

it('remembers the release that has migrated the data when a fix fails', async () => {
  createRelease('migrated', 'migrates', 'fail-takeOver');
  createRelease('fix', 'migrates', 'fail-warmUp');
  await expectEnd(deploy('migrated'), 1, 'the data have been migrated');
  await expectEnd(deploy('fix'), 1, 'NO RELEASE IS SERVING');
  await supervisor.stop('SIGKILL');
  remove('migrated/fail-takeOver');
  remove('fix/fail-warmUp');
  await startSupervisor();
  expect(await serving()).toMatchObject({ name: 'migrated' });
});

it('restarts a server that crashes while the new release hangs in its start', async () => {
  const { pid } = await serving();
  createRelease('new', 'pause-start');
  const deploying = deploy('new');
  await deploying.prints('paused');
  process.kill(pid, 'SIGKILL');
  await expect.poll(serving, PATIENCE).toEqual({ name: 'old', pid: expect.toSatisfy((other) => other !== pid) });

  remove('new/pause-start');
  await expectEnd(deploying, 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('falls back while the old process has not exited yet', async () => {
  createRelease('lingering', 'ignores-SIGTERM');
  createRelease('new', 'fail-takeOver');
  await expectEnd(deploy('lingering'), 0);
  const { pid } = await serving();
  remove('lingering/ignores-SIGTERM');
  await expectEnd(deploy('new'), 1, 'is serving again');
  expect(process.kill(pid, 'SIGKILL')).toBe(true);
});

it('starts no release on unknown data, not even as a fallback, until a deploy succeeds', async () => {
  await supervisor.stop('SIGTERM');
  await (await openStore({ tables: sessionTables(), log: fileLog({ dir: join(dir, 'data') }) })).close();
  createRelease('other', 'fail-takeOver');
  supervisor = run('other', starter.scripts['supervise']!);
  await supervisor.prints('has no record');
  await expectEnd(deploy('other'), 1, 'NO RELEASE IS SERVING');
  remove('other/fail-takeOver');
  await expectEnd(deploy('other'), 0);
  expect(supervisor.output()).not.toContain(`Starting ${join(dir, 'old')}`);

  await supervisor.stop('SIGTERM');
  await startSupervisor();
  expect(await serving()).toMatchObject({ name: 'other' });
});
