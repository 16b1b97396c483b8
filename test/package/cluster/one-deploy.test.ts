// Basic supervised deploys, for the default gate. deploys.test.ts has the other cases.
import { expect, it, onTestFinished } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { PATIENCE } from './deploys/clients.js';
import { Machine } from './deploys/machine.js';
import { doubledPoints, needingTsx, optionalField, projections } from './deploys/releases.js';

it('deploys a release with a new field and a changed projection under load, and fails no request', async () => {
  const machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  const { clients } = machine;
  machine.addRelease('first', [projections('points')]);
  const supervisor = machine.supervise('first');
  await supervisor.prints(' serves ');
  clients.start();
  await expect.poll(() => clients.completed.length, PATIENCE).toBeGreaterThan(0);

  const second = machine.deploy('second', [projections('points'), optionalField, doubledPoints(2)]);
  await machine.expectDeployed('second', second);
  await clients.moreWrites();
  await clients.stop();

  expect([clients.failures, clients.retried]).toEqual([[], []]);
  const { result } = await clients.request<{ result: unknown[] }>('/query', { query: { from: 'tasks' } });
  expect(result).toHaveLength(clients.added.length);
  expect(await clients.request('/points')).toEqual({ name: 'points', sum: 2 * clients.completed.length });
  supervisor.child.kill('SIGTERM');
  expect(await supervisor.ended).toMatchObject({ code: 0 });
});

it('plans and serves a release that needs tsx, and then one without tsx', async () => {
  const machine = await Machine.create(testFolder());
  onTestFinished(() => machine.stop());
  machine.addRelease('first', [needingTsx]);
  await machine.supervise('first').prints(' serves ');
  await machine.expectDeployed('second', machine.deploy('second', [needingTsx, optionalField]));
  await machine.expectDeployed('third', machine.deploy('third', [optionalField]));
});
