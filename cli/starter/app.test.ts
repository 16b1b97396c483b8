import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { queryOn } from 'memoir/query';
import { expect, it, onTestFinished } from 'vitest';

import { openApp } from './app.ts';
import { developmentConfig } from './config.ts';
import { tables } from './schema.ts';

const ada = { id: 'ada' };
const bob = { id: 'bob' };
const tasks = queryOn(tables)('tasks');

/** Opens the application in a temporary folder, without a network. */
async function openHandler() {
  const dir = mkdtempSync(join(tmpdir(), 'tasks-'));
  const { store, handler } = await openApp({ ...developmentConfig({}), dir });
  onTestFinished(async () => {
    handler.close();
    await store.close();
    rmSync(dir, { recursive: true });
  });
  return handler;
}

it('completes a task once', async () => {
  const handler = await openHandler();
  const id = await handler.run('add', { title: 'Write a test' }, { user: ada });
  await handler.run('complete', { id }, { user: ada });
  expect(await handler.readAs(ada, tasks)).toEqual([{ id, owner: 'ada', title: 'Write a test', done: true }]);
  await expect(handler.run('complete', { id }, { user: ada })).rejects.toMatchObject({ code: 'AlreadyDone' });
});

it('lets only the owner read or complete a task', async () => {
  const handler = await openHandler();
  const id = await handler.run('add', { title: 'Private' }, { user: ada });
  expect(await handler.readAs(bob, tasks)).toEqual([]);
  await expect(handler.run('complete', { id }, { user: bob })).rejects.toMatchObject({ code: 'NotAllowed' });
});

it('lets only the owner delete a task', async () => {
  const handler = await openHandler();
  const id = await handler.run('add', { title: 'Obsolete' }, { user: ada });
  await expect(handler.run('delete', { id }, { user: bob })).rejects.toMatchObject({ code: 'NotAllowed' });
  await handler.run('delete', { id }, { user: ada });
  expect(await handler.readAs(ada, tasks)).toEqual([]);
});

it('requires a known token', async () => {
  const handler = await openHandler();
  const get = (headers: Record<string, string>) => handler(new Request('http://localhost/openapi.json', { headers }));
  expect((await get({ authorization: 'Bearer ada' })).status).toBe(200);
  expect((await get({ authorization: 'Bearer eve' })).status).toBe(401);
  expect((await get({})).status).toBe(401);
});
