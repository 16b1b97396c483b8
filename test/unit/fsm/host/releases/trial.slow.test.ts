import { join } from 'node:path';

import { expect, it } from 'vitest';
import { z } from 'zod';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/storage/file/file-log.js';
import { hashesOf, idsOf, Job, testCluster, v1 } from '../../../../support/state-machines/nodes.js';

/** Release 2, which counts the loads of the job `a`. Calls of the step would include those for old batches. */
function counting() {
  const counts = { loaded: 0 };
  const nameOf = ({ id, name }: z.infer<typeof Job>) => {
    if (id === 'a') counts.loaded++;
    return [name] as const;
  };
  const step = (job: z.infer<typeof Job>) => ({ ...job, name: job.name.toUpperCase() });
  const tables = { jobs: table(Job, { primaryKey: 'id', indexes: { byName: { by: nameOf, unique: true } } }) };
  const next = { ...v1, release: 2, tables, migrate: { jobs: { 2: step } }, previous: v1, activation: 'manual' };
  return { counts, options: { ...next, mode: 'production' } };
}

/** A leader and a follower with folders, and a follower without one. `entry.before` runs after the first trial. */
async function deployed() {
  const { open, cluster, root, errors } = testCluster();
  const folderOf = (id: string) => ({ log: fileLog({ dir: join(root, id) }) });
  const old = await open('n1', { ...v1, ...folderOf('n1') });
  await old.run('add', { id: 'a', name: 'web' });
  await old.run('count', null);
  await old.close();
  const entry: { before?: (() => unknown) | undefined } = {};
  const start: ConsensusPlan['start'] = async (listener) => {
    const consensus = await cluster.member('n1').start(listener);
    const propose = consensus.propose.bind(consensus);
    return Object.assign(consensus, {
      async propose(...[data, ...rest]: Parameters<typeof propose>) {
        const { before } = entry;
        if (before !== undefined && Buffer.from(data).includes('"activate"')) {
          entry.before = undefined;
          await before();
        }
        return propose(data, ...rest);
      },
    });
  };
  const programs = [counting(), counting(), counting()] as const;
  const nodes = [
    await open('n1', { ...programs[0].options, ...folderOf('n1') }, { start }),
    await open('n2', { ...programs[1].options, ...folderOf('n2') }),
    await open('n3', programs[2].options),
  ] as const;
  await hashesOf(...nodes);
  const reopen = () => open('n1', { ...counting().options, ...folderOf('n1') });
  return { nodes, cluster, entry, errors, reopen, counts: programs.map(({ counts }) => counts) };
}

it('converts and loads the state once on each node, with the result of a restart', async () => {
  const { nodes, counts, errors, reopen } = await deployed();
  await nodes[0].activate();
  const hashes = await hashesOf(...nodes);
  expect(counts).toEqual(nodes.map(() => ({ loaded: 1 })));
  expect(hashes.size).toBe(1);
  await expect(nodes[0].run('add', { id: 'b', name: 'WEB' })).rejects.toMatchObject({ code: 'UniqueViolation' });
  const { offset } = await nodes[0].run('remove', 'a');
  expect((await nodes[0].store.asOf(offset - 1)).jobs.get('a')).toEqual({ id: 'a', name: 'WEB' });
  await nodes[0].close();
  expect([(await hashesOf(await reopen(), nodes[1], nodes[2])).size, errors]).toEqual([1, []]);
});

it('discards a trial conversion after another leader has changed the state', async () => {
  const { nodes, cluster, entry } = await deployed();
  const [n1, n2] = nodes;
  const stop = new AbortController();
  entry.before = async () => {
    // Otherwise the call would be repeated on n2 before the command has run.
    stop.abort();
    cluster.elect('n2');
    await n2.run('add', { id: 'b', name: 'api' });
    await n2.activate();
    await n1.waitForRelease();
  };
  await expect(n1.activate({ signal: stop.signal })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  await n1.waitForRelease();
  expect(await n1.read((db) => db.jobs.get('b')?.name)).toBe('API');
  expect((await hashesOf(...nodes)).size).toBe(1);
});

it('discards a trial conversion after a restore to the same offset', async () => {
  const { nodes, cluster, entry } = await deployed();
  const [n1, n2] = nodes;
  const other = await testCluster().open('other');
  for (const id of ['x', 'y']) await other.run('add', { id, name: id });
  expect(other.store.head).toBe(n1.store.head);
  const stop = new AbortController();
  entry.before = async () => {
    stop.abort();
    cluster.elect('n2');
    await n2.read(() => {});
    await n2.restore(await other.store.snapshot().toBytes());
    await n2.activate();
    await n1.waitForRelease();
  };
  await expect(n1.activate({ signal: stop.signal })).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  await n1.waitForRelease();
  expect([await idsOf(n1), (await hashesOf(...nodes)).size]).toEqual([['x', 'y'], 1]);
});

it('handlers see the keys of a converted map in the same order as after a restart', async () => {
  const { open } = testCluster({ hasFolders: true });
  const releaseWith = (release: number, tags: z.ZodType<Record<string, number>>) => {
    const tables = { jobs: table(z.object({ id: z.string(), tags }), { primaryKey: 'id' }) };
    const add = commandOn(tables)(z.string(), (tx, id) => void tx.jobs.insert({ id, tags: { z: 1, a: 2 } }));
    const names = commandOn(tables)(z.string(), (tx, id) => Object.keys(tx.jobs.get(id)!.tags));
    return { release, tables, commands: { add, names } };
  };
  const previous = releaseWith(1, z.object({ z: z.number(), a: z.number() }));
  const old = await open('n1', previous);
  await old.run('add', 'a');
  await old.close();
  const node = await open('n1', { ...releaseWith(2, z.any()), previous, drop: ['jobs.tags.z', 'jobs.tags.a'] });
  await node.waitForRelease();
  expect((await node.run('names', 'a')).value).toEqual(['a', 'z']);
});
