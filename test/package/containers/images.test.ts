// Builds the Dockerfiles of both starters, unchanged, and runs the images.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { aroundAll, beforeAll, expect, it, vi } from 'vitest';

import { composeSpecs, secretsOf } from '../cluster/starter/manifests.js';
import { createProject, prepareDeploy } from '../cluster/starter/project.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { copyPackages, WITH_ADDRESSES } from './debian.js';
import { ADDRESSES, Container, Engine, type Host } from './engine.js';
import { Sandbox } from './sandbox.js';
import { Writer } from './writer.js';

const scratch = suiteFolder();
const project = join(scratch, 'app');
const npmCache = join(scratch, 'npm');
let sandbox: Sandbox;
let engine: Engine;

aroundAll(async (runSuite) => {
  sandbox = await Sandbox.create();
  try {
    await runSuite();
  } finally {
    await sandbox.remove();
  }
});

beforeAll(async () => {
  engine = new Engine(sandbox, scratch);
  await engine.createNetwork();
  for (const [name, value] of Object.entries(WITH_ADDRESSES)) vi.stubEnv(name, value);
  await Promise.all([engine.createBases(), createProject(project).then(() => prepareDeploy(project))]);
  await copyPackages(project, npmCache);
  await Promise.all(['single', 'server'].map((folder) => engine.build(project, folder, npmCache)));
});

it("runs the single server's image, which keeps its writes through a stop and a kill", async () => {
  const env = { ...secretsOf(project), APP_ENV: 'production', DATA_DIR: '/data' };
  const container = new Container(engine, 'single', 'single', env);
  await container.create();
  await expectConfined(container);
  await container.start();
  await container.whenAnswers(':3000/health');

  await writerFor(['single']).during(async () => {
    expect(await container.kill('TERM')).toMatchObject({ code: 0 });
    await container.start();
    await container.whenAnswers(':3000/health');
    await container.kill('KILL');
    await container.start();
    await container.whenAnswers(':3000/health');
  });
});

it("runs the cluster's image as the three nodes of the Compose file, and restarts each", async () => {
  const specs = await composeSpecs(project);
  const hosts = specs.map(({ env }) => env['NODE_ID'] as Host);
  // Compose mounts each file of its `secrets`, and not their private folder.
  const tls = join(project, 'server/tls/node');
  const secrets = readdirSync(tls).map((name) => `${tls}/${name}:/run/secrets/${name}:ro`);
  const nodes = specs.map(({ env }, i) => new Container(engine, hosts[i]!, 'server', env, secrets));
  expect(nodes).toHaveLength(3);
  await Promise.all(nodes.map((node) => node.create()));
  await expectConfined(nodes[0]!);
  for (const node of nodes) await node.start();
  for (const node of nodes) await node.whenAnswers(':9400/ready');

  const writer = writerFor(hosts);
  await writer.during(async () => {
    for (const node of nodes) {
      if (node === nodes[1]) await node.kill('KILL');
      else expect(await node.kill('TERM')).toMatchObject({ code: 0 });
      await writer.moreWrites();
      await node.start();
      await node.whenAnswers(':9400/ready');
    }
  });

  const status = await nodes[0]!.exec('npx --no-install memoir cluster /data/state status');
  expect(status).toMatchObject({ code: 0, stdout: expect.stringContaining('tasks-2') });
});

function writerFor(hosts: readonly Host[]): Writer {
  const addresses = hosts.map((host) => ADDRESSES[host]);
  return new Writer(sandbox, addresses, secretsOf(project)['API_TOKENS']!.replace('ada:', ''));
}

/** The container has the image's user, none of the project's secrets, and a read-only /tmp. */
async function expectConfined(container: Container): Promise<void> {
  const { stdout, stderr } = await container.exec(`sh -c 'id -u; ls -d */.env */tls; touch /tmp/file'`);
  expect(stdout, stderr).toBe('1000');
  expect(stderr).toContain('Read-only file system');
}
