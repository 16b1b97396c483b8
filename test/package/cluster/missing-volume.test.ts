// The supervisor finds an empty DATA_DIR in place of the store that it has served. A rename stands for a mount.
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';

import { beforeEach, expect, it, onTestFinished } from 'vitest';

import { S3Server } from '../../support/databases/s3-server.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { HEADERS } from './deploys/clients.js';
import { expectFailed, Machine, type Program } from './deploys/machine.js';
import { failureAfterWrite } from './deploys/releases.js';

const REFUSAL = 'was once empty, and has a different store';

let machine: Machine;
let supervisor: Program | undefined;

const record = () => readFileSync(machine.pathOf('lineage'), 'utf8');
const health = async () => (await fetch(`${machine.url}/health`)).status;
const move = (from: string, to: string) => renameSync(machine.pathOf(from), machine.pathOf(to));

/** Moves the content of DATA_DIR to a folder of this name. */
function unmount(name: string): void {
  move('data', name);
  mkdirSync(machine.pathOf('data'));
}

async function start(awaited: string, variables: object = {}): Promise<Program> {
  supervisor = machine.supervise('first', variables);
  await supervisor.prints(awaited);
  return supervisor;
}

async function stop(): Promise<void> {
  supervisor!.child.kill('SIGTERM');
  await supervisor!.ended;
}

async function serveOneTask(variables: object = {}): Promise<void> {
  await start(' serves ', variables);
  await machine.clients.add();
  await stop();
}

async function expectOneTask(): Promise<void> {
  const { result } = await machine.clients.request<{ result: unknown[] }>('/query', { query: { from: 'tasks' } });
  expect(result).toHaveLength(1);
}

beforeEach(async () => {
  machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
});

it('serves no new store, and serves again when the volume is back', async () => {
  machine.addRelease('first', []);
  await serveOneTask();
  const served = record();
  unmount('volume');

  const refusing = await start('The supervisor listens');
  const body = JSON.stringify({ id: 'lost', name: 'add', input: { title: 'lost' } });
  const write = fetch(`${machine.url}/commands`, { method: 'POST', headers: HEADERS, body });
  expect(await health()).toBe(503);
  await refusing.prints(REFUSAL);
  await stop();
  expect((await write).status).toBe(503);

  await start(REFUSAL);
  await expectFailed(machine.deploy('second', [], '--skip-plan'), 1, 'NO RELEASE IS SERVING', REFUSAL);
  expect([await health(), record()]).toEqual([503, served]);
  await stop();

  move('data', 'mount-point');
  move('volume', 'data');
  await start(' serves ');
  await expectOneTask();
  await stop();

  move('data', 'volume');
  move('mount-point', 'data');
  await start(REFUSAL);
  await stop();
  rmSync(machine.pathOf('lineage'));
  await start(' serves ');
});

it('serves no store that it has never seen, once the folder has been empty', async () => {
  machine.addRelease('first', []);
  await serveOneTask();
  unmount('unseen'); // as a server leaves it under the mount point if the power fails before it listens
  rmSync(machine.pathOf('lineage'));
  await serveOneTask();
  unmount('volume');
  await start(REFUSAL);
  await stop();

  move('data', 'discarded');
  move('volume', 'data');
  await serveOneTask();
  move('data', 'volume');
  move('unseen', 'data');
  await start(REFUSAL);
});

it('serves no new store that a failed deploy has left, and serves a restored one after a deploy', async () => {
  machine.addRelease('first', []);
  await start(' serves ');
  await machine.clients.add();
  const { pid } = await machine.serving();
  const main = machine.pathOf('first/server/main.ts');
  const source = readFileSync(main);
  writeFileSync(main, 'process.exit(1);');
  process.kill(pid, 'SIGTERM');
  await supervisor!.prints(`Process ${pid} has exited with code 0.`);
  unmount('volume');
  await expectFailed(machine.deploy('failing', [failureAfterWrite], '--skip-plan'), 1, REFUSAL);
  writeFileSync(main, source);
  await stop();

  unmount('discarded');
  const restore = `memoir restore ${machine.pathOf('volume')} ${machine.pathOf('data')}`;
  expect(await machine.run('first', restore).ended).toMatchObject({ code: 0 });
  await start('the data were restored');
  await machine.expectDeployed('second', machine.deploy('second', [], '--skip-plan'));
  await expectOneTask();
});

it('serves what the server downloads, but no store that began from an empty backup', async () => {
  const s3 = await S3Server.start();
  onTestFinished(() => s3.stop());
  const backup = (prefix: string) => ({ ...s3.env, BACKUP_URL: s3.url(prefix), BACKUP_TAKEOVER_MS: '3000' });
  machine.addRelease('first', []);
  await serveOneTask(backup('tasks'));
  const served = record();

  unmount('lost');
  await start(REFUSAL, backup('mistyped'));
  await stop();
  expect(record()).toBe(served);

  unmount('discarded');
  await start(' serves ', backup('tasks'));
  await expectOneTask();
  await stop();

  // The machine has served another store, and takes this one over.
  writeFileSync(machine.pathOf('lineage'), 'another\n');
  unmount('replaced');
  await start(' serves ', backup('tasks'));
  await expectOneTask();
  expect(record()).toBe(served);
});
