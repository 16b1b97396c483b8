// A folder with releases of the fake server, in which tests run `memoir supervise` and `memoir deploy`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';

import { buildSync } from 'esbuild';
import { beforeAll, beforeEach, expect, onTestFinished, vi } from 'vitest';

import { suiteFolder, testFolder } from '../../../test/support/folders/temporary-folders.js';
import { buildPrograms } from '../../../test/support/processes/build-program.js';
import { serverStarter } from '../../src/starter.js';
import { NO_OVERLAP_VARIABLE } from '../../src/supervisor/release-plan.js';

export const PATIENCE = { timeout: 120_000, interval: 25 };
const { scripts } = serverStarter('server');
export const SUPERVISE = scripts['supervise']!;
export const DEPLOY_WITH_PLAN = scripts['deploy']!;

/** Bundled, because Node cannot run the sources of memoir that it imports. */
const fakeServer = buildSync({
  entryPoints: [join(import.meta.dirname, 'fake-server.ts')],
  bundle: true,
  format: 'esm',
  platform: 'node',
  write: false,
}).outputFiles[0]!.text;

const PROJECT = {
  'package.json': '{ "type": "module" }',
  'node_modules/memoir/package.json': '{ "type": "module", "bin": { "memoir": "plan.js" } }',
  // This plan fails without the file `safe`. Like memoir's command line, it exits with 0 if its output is closed.
  'node_modules/memoir/plan.js': `
    console.error('plan:', ...process.execArgv, process.env.MAIL_KEY, ...process.argv.slice(6));
    if (process.env.${NO_OVERLAP_VARIABLE}) console.error('no overlap');
    const { existsSync } = process.getBuiltinModule('fs');
    if (existsSync('pause-plan')) setInterval(() => {}, 1000);
    else if (!existsSync('safe')) process.stdout.write('unsafe', (error) => process.exit(error ? 0 : 3));`,
};

let compiled: string;
let command: string;
let realServer: string;
let dir: string;
let url: string;

export type Program = ReturnType<typeof run>;

export function write(path: string, text = ''): void {
  mkdirSync(dirname(join(dir, path)), { recursive: true });
  writeFileSync(join(dir, path), text);
}

export const pathOf = (path: string) => join(dir, path);
export const remove = (path: string) => rmSync(join(dir, path));

/** @param controls the names of the files that control the fake server */
export function createRelease(name: string, ...controls: string[]): void {
  write(join(name, 'server/main.js'), fakeServer);
  symlinkSync('main.js', join(dir, name, 'server/main.ts'));
  for (const control of controls) write(join(name, control));
}

/** @param controls as in rewriting-server.ts */
export function createRealRelease(name: string, ...controls: string[]): void {
  createRelease(name, ...controls);
  write(join(name, 'server/main.js'), `await import(${JSON.stringify(realServer)});`);
}

/** Runs a line in a shell, as npm does. */
export function run(release: string, line: string) {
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

export const DEPLOY = `${DEPLOY_WITH_PLAN} --skip-plan`;
export const deploy = (release: string) => run(release, DEPLOY);

export async function startSupervisor(line: string, release = 'old', awaited = ' serves '): Promise<Program> {
  const supervisor = run(release, line);
  await supervisor.prints('The supervisor listens');
  url = /http:\S+/.exec(supervisor.output())![0];
  await supervisor.prints(awaited);
  return supervisor;
}

export const get = (path: string, method = 'GET') => fetch(url + path, { method });
export const health = async () => (await get('/health?probe', 'HEAD')).status;

export async function serving(): Promise<{ name: string; pid: number }> {
  return (await (await get('/')).json()) as { name: string; pid: number };
}

export async function expectEnd({ ended }: Program, exitCode: number | null, message = ''): Promise<void> {
  const { code, output } = await ended;
  expect(output).toContain(message);
  expect(code, output).toBe(exitCode);
}

/** Gives each test of the file a new folder, with the release `old`. */
export function useProject(): void {
  compiled = suiteFolder();
  beforeAll(async () => {
    const sources = ['cli/src/memoir.ts', 'cli/test/support/rewriting-server.ts'];
    [command, realServer] = (await buildPrograms(sources)) as [string, string];
  }, 240_000);

  beforeEach(() => {
    dir = realpathSync(testFolder());
    for (const [path, text] of Object.entries(PROJECT)) write(path, text);
    mkdirSync(join(dir, 'data'));
    createRelease('old');
  });
}
