import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished } from 'vitest';

import { developmentConfig } from '../config.ts';
import { openApp } from './app.ts';

const ada = { user: { id: 'ada' } };
const bob = { user: { id: 'bob' } };

/** Starts a cluster of three nodes, without Raft or a network. The first one leads. */
async function start() {
  const cluster = localCluster();
  const root = await mkdtemp(join(tmpdir(), 'tasks-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const open = async (id: string) => {
    const app = await openApp({ ...developmentConfig({}), dir: join(root, id) }, cluster.member(id));
    onTestFinished(() => app.node.close());
    return app;
  };
  return [await open('a'), await open('b'), await open('c')] as const;
}

// Use a follower, so that inputs and results travel to the leader and back.
it('lets only the owner complete or delete a task', async () => {
  const [, { node, handler }] = await start();
  const { id } = await handler.run('add', { title: 'Deploy' }, ada);
  await expect(handler.run('complete', { id }, bob)).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('complete', { id }, ada);
  expect(await node.read((db) => db.tasks.get(id))).toMatchObject({ done: true });
  await expect(handler.run('delete', { id }, bob)).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('delete', { id }, ada);
  expect(await node.read((db) => db.tasks.size)).toBe(0);
});

it('runs a command once if it is sent again after its leader has stopped', async () => {
  const [leader, b, c] = await start();
  const task = await leader.handler.run('add', { title: 'Deploy' }, { ...ada, id: '1' });
  await leader.node.close();
  expect(await b.handler.run('add', { title: 'Deploy' }, { ...ada, id: '1' })).toEqual(task);
  expect(await c.node.read((db) => db.tasks.size)).toBe(1);
});
