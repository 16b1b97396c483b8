// The starter under the supervisor, with the webhook, the effect and the subscription from its comments.
// Each test continues after the previous one.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { afterAll, beforeAll, expect, it } from 'vitest';

import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { PATIENCE } from './deploys/clients.js';
import { expectFailed, Machine, type Program } from './deploys/machine.js';
import { examples, migration } from './deploys/releases.js';

type Task = { id: string; title: string; done: boolean };

const scratch = suiteFolder();
let machine: Machine;
let supervisor: Program;

const tasks = async () =>
  (await machine.clients.request<{ result: Task[] }>('/query', { query: { from: 'tasks' } })).result;
const pay = async () => (await fetch(`${machine.url}/hooks/paid`, { method: 'POST' })).status;
const health = async () => (await fetch(`${machine.url}/health`)).status;

beforeAll(async () => {
  machine = await Machine.create(scratch);
  machine.addRelease('first', [examples]);
  supervisor = machine.supervise('first');
  await supervisor.prints(' serves ');
}, 600_000);

afterAll(() => machine.stop());

it('lets a route and an effect finish their commands, hands over a backlog, and exits despite a timer', async () => {
  const { clients } = machine;
  const { pid } = await machine.serving();
  writeFileSync(machine.pathOf('first/slow'), '');
  const ids = await Promise.all(Array.from({ length: 30 }, () => clients.add()));
  await clients.request('/commands', { id: 'last', name: 'complete', input: { id: ids.at(-1) } });
  const paid = pay();
  await Promise.all([supervisor.prints('payment waits'), supervisor.prints('email waits')]);

  await machine.expectDeployed('second', machine.deploy('second', [examples], '--skip-plan'));
  rmSync(machine.pathOf('first/slow'));
  expect(await paid).toBe(200);
  await supervisor.prints(`${pid} exits with 0`);
  const rows = await tasks();
  expect(rows).toHaveLength(32);
  expect(supervisor.output().match(/\d+ has sent/g)).toEqual([`${pid} has sent`]);

  const puts = () =>
    [...supervisor.output().matchAll(/(\d+) indexes (.+)\n/g)].map(([, by, row]) => ({
      isOld: Number(by) === pid,
      task: JSON.parse(row!) as Task,
    }));
  const byId = (list: readonly Task[]) => new Map(list.map((task) => [task.id, task]));
  await expect.poll(() => byId(puts().map(({ task }) => task)), PATIENCE).toEqual(byId(rows));
  const handover = puts().findIndex(({ isOld }) => !isOld);
  expect(puts().findLastIndex(({ isOld }) => isOld)).toBe(handover - 1);
  expect(handover).toBeLessThan(30);
});

it('answers reads and refuses a deploy on a full disk, and restarts when it has room', async () => {
  const old = await machine.serving();
  const before = await tasks();
  const limitFiles = (bytes: string) => {
    for (const pid of [supervisor.child.pid, old.pid]) execFileSync('prlimit', [`--pid=${pid}`, `--fsize=${bytes}:`]);
  };
  limitFiles('1024');
  expect([await pay(), await health()]).toEqual([500, 503]);
  await expectFailed(machine.runScript('first', 'deploy'), 1, `The disk of ${machine.pathOf('data')} is full`);
  await supervisor.prints('answers only reads');
  expect([await machine.serving(), await tasks()]).toEqual([old, before]);

  limitFiles('unlimited');
  await expect.poll(() => machine.serving(), PATIENCE).not.toEqual(old);
  expect([await pay(), await health()]).toEqual([200, 200]);
  expect(machine.clients.retried).toEqual([]);
});

it("follows the manual's procedure to restore the moment before a bad deploy", async () => {
  const before = await tasks();
  const head = await machine.clients.request<number>('/head');
  await machine.expectDeployed('bad', machine.deploy('bad', [examples, migration(1)], '--skip-plan'));
  await machine.clients.add();
  supervisor.child.kill('SIGTERM');
  await supervisor.ended;

  const manual = readFileSync(join(root, 'docs/operate/supervisor.md'), 'utf8');
  const [, restore, deploy] = /systemctl stop tasks\n(.+?)sudo systemctl start tasks\n(.+?)```/s.exec(manual)!;
  const follow = (lines: string) => {
    const here = lines.replace('5310', String(head)).replaceAll('/srv/tasks', scratch).replace('releases/1', 'second');
    return machine.run('second', `set -e\n${here}`, { npm_config_update_notifier: 'false' });
  };
  expect(await follow(restore!).ended).toMatchObject({ code: 0 });
  supervisor = machine.supervise('current');
  await supervisor.prints('the data were restored');
  await machine.expectDeployed('second', follow(deploy!));
  expect(await tasks()).toEqual(before);
  expect(supervisor.output()).not.toContain(`Starting ${machine.pathOf('bad')}`);
  const resuming = machine.runScript('second', 'resume', ['restore'], { DATA_DIR: machine.pathOf('data') });
  expect(await resuming.ended).toEqual({ code: 0, output: 'Resumed review.\n' });
});
