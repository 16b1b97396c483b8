import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import { listTimers } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import batches from '../../compatibility/golden/batch-entries-6.json' with { type: 'json' };
import golden from '../../compatibility/golden/cluster-entries.json' with { type: 'json' };
import deploys from '../../compatibility/golden/deploy-entries-6.json' with { type: 'json' };
import { shared } from '../../compatibility/golden/generators/nodes/cluster.js';
import { erasing } from '../../compatibility/golden/generators/nodes/erased-node.js';
import { first, second } from '../../compatibility/golden/generators/nodes/node.js';
import { rebuilt } from '../../compatibility/golden/generators/nodes/prepared.js';
import { recording } from '../../compatibility/golden/generators/nodes/recording.js';
import { program as ofBatches } from '../../compatibility/golden/generators/releases/clusters-1f6edc7.js';
import { program } from '../../compatibility/golden/generators/releases/killed-activation-5d8b234.js';
import killed from '../../compatibility/golden/killed-activation-5d8b234/cluster.json' with { type: 'json' };
import plain from '../../compatibility/golden/node-entries.json' with { type: 'json' };
import prepared from '../../compatibility/golden/prepared-entries.json' with { type: 'json' };
import recorded from '../../compatibility/golden/recording-entries.json' with { type: 'json' };
import type { TestNode } from '../../support/state-machines/nodes.js';
import {
  GOLDEN,
  lastOldOffset,
  oldCluster,
  until,
  upgradeThrough,
  withoutPrevious,
} from '../../support/state-machines/old-clusters.js';
import { asMessage, tableIn } from '../../support/state-machines/untyped-reads.js';
import { sessionTablesWithoutOffsets } from '../../support/state-machines/session-tables-without-offsets.js';

const named = <R extends object>(release: R) => ({ ...release, environment: 'golden' });
const oldHash = async (node: TestNode) => node.store.stateHash(await lastOldOffset(node));

function clusterWith(log: Parameters<typeof oldCluster>[0], folder: string) {
  const cluster = oldCluster(log);
  const dir = join(cluster.root, 'a');
  cpSync(join(GOLDEN, folder), dir, { recursive: true });
  return { ...cluster, dir };
}

describe.each([true, false])('entries that span an activation (folder: %s)', (hasFolders) => {
  async function upgraded(log: Parameters<typeof oldCluster>[0], release: { readonly previous: object }) {
    const cluster = oldCluster(log, { hasFolders });
    const node = await upgradeThrough(cluster, [named(release.previous), named(release)]);
    expect(cluster.errors).toEqual([]);
    return node;
  }

  it('give the same state after a start with each release', async () => {
    const node = await upgraded(plain, second);
    expect(await oldHash(node)).toBe(plain.hash);
    expect((await node.run('remove', 'b')).index).toBeGreaterThan(24);
  });

  it('give the same state with the write sets of an undo and a rebuild', async () => {
    const node = await upgraded(prepared, rebuilt);
    expect([await oldHash(node), node.status().rebuilds]).toEqual([prepared.hash, undefined]);
  });

  it('give the same state with a checksum, a retried timer and a recorded command', async () => {
    // The recorded function returns a constant, which the check of a new release refuses. The entries have its results.
    const release = { ...recording, repeats: { rarely: () => null } };
    const node = await upgraded(recorded, release);
    const { meta } = await node.store.batch(await lastOldOffset(node));
    expect([await oldHash(node), meta]).toEqual([recorded.hash, recorded.meta]);
    expect(await node.read((db) => listTimers(db as never))).toMatchObject([{ key: 'due', at: 1e14 }]);
  });
});

it('asks for the first release if the program has only the second', async () => {
  const cluster = oldCluster(plain);
  const node = await cluster.open('a', named(withoutPrevious(second)));
  const advice = expect.stringContaining('Start all members once with `release: 1`');
  await until(() => expect(cluster.errors).toMatchObject([{ code: 'SchemaIncompatible', message: advice }]));
  await expect(node.run('remove', 'b', { timeoutMs: 200 })).rejects.toMatchObject({ message: advice });
  await node.close();
  cluster.errors.length = 0;
  expect(await oldHash(await upgradeThrough(cluster, [named(first), named(second)]))).toBe(plain.hash);
});

it('applies positions, a verdict and a recovery', async () => {
  const cluster = oldCluster(golden);
  const node = await upgradeThrough(cluster, [named(shared.previous), named(shared)]);
  const ids = await node.read((db) => [...db.jobs.scan()].map(({ id }) => id));
  expect([ids, node.store.lineage, cluster.errors]).toEqual([['a', 'b', 'c', 'd'], golden.lineage, []]);
  const all = await Array.fromAsync({ length: node.store.head }, (_, i) => node.store.batch(i + 1));
  const rejected = all.filter(({ meta }) => meta['outcome'] === 'rejected');
  expect(rejected).toMatchObject([{ meta: { command: 'recurse', index: 19 } }]);

  // Both subscriptions have acknowledged every job, and `search` its initial rows.
  const delivered: unknown[] = [];
  for (const options of [
    { name: 'broker', from: 1 },
    { name: 'search', initial: true },
  ])
    node.store.changes(options as never).subscribe((item) => {
      const { changes, ack } = asMessage(item);
      delivered.push(...changes.map(({ key }) => key));
      ack();
    });
  await node.run('add', 'e');
  await until(() => expect(delivered).toEqual(['e', 'e']));
});

it('opens the folder of a node with its history', async () => {
  const cluster = clusterWith(plain, 'node');
  // The hash covers the remembered ids, of which the old nodes had one.
  const node = await upgradeThrough(cluster, [{ ...named(second), idWindow: 1 }]);
  expect([await oldHash(node), cluster.errors]).toEqual([plain.hash, []]);
  const past = await node.store.asOf(4);
  expect([...tableIn(past, 'tasks').scan()]).toMatchObject([{ id: 'a', name: 'job a' }]);
  await expect(async () => node.store.asOf(2)).rejects.toMatchObject({ code: 'OffsetCompacted' });
});

it('brings a folder that 0.10 has left in an activation to the state of the other member', async () => {
  const cluster = clusterWith(killed, 'killed-activation-5d8b234/folder');
  const release = { ...program(), log: fileLog({ dir: cluster.dir, isCopy: false }) };
  const node = await upgradeThrough(cluster, [release]);
  expect([await oldHash(node), cluster.errors]).toEqual([killed.hash, []]);
  const centsIn = (db: object) => [
    tableIn(db, 'payments').get('a')!['cents'],
    tableIn(db, 'totals').get('all')!['cents'],
  ];
  expect(await node.read(centsIn)).toEqual([300, 14]);
  await node.close();
  expect(await (await upgradeThrough(cluster, [release])).read(centsIn)).toEqual([300, 14]);
});

describe('the folder of a node with an erasure', () => {
  /** Its log has one entry that makes no batch. */
  async function opened(folder: string) {
    const { index, term, data } = plain.entries[1]!;
    return await upgradeThrough(clusterWith({ entries: [{ index, term, data }] }, folder), [erasing]);
  }

  it('has its erased history', async () => {
    const { store } = await opened('erased-node');
    const offset = store.lastErasure;
    const { meta, sequences } = await store.batch(offset + 1);
    expect((await store.asOf(offset - 1)).jobs.get('a')).toEqual({ id: 'a', name: 'erased' });
    expect(sequences).toEqual({ 'memoir.setting.erased-before': meta['index'] });
  });

  it('continues a stream from the lineage before it', async () => {
    const { store } = await opened('erased-node-3');
    const lineage = '80be06fc35dc20128ecbf43c175cb502';
    const stream = store.follow({ from: { lineage, offset: 4 }, markers: true });
    const erased = { idLineage: lineage, changes: [{ after: { name: 'erased' } }] };
    expect((await stream.next()).value).toMatchObject(erased);
    expect((await stream.next()).value).toMatchObject({ meta: { erases: { key: 'a' } } });
  });
});

it.each([
  ['entries', { entries: batches.entries }],
  [
    'snapshot',
    { snapshot: batches.snapshot, entries: batches.entries.filter((one) => one.index > batches.snapshotIndex) },
  ],
])('opens the %s of a cluster that replicates batches', async (_, log) => {
  const node = await upgradeThrough(oldCluster(log), [{ ...ofBatches(), subscriptions: ['broker'] }]);
  expect([await node.read((db) => [...db.jobs.scan()]), node.store.lineage]).toEqual([batches.jobs, batches.lineage]);
  expect((await node.run('add', 'new')).index).toBeGreaterThan(batches.index);
  const delivered: unknown[] = [];
  node.store.changes({ name: 'broker', from: 1, events: ['Added'] } as never).subscribe((item) => {
    const { events, ack } = asMessage(item);
    delivered.push(...events.map(({ data }) => data.id));
    ack();
  });
  await until(() => expect(delivered).toEqual(['new']));
});

it.each([
  ['entries', { entries: deploys.entries }],
  ['snapshot', { snapshot: deploys.snapshot, entries: deploys.entries }],
])('finds the ids of the active and the replaced release in the %s of a deploy', async (_, log) => {
  const { open } = oldCluster(log, { members: ['a', 'b'], hasFolders: false });
  // The id of a release covers the session tables.
  const written = { ...ofBatches(), tables: { ...ofBatches().tables, ...sessionTablesWithoutOffsets() } };
  const nodes = [await open('a', { ...written, release: 2 }), await open('b', { ...written, release: 1 })];
  await nodes[0]!.waitForRelease();
  await until(() =>
    expect(nodes.map((node) => node.status())).toMatchObject([
      { releaseId: deploys.releaseIds[1], releaseState: 'active' },
      { releaseId: deploys.releaseIds[0], releaseState: 'replaced' },
    ]),
  );
});
