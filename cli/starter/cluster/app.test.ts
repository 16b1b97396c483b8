import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { developmentConfig } from '../config.js';
import { openApp } from './app.js';
import { frozenReleases, loadDraft, loadFrozen, type Releases } from './releases.js';

/** Starts a cluster of one node, without Raft or a network. */
async function start(first: Releases) {
  const cluster = localCluster();
  const config = { ...developmentConfig({}), dir: await mkdtemp(join(tmpdir(), 'tasks-')) };
  onTestFinished(() => rm(config.dir, { recursive: true }));
  const open = async (releases: Releases) => {
    const app = await openApp(config, releases, cluster.member('a'));
    onTestFinished(() => app.node.close());
    return app;
  };
  const { node, handler } = await open(first);
  await node.waitForRelease();
  return { node, handler, restart: (releases: Releases) => node.close().then(() => open(releases)) };
}

it('lets only the owner complete or delete a task', async () => {
  const { node, handler } = await start(await loadDraft());
  const { id } = await handler.run('add', { title: 'Deploy' }, { user: { id: 'ada' } });
  await expect(handler.run('complete', { id }, { user: { id: 'bob' } })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('complete', { id }, { user: { id: 'ada' } });
  expect(await node.read((db) => db.tasks.get(id))).toMatchObject({ done: true });
  await expect(handler.run('delete', { id }, { user: { id: 'bob' } })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('delete', { id }, { user: { id: 'ada' } });
  expect(await node.read((db) => db.tasks.size)).toBe(0);
});

it('has every change in a release that can follow the previous one', async () => {
  // Until the first freeze, nothing can be deployed, and the definitions can change freely.
  if (frozenReleases().length === 0) return;
  const [newest, previous] = await loadFrozen();
  const { handler, restart } = await start([previous ?? newest]);
  // Write to each of your tables here, so that the activation has rows to convert.
  await handler.run('add', { title: 'Upgrade' }, { user: { id: 'ada' } });
  const { node } = await restart([newest, previous]);
  await node.activate();
  expect(node.status().release).toBe(newest.definitions.release);
});
