// Tests the files that `npm run release` has written, in an empty project that cannot find Go.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import manifest from '../../../package.json' with { type: 'json' };
import { createContainers, PATIENTLY } from '../cluster/starter/container.js';
import { buildImage, unreadableFiles } from '../cluster/starter/image.js';
import { ADD, expectLocalNodes, TASKS } from '../cluster/starter/local-nodes.js';
import { podSpecs } from '../cluster/starter/manifests.js';
import { prepareDeploy, shell } from '../cluster/starter/project.js';
import { folderIn, suiteFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';

const PROGRAMS = 'node npm npx sh chmod find openssl sha256sum';

const release = join(root, 'release');
const scratch = suiteFolder();
const project = join(scratch, 'app');
const installed = (path: string) => join(project, 'node_modules', path);
const run = (command: string) => shell(command, project);

beforeAll(async () => {
  const programs = folderIn(scratch);
  await shell(`for name in ${PROGRAMS}; do ln -s "$(command -v $name)" .; done`, programs);
  vi.stubEnv('PATH', programs);
  vi.stubEnv('NODE_COMPILE_CACHE', process.env['NODE_COMPILE_CACHE'] ?? join(scratch, 'compiled'));
  mkdirSync(project);
  await run(`echo '{}' > package.json && npm install "${release}"/*.tgz io-ts fp-ts rxjs zod`);
  await run('npx --no-install memoir init --cluster && npm install --save-dev yaml@2.9.1');
  await prepareDeploy(project);
});

it('has the checksums of both tarballs', async () => {
  expect(await shell('sha256sum --check SHA256SUMS', release, { LC_ALL: 'C' })).toBe(
    `memoir-${manifest.version}.tgz: OK\nmemoir-raftd-${manifest.version}.tgz: OK\n`,
  );
});

it('refuses a tag of another version', async () => {
  await expect(shell('npm run release -- --tag v0.0.1', root)).rejects.toThrow(`must be v${manifest.version}`);
});

it.each([
  ['linux-x64', 'raftd', 'linux', 'amd64'],
  ['linux-arm64', 'raftd', 'linux', 'arm64'],
  ['darwin-x64', 'raftd', 'darwin', 'amd64'],
  ['darwin-arm64', 'raftd', 'darwin', 'arm64'],
  ['win32-x64', 'raftd.exe', 'windows', 'amd64'],
])('has raftd for %s, with its hash and the licences of its modules', (system, name, os, arch) => {
  const bytes = readFileSync(installed(`memoir-raftd/${system}/${name}`));
  const hashes: unknown = JSON.parse(readFileSync(installed('memoir/dist/raftd-hashes.json'), 'utf8'));
  expect(hashes).toHaveProperty(system, createHash('sha256').update(bytes).digest('hex'));

  // A binary contains the lines that `go version -m` prints.
  const text = bytes.toString('latin1');
  const settings = text.match(/(?<=\nbuild\t).+/g);
  expect(settings).toEqual(expect.arrayContaining([`GOOS=${os}`, `GOARCH=${arch}`, 'CGO_ENABLED=0']));
  const modules = text.match(/(?<=\ndep\t)\S+/g)!;
  expect(modules).toEqual(expect.arrayContaining(['github.com/hashicorp/raft', 'github.com/cockroachdb/pebble/v2']));
  for (const module of ['go', ...modules])
    expect(readdirSync(installed(`memoir-raftd/licenses/${module}`)).join()).toMatch(/LICENSE/i);
});

it('starts three local nodes without Go', async () => {
  await expect(run('npx --no-install memoir-raftd build')).rejects.toThrow('cannot run go');
  await expectLocalNodes(project);
});

it('runs the Dockerfile on three nodes without Go, and recovers one with the command line', async () => {
  expect(readFileSync(join(project, 'package-lock.json'), 'utf8')).not.toContain('file:..');
  const image = await buildImage(project, 'server');
  expect(await unreadableFiles(image, 'server')).toBe('');
  const specs = await podSpecs(project);
  const nodes = await createContainers(project, specs.length);
  for (const [i, node] of nodes.entries()) node.start(image, specs[i]!);
  for (const node of nodes) await node.whenReady();
  await expect.poll(() => nodes[0]!.post('/commands', ADD), PATIENTLY).toMatchObject({ status: 200 });
  for (const node of nodes)
    await expect.poll(() => node.post('/query', TASKS), PATIENTLY).toHaveProperty('body.result.length', 1);
  await Promise.all(nodes.map((node) => node.stop()));
  expect(await run(`npx --no-install memoir cluster ${nodes[0]!.volume}/raft recover --yes`)).toContain('tasks-0');
});

it('runs another file only if it is given as the binary', async () => {
  const binary = installed(`memoir-raftd/${process.platform}-${process.arch}/raftd`);
  const original = readFileSync(binary);
  onTestFinished(() => writeFileSync(binary, original));
  writeFileSync(binary, '#!/bin/sh\necho > has-run\n');
  const recover = `npx --no-install memoir cluster ${folderIn(scratch)} recover --yes`;
  await expect(run(recover)).rejects.toThrow(/SHA-256 differs.*install both tarballs/);
  expect(existsSync(join(project, 'has-run'))).toBe(false);
  await expect(run(`${recover} --binary ${binary}`)).rejects.toThrow('has the protocol');
  expect(existsSync(join(project, 'has-run'))).toBe(true);
});
