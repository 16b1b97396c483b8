import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { readAt, table } from '../../../../../src/entries/index.js';
import { deployingCluster } from '../../../../support/state-machines/deploys.js';
import { hashesOf } from '../../../../support/state-machines/nodes.js';

function jobsWith(fields: z.ZodRawShape, options: object = {}) {
  const Job = z.object({ id: z.string(), ...fields });
  const tables = { jobs: table(Job, { primaryKey: 'id', ...options }) };
  return { tables, commands: { put: commandOn(tables)(Job, (tx, job) => void tx.jobs.put(job)) } };
}

const state = z.enum(['new', 'done']);
const narrow = jobsWith({ state });
const wide = jobsWith({ state: z.enum(['new', 'done', 'paused']) });

it('rolls back a release that added an unused enum value, and can still read its history later', async () => {
  const { deploy, nodes, errors } = deployingCluster(['n1', 'n2']);
  await (await deploy(narrow)).run('put', { id: 'first', state: 'new' });
  const { offset } = await (await deploy(wide)).run('put', { id: 'a', state: 'new' });
  await (await deploy(narrow)).run('put', { id: 'a', state: 'done' });
  const { store } = nodes[0]!;
  expect(await readAt(store, offset, (db) => db.jobs.get('a'))).toEqual({ id: 'a', state: 'new' });
  expect([(await hashesOf(...nodes)).size, errors]).toEqual([1, []]);
});

it('names the row that prevents a rollback, and loses nothing', async () => {
  const { deploy } = deployingCluster();
  await (await deploy(narrow)).run('put', { id: 'first', state: 'new' });
  await (await deploy(wide)).run('put', { id: 'a', state: 'paused' });
  await expect(deploy(narrow)).rejects.toThrow(/in the row/);
  const node = await deploy(wide);
  expect(await node.read((db) => db.jobs.get('a'))).toEqual({ id: 'a', state: 'paused' });
});

it.each(['n1', 'n2'])('refuses a narrower type that is no rollback, on %s', async (id) => {
  const { deploy } = deployingCluster([id]);
  await (await deploy(narrow)).run('put', { id: 'a', state: 'done' });
  await deploy(wide);
  await expect(deploy(jobsWith({ state: z.enum(['new']) }))).rejects.toThrow('jobs');
});

it('lets a rollback retire a newer field, which keeps its values and its past', async () => {
  const { deploy } = deployingCluster();
  const approved = jobsWith({ by: z.string() }, { fields: { by: { default: 'nobody' } } });
  await deploy(jobsWith({}));
  const { offset } = await (await deploy(approved)).run('put', { id: 'a', by: 'ada' });
  await expect(deploy(jobsWith({}))).rejects.toThrow('retired: ["jobs.by"]');
  await (await deploy({ ...jobsWith({}), retired: ['jobs.by'] })).run('put', { id: 'b' });
  const node = await deploy(approved);
  expect(await node.read((db) => [...db.jobs.scan()])).toMatchObject([{ by: 'ada' }, { by: 'nobody' }]);
  expect(await readAt(node.store, offset, (db) => db.jobs.get('a'))).toEqual({ id: 'a', by: 'ada' });
});
