// The single server's starter, created and filled by the previous release, and upgraded by the changelog's steps alone.
import { join } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { Machine } from '../../../package/cluster/deploys/machine.js';
import { edit, shell } from '../../../package/cluster/starter/project.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fromChangelog } from '../upgrade-steps.js';
import { createProject, upgradeCopy } from './projects.js';

it('upgrades the single server by a deploy of the previous supervisor, rolls back, and fails no request', async () => {
  const machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  const { clients } = machine;
  await createProject(machine.pathOf('old'), '');
  const supervisor = machine.supervise('old');
  await supervisor.prints(' serves ');
  await upgradeCopy(machine.pathOf('old'), machine.pathOf('new'));
  const app = join(machine.pathOf('new'), fromChangelog('server/app.ts'));
  edit(app, '\n    mode,\n', '\n');
  // The folder has no packed entry yet.
  await shell('DATA_DIR=../data npm run plan -- --require-safe', machine.pathOf('new'));
  for (let i = 0; i < 50; i++) await clients.add();
  await shell('npx --no-install memoir backup ../data ../backup', machine.pathOf('old'));

  await shell('npm run typecheck && npm test', machine.pathOf('new'));
  clients.start('/openapi.json');
  await clients.moreWrites();
  const { code, output } = await machine.runScript('new', 'deploy', ['--require-safe']).ended;
  expect(code, output).toBe(0);
  await supervisor.prints(`serves ${machine.pathOf('new')}`);
  await clients.moreWrites();
  expect(clients.retried).toEqual([]);

  supervisor.child.kill('SIGTERM');
  expect(await supervisor.ended).toMatchObject({ code: 0 });
  const restarted = machine.supervise('current');
  await restarted.prints(`serves ${machine.pathOf('new')}`);
  await clients.moreWrites();

  // The plan has called this safe.
  const rollback = await machine.runScript('old', 'deploy').ended;
  expect(rollback.code, rollback.output).toBe(0);
  await restarted.prints(`serves ${machine.pathOf('old')}`);
  await clients.moreWrites();
  await clients.stop();

  expect(clients.failures).toEqual([]);
  type Tasks = { result: { id: string; title: string; done: boolean }[] };
  const { result } = await clients.request<Tasks>('/query', { query: { from: 'tasks' } });
  expect(result.map(({ title }) => title).toSorted()).toEqual(clients.added.toSorted());
  expect(result.flatMap(({ id, done }) => (done ? [id] : [])).toSorted()).toEqual(clients.completed.toSorted());
});
