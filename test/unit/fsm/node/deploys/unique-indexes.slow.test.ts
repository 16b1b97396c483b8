import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { table } from '../../../../../src/entries/index.js';
import { tables } from '../../../../support/state-machines/batch-nodes.js';
import { deployingWorld } from '../../../../support/state-machines/deploys.js';

const indexes = { byName: { on: ['name'], unique: true } } as const;
const people = table(t.strict({ id: t.string, name: t.string }), { primaryKey: 'id', indexes });
const unique = { tables: { ...tables, people } };
const VIOLATION = { code: 'UniqueViolation' };

async function started() {
  const world = await deployingWorld();
  const add = (node: string, id: string, name = 'Ada') => world.run(node, 'add', { id, name });
  await add('n1', 'ada');
  return { ...world, add };
}

it('refuses duplicates while a member reports the index, so that the deploy completes', async () => {
  const { restart, add, errors } = await started();
  for (const name of ['n1', 'n2']) {
    await restart(name, unique);
    for (const via of ['n1', 'n3']) await expect(add(via, 'twin')).rejects.toMatchObject(VIOLATION);
  }
  await restart('n3', unique);
  await add('n1', 'bob', 'Bob');
  expect(errors).toEqual([]);
});

it('enforces the index of a table and a field that the new release has renamed', async () => {
  const { restart, add } = await started();
  const renamed = table(t.strict({ id: t.string, title: t.string }), {
    primaryKey: 'id',
    aliases: ['people'],
    fields: { title: { aliases: ['label', 'name'] } },
    indexes: { byTitle: { on: ['title'], unique: true } },
  });
  const { people: _, ...others } = tables;
  await restart('n1', { tables: { ...others, persons: renamed }, commands: {} });
  await expect(add('n3', 'twin')).rejects.toMatchObject(VIOLATION);
});

it('accepts duplicates again after the rollback, also on the nodes that have led', async () => {
  const { cluster, restart, add, running, until, errors } = await started();
  await restart('n1', unique);
  const former = await running(cluster.leader!);
  while (cluster.leader === former.consensus.id) {
    await until(former.consensus.transferLeadership());
    await cluster.run(3000);
  }
  await expect(add('n2', 'twin')).rejects.toMatchObject(VIOLATION);
  await restart('n1', {});
  await add('n1', 'twin');
  expect([await until(former.read((db) => db.people.size)), errors]).toEqual([2, []]);
});

it('keeps enforcing the index while a new leader waits for the first reports', async () => {
  const { cluster, restart, add, running, until } = await started();
  await restart('n1', unique);
  const former = await running(cluster.leader!);
  cluster.crash('n1');
  // The stopped node now lacks an entry, so the other one gets the leadership.
  await add('n2', 'bob', 'Bob');
  await until(former.consensus.transferLeadership());
  await expect(add('n2', 'twin')).rejects.toMatchObject(VIOLATION);
  await cluster.run(5000);
  await add('n2', 'twin');
});

it('keeps enforcing the index after a restore', async () => {
  const { cluster, restart, add, running, until } = await started();
  await restart('n1', unique);
  const leader = await running(cluster.leader!);
  await until(leader.restore(await until(leader.store.snapshot().toBytes())));
  await expect(add('n2', 'twin')).rejects.toMatchObject(VIOLATION);
});

it('names an older duplicate, refuses no write because of that index, and recovers with the old release', async () => {
  const { cluster, deploy, restart, add, running } = await started();
  await add('n1', 'twin');
  // Without a folder, the node reports its index before it has seen a row.
  await deploy('n1', { ...unique, log: undefined });
  for (let i = 0; i < 5; i++) await add('n3', `triplet ${i}`);
  await restart('n2', unique);
  const problem = expect.stringMatching(/^keep n3 running, because n\d reports: .*two rows with the key "Ada".*byName/);
  expect((await running('n3')).status().activation).toMatchObject({ state: 'failed', awaited: ['n3'], problem });
  await restart('n3', unique);
  await restart('n1', {});
  await add('n1', 'bob', 'Bob');
  expect(cluster.leader).toBe('n1');
});

it('ignores the index of a release that a deploy has replaced', async () => {
  const { cluster, restart, add } = await started();
  for (const release of [unique, {}]) for (const name of cluster.names) await restart(name, release);
  await restart('n1', unique);
  await add('n2', 'twin');
});
