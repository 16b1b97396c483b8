// Both starters, created and filled by the previous release, and upgraded by the changelog's steps alone.
import { copyFileSync, cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject, it, onTestFinished } from 'vitest';

import { Machine } from '../../../package/cluster/deploys/machine.js';
import { createContainers, PATIENTLY } from '../../../package/cluster/starter/container.js';
import { Load, sorted, tasksOf } from '../../../package/cluster/starter/load.js';
import { podSpecs } from '../../../package/cluster/starter/manifests.js';
import { prepareDeploy, shell, YAML } from '../../../package/cluster/starter/project.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fromChangelog } from '../upgrade-steps.js';

const [OLD_TARBALL, NEW_TARBALL] = ['memoir-0.13.0.tgz', 'memoir-0.14.0.tgz'];

async function createProject(project: string, flags: string): Promise<void> {
  mkdirSync(project);
  copyFileSync(inject('previousTarball'), join(project, OLD_TARBALL));
  await shell(`echo {} > package.json && npm install ./${OLD_TARBALL} io-ts fp-ts rxjs zod`, project);
  await shell(`npx --no-install memoir init ${flags} && npm install --save-dev ${YAML}`, project);
}

/** Copies a project, whose processes keep running, and does the steps that both starters share. */
async function upgradeCopy(old: string, project: string): Promise<void> {
  cpSync(old, project, { recursive: true, verbatimSymlinks: true });
  copyFileSync(inject('tarball'), join(project, NEW_TARBALL));
  await shell(fromChangelog(`npm install ./${NEW_TARBALL}`), project);
  rmSync(join(project, OLD_TARBALL));
  expect(readFileSync(join(project, 'package-lock.json'), 'utf8')).not.toContain(OLD_TARBALL);
}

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

it('upgrades the cluster node by node under load, and fails no command', async () => {
  const folder = testFolder();
  const [old, project] = [join(folder, 'old'), join(folder, 'new')];
  const imageOf = (cwd: string) => ({
    root: cwd,
    cwd,
    env: {},
    command: ['node', '--import', 'tsx', 'server/main.ts'],
  });
  await createProject(old, '--cluster');
  await shell('npx --no-install memoir-raftd build', old);
  await prepareDeploy(old);
  const specs = await podSpecs(old);
  const nodes = await createContainers(old, specs.length);
  for (const [i, node] of nodes.entries()) node.start(imageOf(old), specs[i]!);
  for (const node of nodes) await node.whenReady();
  const load = new Load(nodes);
  await load.laterTask();
  await shell(`npx --no-install memoir backup ${nodes[0]!.volume}/state ../backup`, old);

  await upgradeCopy(old, project);
  await shell(fromChangelog('npx --no-install memoir-raftd build'), project);
  await shell('npm run typecheck && npm test', project);
  for (const [i, node] of [...nodes.entries()].toReversed()) {
    expect(await node.status()).toMatchObject({ release: 1 });
    await node.stop();
    node.start(imageOf(project), specs[i]!);
    await node.whenReady();
    await load.laterTask();
  }
  const status = `memoir cluster ${nodes[0]!.volume}/state status`;
  expect(await shell(`npx --no-install ${status}`, project)).toMatch(/release:? +1/i);
  await load.laterTask();
  await load.stop();

  for (const node of nodes) {
    await expect.poll(() => tasksOf(node), PATIENTLY).toEqual(sorted(load.added));
    await expect.poll(() => node.status(), PATIENTLY).toMatchObject({ state: 'running', agreement: 'agrees' });
    expect(node.stderr).not.toMatch(/NodeHalted|NodeDiverged/);
  }
  await Promise.all(nodes.map((node) => node.stop()));
});
