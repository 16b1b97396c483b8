import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { pipeline, scanBy } from '../../../../../src/entries/folds.js';
import { event, projection, table } from '../../../../../src/entries/index.js';
import { testCluster } from '../../../../support/state-machines/nodes.js';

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

/** A follower with the changes, whose leader has one job. */
async function duringDeploy(changes: object, first: object = v1) {
  const { open } = testCluster({ hasFolders: true });
  const old = await open('n1', first);
  await old.run('add', job);
  const node = await open('n2', { ...v1, ...changes });
  async function finish(): Promise<void> {
    await old.close();
    await open('n1', { ...v1, ...changes });
    await node.waitForRelease();
  }
  return { old, node, finish };
}

const { size: _, ...withoutSize } = job;

it.each([
  ['a field with a default', enabled, { ...job, enabled: true }],
  [
    'a renamed field',
    withJobs(Job.omit({ size: true }).extend({ n: z.int() }), { fields: { n: { aliases: ['size'] } } }),
    { ...withoutSize, n: 1 },
  ],
  ['a dropped field', { ...withJobs(Job.omit({ size: true })), drop: ['jobs.size'] }, withoutSize],
  ['a migration', { migrate: { jobs: { 2: (row: object) => ({ ...row, size: 1024 }) } } }, { ...job, size: 1024 }],
])('reads the converted rows of a table with %s, while the previous release leads', async (_title, changes, row) => {
  const { old, node, finish } = await duringDeploy(changes);
  const { index: since, value } = await node.watch(jobs);
  expect(value).toEqual([row]);
  const watching = node.watch(jobs, { since });
  await old.run('add', { ...job, id: 'x' });
  const both = [row, { ...row, id: 'x' }];
  expect((await watching).value).toEqual(both);
  await expect.poll(() => node.status().activation).toMatchObject({ state: 'waiting', awaited: ['n1'] });
  await finish();
  expect(await node.read(jobs)).toEqual(both);
});

it.each(['blocking', 'online'])('refuses a changed projection until it is built, with %s rebuilds', async (rebuild) => {
  const counter = (name: string, version: number) =>
    projection({
      name,
      version,
      events,
      tables: { [name]: table(z.object({ id: z.int() }), { primaryKey: 'id' }) },
      on: { Added: (tx) => void tx[name]!.put({ id: version }) },
    });
  const first = { ...v1, projections: [counter('same', 1), counter('built', 1)] };
  const projections = [counter('same', 1), counter('built', 2), counter('added', 2)];
  const { node, finish } = await duringDeploy({ projections, rebuild }, first);
  expect(await node.read(rowsOf('same'))).toEqual([{ id: 1 }]);
  for (const name of ['built', 'added'])
    await expect(node.read(rowsOf(name))).rejects.toMatchObject({ code: 'ProjectionStale' });
  await finish();
  await node.waitForRebuilds();
  for (const name of ['built', 'added']) expect(await node.read(rowsOf(name))).toEqual([{ id: 2 }]);
});

it('converts the events of the previous release, and folds them again after their migration', async () => {
  const Move = z.object({ id: z.string(), qty: z.number() });
  const releaseWith = (Received: typeof Move) => {
    const own = { Received };
    const levels = pipeline({
      name: 'levels',
      events: own,
      tables: { levels: table(Move, { primaryKey: 'id' }) },
      pipe: ({ events: moves, saved }) =>
        moves.pipe(
          scanBy(
            saved.levels,
            ({ data }) => data.id,
            (row, { data }) => ({ id: data.id, qty: (row?.qty ?? 0) + data.qty }),
          ),
        ),
    });
    const receive = commandOn({}, own)(Job, (tx, { id }) => void tx.emit('Received', { id, qty: 2 }));
    return { tables: {}, events: own, projections: [levels], commands: { add: receive } };
  };
  const inUnits = event(Move, { migrate: { 2: (boxes: z.infer<typeof Move>) => ({ ...boxes, qty: boxes.qty * 12 }) } });
  const { node, old, finish } = await duringDeploy(releaseWith(inUnits as never), releaseWith(Move));
  const { offset } = await old.run('add', job);
  await expect(node.read(rowsOf('levels'))).rejects.toMatchObject({ code: 'ProjectionStale' });
  expect((await node.store.batch(offset)).events).toMatchObject([{ data: { qty: 24 } }]);
  await finish();
  expect(await node.read(rowsOf('levels'))).toEqual([{ id: 'web', qty: 48 }]);
});
