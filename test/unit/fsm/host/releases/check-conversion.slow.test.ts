import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { planRelease, readAt, table } from '../../../../../src/entries/index.js';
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
  const { deploy, nodes, errors, log } = deployingCluster(['n1', 'n2']);
  await deploy(narrow);
  const { offset } = await (await deploy(wide)).run('put', { id: 'a', state: 'new' });
  await (await deploy(narrow)).run('put', { id: 'a', state: 'done' });
  const patch = jobsWith({ state, note: z.string().optional() });
  expect(await planRelease({ tables: patch.tables, log })).toMatchObject({ problems: [] });
  const { store } = await deploy(patch);
  expect(await readAt(store, offset, (db) => db.jobs.get('a'))).toEqual({ id: 'a', state: 'new' });
  expect([(await hashesOf(...nodes)).size, errors]).toEqual([1, []]);
});

it('names the row that prevents a rollback, and rolls back once it is corrected', async () => {
  const { deploy, nodes } = deployingCluster();
  await deploy(narrow);
  await (await deploy(wide)).run('put', { id: 'a', state: 'paused' });
  await expect(deploy(narrow)).rejects.toThrow(/release 3 was not activated.*in the row/);
  await nodes[0]!.previous!.run('put', { id: 'a', state: 'done' });
  const node = await deploy(narrow);
  expect(await node.read((db) => db.jobs.get('a'))).toEqual({ id: 'a', state: 'done' });
});

it.each([
  ['at the start of a node with a folder', 'n1', /^the snapshot cannot be read/],
  ['in the trial of a node without one', 'n2', /release 3 was not activated/],
])('refuses a narrower type that is no rollback %s', async (_, id, message) => {
  const { deploy } = deployingCluster([id]);
  await deploy(narrow);
  await deploy(wide);
  await expect(deploy(jobsWith({ state: z.enum(['new']) }))).rejects.toThrow(message);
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
