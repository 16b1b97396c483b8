import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import { table } from '../../../../../src/entries/index.js';
import { ReplicatedStore } from '../../../../../src/store/node/replicated-store.js';
import { compactAll, losing } from '../../../../support/state-machines/erasing-nodes.js';
import { EvolvingProgram, type Change } from '../../../../support/state-machines/evolving-program.js';
import { idsOf, Job, testCluster, v1, type TestNode } from '../../../../support/state-machines/nodes.js';

const MISSED: readonly (readonly Change[])[] = [
  ['rename a field', 'remove the options'],
  ['add a field', 'change a default'],
  ['rename a field', 'add a step', 'rename a field', 'add a step'],
  ['drop a field', 'remove the options'],
  ['drop or add a table', 'drop or add a table'],
  ['rename the table', 'rename the field of the event', 'remove the options'],
];

const WAYS = [
  { way: 'returns, and gets the entries' },
  { way: 'returns, and copies the history', isCompacted: true },
  { way: 'returns with all batches, and gets a snapshot', isCompacted: true, isIdle: true },
  { way: 'is new, and gets the entries', id: 'new' },
  { way: 'is new, and copies the history', id: 'new', isCompacted: true },
  { way: 'has no folder, and gets the entries', options: { log: undefined } },
  { way: 'has no folder, and gets a snapshot', options: { log: undefined }, isCompacted: true },
];

describe.each(WAYS)('a node that $way', ({ id = 'n2', isCompacted, isIdle, options }) => {
  it.each(MISSED.map((changes) => [changes.join(', '), changes] as const))(
    'has the rows of the others after these releases: %s',
    async (_, changes) => {
      const { open, cluster, errors } = testCluster({ hasFolders: true });
      const program = new EvolvingProgram();
      let leader = await open('n1', program.definitions);
      const absent = await open('n2', program.definitions);
      await absent.run('put', program.put());
      await absent.close();
      cluster.remove('n2');
      for (const change of changes) {
        program.change(change);
        await leader.close();
        leader = await open('n1', program.definitions);
        await leader.waitForRelease();
        if (!isIdle) await leader.run('put', program.put());
      }
      if (isCompacted) await compactAll(leader);
      const node = await open(id, { ...program.definitions, ...options });
      expect(await program.dataOf(node)).toEqual(program.expected);
      cluster.elect(id);
      await node.run('put', program.put());
      expect(await program.dataOf(leader)).toEqual(program.expected);
      // A changed default causes a warning.
      expect(errors.filter(({ reason }) => reason !== 'NameSuspicious')).toEqual([]);
    },
  );
});

/** A release whose jobs have an owner. */
function withOwner(owner: string) {
  const Owned = Job.extend({ owner: z.string() });
  const tables = { jobs: table(Owned, { primaryKey: 'id', fields: { owner: { default: owner } } }) };
  const commands = { add: commandOn(tables)(Owned, (tx, job) => void tx.jobs.put(job)) };
  return { release: 2, tables, commands };
}

const ownerIn = (db: { readonly jobs: { get(id: string): object | undefined } }) => db.jobs.get('a');

/** n1 leads with the first release, and has one job. n2 waits with the next one. */
async function duringDeploy(next: object) {
  const made = testCluster({ hasFolders: true });
  const old = await made.open('n1');
  const first = await made.open('n2');
  await first.run('add', { id: 'a', name: 'web' });
  await first.close();
  const waiting = await made.open('n2', next);
  await idsOf(waiting);
  /** Leaves the cluster without a leader, so that n2 does not record its release. */
  const stopOld = (): Promise<void> => {
    made.cluster.elect(undefined);
    return old.close();
  };
  return { ...made, old, waiting, stopOld };
}

it('converts its rows again if another release is recorded before its own', async () => {
  const { open, stopOld, waiting } = await duringDeploy(withOwner('abandoned'));
  await stopOld();
  await (await open('n1', withOwner('recorded'))).waitForRelease();
  expect(await waiting.read(ownerIn)).toMatchObject({ owner: 'recorded' });
});

it('does not load its folder again in an ordinary deploy', async () => {
  using reload = vi.spyOn(ReplicatedStore.prototype, 'reload');
  const { open, stopOld, waiting } = await duringDeploy(withOwner('ada'));
  await stopOld();
  await (await open('n1', withOwner('ada'))).run('add', { id: 'b', name: 'db', owner: 'bob' });
  expect([await idsOf(waiting), reload.mock.calls]).toEqual([['a', 'b'], []]);
});

it('saves no snapshot with a release that the log has not recorded', async () => {
  const { open, old, waiting } = await duringDeploy(withOwner('abandoned'));
  const { index } = await old.run('add', { id: 'b', name: 'db' });
  await idsOf(waiting);
  await expect(waiting.store.saveSnapshot()).rejects.toMatchObject({ reason: 'ReleaseInactive' });
  await expect(old.deleteHistory(index, { timeoutMs: 600 })).rejects.toMatchObject({ code: 'WaitAborted' });
  for (const node of [waiting, old]) await node.close();
  const nodes = [await open('n1', withOwner('recorded')), await open('n2', withOwner('recorded'))];
  await nodes[0]!.deleteHistory(index);
  for (const node of nodes) expect(await node.read(ownerIn)).toMatchObject({ owner: 'recorded' });
});

it('runs, and continues its streams, if only the batches that it has missed make the data fit', async () => {
  const { open, errors, cluster } = testCluster({ hasFolders: true });
  const environment = 'test';
  const old = await open('n1', { ...v1, environment });
  const first = await open('n2', { ...v1, environment });
  const named: number[] = [];
  const follow = ({ store }: TestNode) =>
    store.changes({ name: 'copy', from: 1 }).subscribe({
      next(message) {
        named.push(message.offset);
        message.ack();
      },
      error: (error: (typeof errors)[number]) => errors.push(error),
    });
  follow(first);
  for (const id of ['a', 'b']) await first.run('add', { id, name: 'same' });
  await expect.poll(() => named).toEqual([1, 2]);
  await first.close();
  await old.run('remove', 'b');
  const jobs = table(Job, { primaryKey: 'id', indexes: { byName: { on: ['name'], unique: true } } });
  let isCut = true;
  const node = await open(
    'n2',
    { tables: { jobs }, commands: {}, environment },
    losing(cluster.member('n2'), 'read', () => isCut),
  );
  follow(node);
  const sizes: number[] = [];
  node.store.live((db) => db.jobs.size).subscribe((size) => sizes.push(size));
  const loaded: unknown[] = [];
  node.store.changes({ initial: true }).subscribe((message) => {
    loaded.push(...message.changes.map(({ key }) => key));
    message.ack();
  });
  await old.run('add', { id: 'c', name: 'other' });
  expect(node.status().state).toBe('starting');
  expect(() => node.store.now().jobs.size).toThrow('must first catch up');
  isCut = false;
  expect([await idsOf(node), node.status().state, errors]).toEqual([['a', 'c'], 'running', []]);
  await expect.poll(() => [named, sizes, loaded]).toEqual([[1, 2, 3, 4], [2], ['a', 'c']]);
});

it.each(['n2', 'new'])('refuses a release that loses a field, and delivers nothing, on the node %s', async (id) => {
  const { open, waiting, errors } = await duringDeploy(v1);
  await waiting.close();
  const tables = { jobs: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
  const node = await open(id, { tables, commands: {} });
  const seen: unknown[] = [];
  node.store.changes({ from: 1 }).subscribe((batch) => seen.push(batch));
  await expect(idsOf(node)).rejects.toThrow('jobs.name');
  expect([seen, errors]).toMatchObject([[], [{ node: id, reason: 'ReleaseDiffers' }]]);
});
