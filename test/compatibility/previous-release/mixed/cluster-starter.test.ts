// The cluster starter, created, filled and killed under the previous release, and upgraded one node at a time.
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { addUpgradeAndEffect } from '../../../package/cluster/starter/changes.js';
import { createContainers, PATIENTLY, type Container } from '../../../package/cluster/starter/container.js';
import type { Image } from '../../../package/cluster/starter/image.js';
import { Load, sorted, tasksOf } from '../../../package/cluster/starter/load.js';
import { ADD } from '../../../package/cluster/starter/local-nodes.js';
import { podSpecs } from '../../../package/cluster/starter/manifests.js';
import { edit, prepareDeploy, shell } from '../../../package/cluster/starter/project.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fromChangelog } from '../upgrade-steps.js';
import { createProject, upgradeCopy } from './projects.js';

/** Copies the application, so that later edits do not reach a node that restarts. */
function imageOf(project: string): Image {
  const cwd = join(testFolder(), 'app');
  mkdirSync(cwd);
  cpSync(join(project, 'server'), join(cwd, 'server'), { recursive: true });
  symlinkSync(join(project, 'node_modules'), join(cwd, 'node_modules'));
  return { root: cwd, cwd, env: {}, command: ['node', 'server/main.ts'] };
}

it('loses nothing in a rolling upgrade and two later deploys, under load and faults', async () => {
  const folder = testFolder();
  const [old, project] = [join(folder, 'old'), join(folder, 'new')];
  const definition = (name: string) => join(project, 'server/definitions', name);
  await createProject(old, '--cluster');
  await shell('npx --no-install memoir-raftd build', old);
  await prepareDeploy(old);
  await upgradeCopy(old, project);
  await shell(fromChangelog('npx --no-install memoir-raftd build'), project);
  await shell('npm run typecheck && npm test', project);

  const specs = await podSpecs(old);
  const nodes = (await createContainers(old, specs.length)) as [Container, Container, Container];
  const images = new Map<Container, Image>();
  async function start(node: Container, image = images.get(node)!): Promise<void> {
    images.set(node, image);
    node.start(image, specs[nodes.indexOf(node)]!);
    await node.whenReady();
  }
  async function leader(): Promise<Container> {
    await expect.poll(() => nodes[0].status(), PATIENTLY).toHaveProperty('leader', expect.any(String));
    return nodes[Number((await nodes[0].status()).leader?.at(-1) ?? 0)]!;
  }

  const previous = imageOf(old);
  await Promise.all(nodes.map((node) => start(node, previous)));
  const first = await nodes[0].post('/commands', ADD);
  const filling = new Load(nodes);
  for (let i = 0; i < 3; i++) await filling.laterTask();
  // The folders have yet to get the last acknowledged commands of this burst.
  const burst = Array.from({ length: 50 }, (_, i) => nodes[i % 3]!.post('/commands', { ...ADD, id: `burst ${i}` }));
  const answers = [first, ...(await Promise.all(burst))];
  await Promise.all(nodes.map((node) => node.crash()));

  // One node returns with the new version.
  const upgraded = imageOf(project);
  await Promise.all([start(nodes[0]), start(nodes[1]), start(nodes[2], upgraded)]);
  expect(await nodes[2].post('/commands', ADD)).toMatchObject({ body: { value: first.body['value'], repeated: true } });
  await filling.laterTask();
  await filling.stop();

  const load = new Load(nodes);
  async function deploy(node: Container, image: Image): Promise<void> {
    await node.stop();
    await start(node, image);
    await load.laterTask();
  }
  async function crash(node: Container): Promise<void> {
    await node.crash();
    await start(node);
    await load.laterTask();
  }

  await deploy(nodes[1], upgraded);
  await crash(await leader());
  await deploy(nodes[0], upgraded);

  edit(definition('schema.ts'), 'done:', 'tag: z.string(), done:');
  edit(definition('schema.ts'), 'indexes:', "fields: { tag: { default: 'none' } }, indexes:");
  edit(definition('commands.ts'), 'done: false', "tag: 'new', done: false");
  const withField = imageOf(project);
  await deploy(nodes[2], withField);
  await crash(await leader());
  await deploy(nodes[1], withField);
  await crash(nodes[2]);
  // Only the old release has led so far. A pause of its last node completes the deploy, and that node then returns.
  expect(load.added.filter(({ tag }) => tag === 'new')).toEqual([]);
  nodes[0].signal('SIGSTOP');
  await expect.poll(() => nodes[1].status(), PATIENTLY).toMatchObject({ leader: expect.stringMatching(/[12]$/) });
  const during = { ...ADD, id: 'during the pause' };
  await expect.poll(() => nodes[1].post('/commands', during), PATIENTLY).toMatchObject({ status: 200 });
  answers.push(await nodes[1].post('/commands', during));
  nodes[0].signal('SIGCONT');
  await deploy(nodes[0], withField);
  expect(await load.laterTask()).toMatchObject({ tag: 'new' });

  addUpgradeAndEffect(join(project, 'server'));
  const withUpgrade = imageOf(project);
  await deploy(nodes[2], withUpgrade);
  await nodes[1].crash();
  nodes[1].volume = testFolder();
  await start(nodes[1], withUpgrade);
  const lastOld = await load.laterTask();
  await nodes[0].crash();
  await start(nodes[0], withUpgrade);
  await crash(await leader());
  const last = await load.laterTask();
  await load.stop();

  const acknowledged = sorted([
    ...answers.map(({ body }) => body['value'] as typeof last),
    ...filling.added,
    ...load.added,
  ]);
  for (const node of nodes) {
    await expect.poll(() => tasksOf(node), PATIENTLY).toContainEqual({ ...last, done: true });
    const tasks = await tasksOf(node);
    expect(tasks.map(({ id }) => id)).toEqual(acknowledged.map(({ id }) => id));
    expect(tasks).toContainEqual({ ...lastOld, title: ' SHIP ' });
    expect(tasks).toContainEqual({ ...(first.body['value'] as object), title: 'HELLO', tag: 'none' });
    expect(node.stderr).not.toContain('NodeHalted');
  }
  await Promise.all(nodes.map((node) => node.stop()));
});
