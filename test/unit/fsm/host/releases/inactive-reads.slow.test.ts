import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { projection, table } from '../../../../../src/entries/index.js';
import { queryOn } from '../../../../../src/entries/query.js';
import { testCluster, type TestNode } from '../../../../support/state-machines/nodes.js';

const Job = z.object({ id: z.string(), size: z.int(), kind: z.enum(['a', 'b']), note: z.string().optional() });
const job = { id: 'web', size: 1, kind: 'a' };
const tables = { jobs: table(Job, { primaryKey: 'id' }), tokens: table(Job, { primaryKey: 'id' }) };
const events = { Added: z.object({}) };
const add = commandOn(tables, events)(Job, (tx, row) => {
  tx.jobs.insert(row);
  tx.emit('Added', {});
});
const v1 = { tables, events, commands: { add } };

const withJobs = (row: z.ZodObject, options = {}) => ({
  tables: { ...tables, jobs: table(row as typeof Job, { primaryKey: 'id', ...options }) },
});
const enabled = withJobs(Job.extend({ enabled: z.boolean() }), { fields: { enabled: { default: true } } });
const rowsOf = (name: string) => (db: object) => [
  ...(db as Record<string, { scan(): Iterable<object> }>)[name]!.scan(),
];
const jobs = rowsOf('jobs');
const refusal = { code: 'LogRefused', reason: 'ReleaseInactive', message: expect.stringContaining('node.previous') };

/** A node with one job, whose next release is not active yet. */
async function beforeActivation(changes: object): Promise<TestNode> {
  const { open } = testCluster();
  const old = await open('n1', v1);
  await old.run('add', job);
  await old.close();
  return open('n1', { ...v1, release: 2, previous: v1, activation: 'manual', ...changes });
}

it.each([
  ['a field with a default', enabled],
  ['a default for an optional field', withJobs(Job, { fields: { note: { default: '' } } })],
  [
    'a renamed field',
    withJobs(Job.omit({ size: true }).extend({ n: z.int() }), { fields: { n: { aliases: ['size'] } } }),
  ],
  ['a dropped field', { ...withJobs(Job.omit({ size: true })), drop: ['jobs.size'] }],
  ['a number that becomes a bigint', withJobs(Job.extend({ size: z.bigint() }))],
  ['a migration', { migrate: { jobs: { 2: (row: object) => ({ ...row, size: 1024 }) } } }],
])('refuses a table with %s until the activation', async (_, changes) => {
  const node = await beforeActivation(changes);
  await expect(node.read(jobs)).rejects.toMatchObject({ ...refusal, table: 'jobs' });
  await expect(node.watch(jobs, { since: node.appliedIndex, timeoutMs: 60_000 })).rejects.toMatchObject(refusal);
  expect(await node.read((db) => [db.tokens.size, db.offset])).toEqual([0, node.store.head]);
  expect(await node.previous!.read(jobs)).toEqual([job]);
  await node.activate();
  expect(await node.read(jobs)).not.toEqual([job]);
});

it.each([
  ['an optional field', withJobs(Job.extend({ owner: z.string().optional() }))],
  ['an enum value', withJobs(Job.extend({ kind: z.enum(['a', 'b', 'c']) }))],
  ['an index', withJobs(Job, { indexes: { bySize: ['size'] } })],
])('reads a table that only gets %s', async (_, changes) => {
  const node = await beforeActivation(changes);
  const previous = node.previous!;
  expect(await node.read(jobs)).toEqual([job]);
  await node.activate();
  expect([await node.read(jobs), await previous.read(jobs)]).toEqual([[job], [job]]);
});

it('refuses new and renamed tables', async () => {
  const tasks = table(Job, { primaryKey: 'id', aliases: ['jobs'] });
  const node = await beforeActivation({ tables: { tasks, tokens: tables.tokens, users: tables.jobs } });
  for (const name of ['tasks', 'users']) await expect(node.read(rowsOf(name))).rejects.toMatchObject(refusal);
});

it('refuses a projection that will be rebuilt, but not one that keeps its rows', async () => {
  const counter = (name: string, version: number) =>
    projection({
      name,
      version,
      events,
      tables: { [name]: table(z.object({ id: z.int() }), { primaryKey: 'id' }) },
      on: { Added: (tx) => void tx[name]!.put({ id: version }) },
    });
  const projections = (version: number) => [counter('same', 1), counter('built', version), counter('kept', version)];
  const previous = { ...v1, projections: projections(1) };
  const { open } = testCluster({ hasFolders: true });
  await (await open('n1', previous)).run('add', job);
  const next = { ...v1, projections: projections(2), rebuild: 'online', skipBackfill: ['kept'] };
  const node = await open('n2', { ...next, release: 2, previous });
  await expect(node.read(rowsOf('built'))).rejects.toMatchObject(refusal);
  for (const name of ['same', 'kept']) expect(await node.read(rowsOf(name))).toEqual([{ id: 1 }]);
});

it('gives no new rows to a query of the previous release', async () => {
  const node = await beforeActivation(enabled);
  await node.read(() => undefined);
  const previous = node.previous as TestNode;
  const since = node.appliedIndex;
  expect((await previous.watch(jobs, { since, timeoutMs: 0 })).value).toEqual([job]);
  const watching = previous.watch(jobs, { since, timeoutMs: 60_000 }).catch((error: unknown) => error);
  await node.activate();
  expect(await watching).toMatchObject(refusal);
  await expect(previous.read(jobs)).rejects.toMatchObject(refusal);
});

it('refuses only the indexes that differ in the active release', async () => {
  const indexed = (indexes: object) => ({ ...v1, ...withJobs(Job, { indexes }) });
  const previous = indexed({
    same: ['kind'],
    moved: ['size'],
    strict: ['size'],
    loose: { on: ['size'], unique: true },
  });
  const next = indexed({
    same: ['kind'],
    moved: ['kind'],
    strict: { on: ['size'], unique: true },
    loose: ['size'],
    web: ['kind'],
  });
  const { open } = testCluster();
  const old = await open('n1', previous);
  await old.run('add', job);
  await old.close();
  const node = await open('n1', { ...next, release: 2, previous, activation: 'manual' });
  const before = node.previous!;
  const call =
    (method: string, ...args: unknown[]) =>
    (db: object) =>
      (db as { jobs: Record<string, (...all: unknown[]) => unknown> }).jobs[method]!(...args);
  for (const index of ['moved', 'strict', 'web']) {
    const refused = { ...refusal, table: 'jobs', index };
    for (const method of ['find', 'findOrThrow', 'scan', 'first', 'last', 'count', 'page', 'explain', 'longestPrefix'])
      await expect(node.read(call(method, index, ['a']))).rejects.toMatchObject(refused);
    expect(() => node.store.read(call('first', index))).toThrow(expect.objectContaining(refused));
  }
  for (const read of [
    call('first'),
    call('first', 'same'),
    call('first', 'loose'),
    call('get', 'web'),
    call('longestPrefix', 'web'),
  ])
    expect(await node.read(read)).toEqual(job);
  // The planner may use the index of the active release, since it knows its key.
  expect(await node.read(queryOn(tables)('jobs', { where: { size: 1 } }) as never)).toEqual([job]);
  expect(await before.read(call('first', 'moved', { prefix: [1] }))).toEqual(job);
  await node.activate();
  expect(await node.read(call('first', 'moved', { prefix: ['a'] }))).toEqual(job);
  await expect(before.read(call('first', 'moved'))).rejects.toMatchObject({ ...refusal, index: 'moved' });
});
