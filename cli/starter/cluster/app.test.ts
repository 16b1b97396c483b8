import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { developmentConfig } from '../config.ts';
import { openApp } from './app.ts';
import { frozenReleases, loadDraft, loadFrozen, type Releases } from './releases.ts';

/** Starts a cluster of three nodes, without Raft or a network. `node` and `handler` belong to the first one. */
async function start(first: Releases) {
  const cluster = localCluster();
  const root = await mkdtemp(join(tmpdir(), 'tasks-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const open = async (id: string, releases: Releases) => {
    const app = await openApp({ ...developmentConfig({}), dir: join(root, id) }, releases, cluster.member(id));
    onTestFinished(() => app.node.close());
    return app;
  };
  const { node, handler } = await open('a', first);
  const nodes = [node, (await open('b', first)).node, (await open('c', first)).node];
  await Promise.all(nodes.map((one) => one.waitForRelease()));

  /** Restarts one node after the other, and activates the release. */
  async function deploy(releases: Releases) {
    for (const [i, old] of nodes.entries()) {
      await old.close();
      nodes[i] = (await open(old.consensus.id, releases)).node;
    }
    await nodes[0]!.activate();
  }

  /** Fails if a command has had different effects on the nodes, for example because it makes a random id. */
  async function expectSameStates() {
    const stateOf = (one: typeof node) => one.read(() => one.stateHash());
    // An effect or a timer can write between the reads, so poll.
    const countStates = async () => new Set(await Promise.all(nodes.map(stateOf))).size;
    await expect.poll(countStates, { message: 'The nodes have different states', timeout: 10_000 }).toBe(1);
  }

  return { node, handler, nodes, deploy, expectSameStates };
}

// Run each of your commands in a test, and compare the states before a later command deletes its rows.
it('lets only the owner complete or delete a task', async () => {
  const { node, handler, expectSameStates } = await start(await loadDraft());
  const { id } = await handler.run('add', { title: 'Deploy' }, { user: { id: 'ada' } });
  await expect(handler.run('complete', { id }, { user: { id: 'bob' } })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('complete', { id }, { user: { id: 'ada' } });
  expect(await node.read((db) => db.tasks.get(id))).toMatchObject({ done: true });
  await expectSameStates();
  await expect(handler.run('delete', { id }, { user: { id: 'bob' } })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('delete', { id }, { user: { id: 'ada' } });
  expect(await node.read((db) => db.tasks.size)).toBe(0);
  await expectSameStates();
});

it('has every change in a release that can follow the previous one', async () => {
  // Until the first freeze, nothing can be deployed, and the definitions can change freely.
  if (frozenReleases().length === 0) return;
  const [newest, previous] = await loadFrozen();
  const { handler, nodes, deploy, expectSameStates } = await start([previous ?? newest]);
  // Write to each of your tables here, so that the activation has rows to convert.
  await handler.run('add', { title: 'Upgrade' }, { user: { id: 'ada' } });
  await deploy([newest, previous]);
  await expectSameStates();
  for (const node of nodes) expect(node.status().release).toBe(newest.definitions.release);
});
