import { spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { folderIn, suiteFolder } from '../../support/folders/temporary-folders.js';
import { createContainers, PATIENTLY, type Container } from './starter/container.js';
import { addUpgradeAndEffect } from './starter/changes.js';
import { buildImage, rebuildImage, unreadableFiles, type Image } from './starter/image.js';
import { Load, sorted, tasksOf } from './starter/load.js';
import { ADD, expectLocalNodes } from './starter/local-nodes.js';
import { composeSpecs, kubernetesResources, podSpecs, secretsOf } from './starter/manifests.js';
import { createProject, edit, prepareDeploy, shell } from './starter/project.js';

const scratch = suiteFolder();
const project = join(scratch, 'app');
const file = (path: string) => join(project, 'server', path);
const run = (command: string) => shell(command, project);
const certificate = () => new X509Certificate(readFileSync(file('tls/node/tls.crt')));

beforeAll(async () => {
  vi.stubEnv('NODE_COMPILE_CACHE', process.env['NODE_COMPILE_CACHE'] ?? join(scratch, 'compiled'));
  await createProject(project);
  await prepareDeploy(project);
}, 600_000);

it('has valid types, Dockerfiles and Kubernetes resources', async () => {
  const typed = (await kubernetesResources(project)).map((resource) => {
    const module = `kubernetes-types/${resource.apiVersion.replace(/^v1$/, 'core/v1')}.js`;
    return `(${JSON.stringify(resource)}) satisfies import('${module}').${resource.kind};`;
  });
  writeFileSync(file('resources.ts'), typed.join('\n'));
  await run('npm run typecheck');
  for (const folder of ['server', 'single'])
    expect(await run(`node_modules/.bin/dockerfile-utils lint ${folder}/Dockerfile`)).toBe('');
});

it('lets founders reach each other before they are ready', async () => {
  const [{ spec }, ...others] = await kubernetesResources(project);
  expect(spec).toMatchObject({ podManagementPolicy: 'Parallel' });
  const service = others.find(({ metadata }) => metadata.name === spec.serviceName);
  expect(service).toMatchObject({ spec: { clusterIP: 'None', publishNotReadyAddresses: true } });
  for (const { env } of [...(await composeSpecs(project)), ...(await podSpecs(project))])
    for (const host of env['MEMBERS']!.match(/(?<==)[^:]+/g)!) expect(certificate().checkHost(host)).toBe(host);
});

it("runs the single server's Dockerfile", async () => {
  const [container] = (await createContainers(project, 1)) as [Container];
  container.start(await buildImage(project, 'single'), {
    env: { ...secretsOf(project), APP_ENV: 'production', DATA_DIR: '/data' },
    mounts: { data: '/data', tls: '/tls' },
    isReady: async (local) => (await fetch(local('http://127.0.0.1:3000/health'))).ok,
  });
  await container.whenReady();
  expect(await container.post('/commands', ADD)).toMatchObject({ status: 200 });
  await container.stop();
  expectPrivate(container.volume);
});

it('installs no tsx', () => {
  expect(readdirSync(join(project, 'node_modules'))).not.toContain('tsx');
});

it('locks no package outside the build context', () => {
  expect(readFileSync(join(project, 'package-lock.json'), 'utf8')).not.toContain('file:..');
});

it.each(['single', 'server'])('builds a readable image of %s, which needs no /tmp, and stops early', async (folder) => {
  const image = await buildImage(project, folder);
  expect(statSync(join(project, folder, 'main.ts')).mode & 0o077).toBe(0);
  expect(await unreadableFiles(image, folder)).toBe('');

  // This stands for a program whose imports take long to compile.
  writeFileSync(
    join(image.cwd, folder, 'main.ts'),
    "console.log('loading'); await new Promise(() => setInterval(() => {}, 1000));",
  );
  // Nothing can be created under a file, not even by root, so this stands for a read-only /tmp.
  const env = { ...process.env, ...image.env, TMPDIR: join(image.cwd, folder, 'main.ts') };
  const child = spawn(image.command[0]!, image.command.slice(1), { cwd: image.cwd, env });
  onTestFinished(() => void child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  child.kill();
  // Without a handler, the signal would end this process, but not the first process of a container.
  expect(await once(child, 'exit')).toEqual([0, null]);
});

it('starts three local nodes with one command', async () => {
  await expectLocalNodes(project);
});

it('goes through a handler fix, a new field and a rollback under load, with no failed command', async () => {
  const image = await buildImage(project, 'server');
  for (const name of ['.env', 'tls', 'data']) expect(readdirSync(join(image.cwd, 'server'))).not.toContain(name);

  await run('npm test');

  const nodes = await found(image);
  const load = new Load(nodes);
  expect(await load.laterTask()).toMatchObject({ title: ' Ship ' });
  await run('npm run certificates');
  expect(certificate().subjectAltName).toContain('IP Address:127.0.0.1, DNS:db.example');
  await expectStatus(nodes, { certificateExpiresAt: Date.parse(certificate().validTo) });
  edit(file('definitions/commands.ts'), 'title, done', 'title: title.trim(), done');
  await rollOut(nodes, image);
  expect(await load.laterTask()).toMatchObject({ title: 'Ship' });

  const restoreSchema = edit(file('definitions/schema.ts'), 'done:', 'tag: z.string(), done:');
  edit(file('definitions/schema.ts'), 'indexes:', "fields: { tag: { default: 'none' } }, indexes:");
  const restoreCommands = edit(file('definitions/commands.ts'), 'max(200)', 'max(200), tag: z.string().optional()');
  edit(file('definitions/commands.ts'), '{ title }', "{ title, tag = 'new' }");
  edit(file('definitions/commands.ts'), 'done: false', 'tag, done: false');
  await rollOut(nodes, image);
  expect(await load.laterTask()).toMatchObject({ tag: 'new' });
  await expect.poll(() => tasksOf(nodes[0]!), PATIENTLY).toContainEqual({ ...load.added[0], tag: 'none' });

  restoreSchema();
  restoreCommands();
  edit(file('definitions/schema.ts'), 'export const', "export const drop = ['tasks.tag'];\nexport const");
  nodes[1]!.volume = folderIn(scratch); // this node also loses its disk in the middle of the rollout
  await rollOut(nodes, image);
  expect(await load.laterTask()).not.toHaveProperty('tag');

  await load.stop();
  const acknowledged = sorted(load.added.map(({ tag: _tag, ...task }) => task));
  for (const node of nodes) {
    await expect.poll(() => tasksOf(node), PATIENTLY).toEqual(acknowledged);
    expect(await (await node.admin('/metrics')).text()).toContain('memoir_transactions_total{store="tasks"}');
    expect(node.stderr).not.toContain('NodeHalted');
  }
  expect(await run(`node_modules/.bin/memoir cluster ${nodes[1]!.volume}/state status`)).toContain('tasks-2');
  await Promise.all(nodes.map((node) => node.stop()));
  expectPrivate(nodes[1]!.volume);
});

it('stops a rollout that does not fit the data, and finishes one with a data upgrade and an effect', async () => {
  const image = await buildImage(project, 'server');
  const nodes = await found(image);
  const load = new Load(nodes);
  const first = await load.laterTask();

  const fix = edit(file('definitions/schema.ts'), "byOwner: ['owner']", "byOwner: { on: ['owner'], unique: true }");
  await nodes[2]!.stop();
  nodes[2]!.start(rebuildImage(image, project, 'server'), (await podSpecs(project))[2]!);
  await expectStatus([nodes[2]!], { state: 'stale', problem: expect.stringContaining('do not fit') });
  expect(await nodes[2]!.isReady()).toBe(false);
  await load.laterTask();

  fix();
  addUpgradeAndEffect(join(project, 'server'));
  await run('npm run typecheck');
  await rollOut(nodes, image);
  const last = await load.laterTask();
  await load.stop();
  for (const node of nodes) {
    await expect.poll(() => tasksOf(node), PATIENTLY).toContainEqual({ ...last, done: true });
    const tasks = await tasksOf(node);
    expect(tasks).toContainEqual({ ...first, title: first.title.toUpperCase() });
    expect(tasks.map(({ id }) => id)).toEqual(sorted(load.added).map(({ id }) => id));
  }
  await Promise.all(nodes.map((node) => node.stop()));
});

/** Starts the services of the Compose file. Until the last one runs, the others are alive, but not ready. */
async function found(image: Image): Promise<Container[]> {
  const specs = await composeSpecs(project);
  const nodes = await createContainers(project, specs.length);
  for (const i of [0, 1]) nodes[i]!.start(image, specs[i]!);
  await expect.poll(() => nodes[0]!.admin('/health'), PATIENTLY).toHaveProperty('status', 200);
  expect(await nodes[0]!.isReady()).toBe(false);
  nodes[2]!.start(image, specs[2]!);
  await expectStatus(nodes, { state: 'running' });
  for (const node of nodes) await node.whenReady();
  return nodes;
}

/** Updates the pods as a StatefulSet does: from the last to the first, each as soon as the one before is ready. */
async function rollOut(nodes: readonly Container[], base: Image): Promise<void> {
  const image = rebuildImage(base, project, 'server');
  const specs = await podSpecs(project);
  for (const [ordinal, node] of [...nodes.entries()].toReversed()) {
    await node.stop();
    const { appliedIndex } = await nodes.at(ordinal - 1)!.status();
    node.start(image, specs[ordinal]!);
    await node.whenReady();
    expect((await node.status()).appliedIndex).toBeGreaterThanOrEqual(appliedIndex);
  }
  for (const node of nodes) await expect.poll(() => node.status(), PATIENTLY).not.toHaveProperty('activation');
  await expectStatus(nodes, { releaseState: 'active' });
}

async function expectStatus(nodes: readonly Container[], wanted: object): Promise<void> {
  for (const node of nodes) await expect.poll(() => node.status(), PATIENTLY).toMatchObject(wanted);
}

function expectPrivate(dir: string): void {
  const paths = readdirSync(dir, { recursive: true, encoding: 'utf8' });
  expect(paths).not.toEqual([]);
  expect(paths.filter((path) => statSync(join(dir, path)).mode & 0o077)).toEqual([]);
}
