import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { developmentConfig } from '../config.js';
import { openApp } from './app.js';
import { frozenReleases, loadDraft, loadFrozen, type Releases } from './releases.js';

/** Opens a cluster of one node, without Raft or a network. */
async function open(releases: Releases) {
  const config = { ...developmentConfig({}), dir: await mkdtemp(join(tmpdir(), 'tasks-')) };
  onTestFinished(() => rm(config.dir, { recursive: true }));
  const app = await openApp(config, releases, localCluster().member('a'));
  onTestFinished(() => app.node.close());
  await app.node.waitForRelease();
  return app;
}

it('lets only the owner complete a task', async () => {
  const { node, handler } = await open(await loadDraft());
  const { id } = await handler.run('add', { title: 'Deploy' }, { user: { id: 'ada' } });
  await expect(handler.run('complete', { id }, { user: { id: 'bob' } })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('complete', { id }, { user: { id: 'ada' } });
  expect(await node.read((db) => db.tasks.get(id))).toMatchObject({ done: true });
});

it('has every change in a release that can follow the previous one', async () => {
  // Until the first freeze, nothing can be deployed, and the definitions can change freely.
  if (frozenReleases().length > 0) await open(await loadFrozen());
});
