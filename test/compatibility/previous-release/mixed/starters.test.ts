// The single server's starter, created and filled by the previous release, and upgraded by the changelog's steps alone.
import { expect, it, onTestFinished } from 'vitest';

import { Machine } from '../../../package/cluster/deploys/machine.js';
import { shell } from '../../../package/cluster/starter/project.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { createProject, upgradeCopy } from './projects.js';

it("upgrades the single server by a deploy of 0.13's supervisor, and fails no request", async () => {
  const machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  const { clients } = machine;
  await createProject(machine.pathOf('old'), '');
  const supervisor = machine.supervise('old');
  await supervisor.prints(' serves ');
  for (let i = 0; i < 50; i++) await clients.add();
  await shell('npx --no-install memoir backup ../data ../backup', machine.pathOf('old'));

  await upgradeCopy(machine.pathOf('old'), machine.pathOf('new'));
  await shell('npm run typecheck && npm test', machine.pathOf('new'));
  clients.start('/openapi.json');
  await clients.moreWrites();
  const { code, output } = await machine.runScript('new', 'deploy').ended;
  expect(code, output).toBe(0);
  await supervisor.prints(`serves ${machine.pathOf('new')}`);
  await clients.moreWrites();
  expect(clients.retried).toEqual([]);

  supervisor.child.kill('SIGTERM');
  expect(await supervisor.ended).toMatchObject({ code: 0 });
  await machine.supervise('current').prints(`serves ${machine.pathOf('new')}`);
  await clients.moreWrites();
  await clients.stop();

  expect(clients.failures).toEqual([]);
  type Tasks = { result: { id: string; title: string; done: boolean }[] };
  const { result } = await clients.request<Tasks>('/query', { query: { from: 'tasks' } });
  expect(result.map(({ title }) => title).toSorted()).toEqual(clients.added.toSorted());
  expect(result.flatMap(({ id, done }) => (done ? [id] : [])).toSorted()).toEqual(clients.completed.toSorted());
});
