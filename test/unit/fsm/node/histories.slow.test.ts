import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it, vi } from 'vitest';

import { openStore } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { encodeMessage } from '../../../../src/fsm/node/replication/messages.js';
import { filesWith } from '../../../support/folders/folder-contents.js';
import {
  batchCluster,
  countOf,
  definitions,
  type Db,
  type BatchNode,
} from '../../../support/state-machines/batch-nodes.js';

async function count(node: BatchNode, times: number): Promise<void> {
  for (let i = 0; i < times; i++) await node.run('count', 'x');
}

/** The offsets that a subscriber gets, and its error. */
function offsetsOf(node: BatchNode): unknown[] {
  const seen: unknown[] = [];
  const next = ({ offset }: { offset: number }) => void seen.push(offset);
  node.store.changes({ from: 1 }).subscribe({ next, error: ({ code }: { code: string }) => void seen.push(code) });
  return seen;
}

const upTo = (last: number) => Array.from({ length: last }, (_, i) => i + 1);
const counts = async (node: BatchNode) => (await node.store.history('counters', 'x')).map(({ after }) => after!.count);
const compact = (node: BatchNode) => node.consensus.compact(Number.MAX_SAFE_INTEGER);

describe('a folder', () => {
  it('skips the batches that it has after a restart of all nodes', async () => {
    const { three, errors } = batchCluster();
    const nodes = await three();
    await count(nodes[1], 5);
    for (const node of nodes) await node.close();
    const again = await three();
    await count(again[2], 2);
    for (const node of again) expect([await node.read(countOf('x')), await counts(node)]).toEqual([7, upTo(7)]);
    expect(errors).toEqual([]);
  });

  it.each(['new', 'lagging'])(
    'of a %s node gets the history that a snapshot skips, under open streams',
    async (kind) => {
      const { three, open, errors } = batchCluster();
      const [a, , c] = await three();
      await count(a, 3);
      await c.read(countOf('x'));
      await c.close();
      await count(a, 4);
      await a.store.saveSnapshot();
      await count(a, 2);
      await a.consensus.compact(9);
      const node = await open(kind === 'new' ? 'd' : 'c');
      const seen = offsetsOf(node);
      await count(node, 1);
      expect(await counts(node)).toEqual(upTo(10));
      await vi.waitFor(() => expect(seen).toEqual(upTo(10)));
      expect(errors).toEqual([]);
    },
  );

  it('that is lost gets the state from the snapshot of the consensus library, if no other node runs', async () => {
    const { open, folder, errors } = batchCluster();
    const a = await open('a');
    await count(a, 4);
    await a.store.saveSnapshot();
    await count(a, 2);
    await compact(a);
    await count(a, 1);
    await a.close();
    rmSync(join(folder, 'a'), { recursive: true });
    const again = await open('a');
    expect(await again.run('count', 'x')).toMatchObject({ value: 8 });
    expect(errors).toMatchObject([{ reason: 'HistoryIncomplete', floor: 4 }]);
  });

  it('of another cluster halts its node, and stays as it is', async () => {
    const other = batchCluster();
    const stranger = await other.open('a');
    await count(stranger, 2);
    await stranger.close();
    const { three, open } = batchCluster();
    await count((await three())[0], 5);
    const node = await open('d', { log: fileLog({ dir: join(other.folder, 'a') }) });
    await expect(node.read(countOf('x'))).rejects.toThrow('its folder is of another cluster');
    expect(await counts(node)).toEqual([1, 2]);
  });
});

describe('an entry', () => {
  it('with a flipped bit halts the nodes', async () => {
    const { three, cluster } = batchCluster();
    const [, b] = await three();
    const entry = encodeMessage({ kind: 'group', term: 1, number: 1, first: 1 }, [new Uint8Array(9)]);
    entry[entry.length - 1]! ^= 1;
    cluster.append(entry);
    await vi.waitFor(() => expect(b.status()).toMatchObject({ state: 'halted' }));
    expect(b.status().halted).toContain('another checksum');
  });

  it('after a lost one halts the nodes', async () => {
    const { three, cluster } = batchCluster();
    const [, b] = await three();
    cluster.append(encodeMessage({ kind: 'group', term: 1, number: 2, first: 2 }));
    await vi.waitFor(() => expect(b.status().halted).toContain('an earlier entry is lost'));
  });
});

describe('an erasure', () => {
  it('reaches the files of all members, and keeps the lineage and the streams', async () => {
    const { three, folder, errors, open } = batchCluster();
    const nodes = await three();
    const [a, b] = nodes;
    const { lineage } = a.store;
    const streams = nodes.map(offsetsOf);
    await b.run('add', { id: 'ada', name: 'Lovelace' });
    await count(b, 2);
    await b.store.saveSnapshot();
    const watching = b.watch(countOf('x'), { since: 3, timeoutMs: 20_000 });
    await expect(b.erase({ table: 'people', key: 'ada' })).rejects.toThrow('which is a');
    const erased = a.erase({ table: 'people', key: 'ada' });
    await Promise.all([erased, watching, count(b, 3)]);
    expect(filesWith('Lovelace', folder)).toEqual([]);
    for (const node of [...nodes, await open('d')]) {
      expect(await node.read((db: Db) => [db.people.size, countOf('x')(db)])).toEqual([0, 5]);
      expect(JSON.stringify(await node.store.batch(1))).not.toContain('Lovelace');
      expect([node.store.lineage, await counts(node)]).toEqual([lineage, upTo(5)]);
    }
    for (const seen of streams) expect(seen).toEqual(upTo(a.store.head));
    // As on any store, a stream without markers is told that it has missed the deletion.
    expect(errors).toMatchObject(streams.map(() => ({ reason: 'ErasureMissed' })));
  });

  it('changes nothing while a member is down', async () => {
    const [a, , c] = await batchCluster().three();
    await a.run('add', { id: 'ada', name: 'Lovelace' });
    await c.close();
    await vi.waitFor(() => expect(a.status().members[2]!.isReachable).toBe(false), 5000);
    await expect(a.erase({ table: 'people', key: 'ada' })).rejects.toThrow('start or remove c');
    expect(await a.run('nameOf', 'ada')).toMatchObject({ value: 'Lovelace' });
  }, 15_000);
});

describe('a restore', () => {
  async function withBackup() {
    const world = batchCluster();
    const nodes = await world.three();
    const dir = join(world.folder, 'backup');
    await count(nodes[0], 3);
    await nodes[0].store.saveSnapshot();
    const snapshot = await nodes[0].store.snapshot().toBytes();
    await fileLog({ dir: join(world.folder, 'a') }).backup(dir);
    await count(nodes[0], 7);
    return { ...world, nodes, snapshot, backup: fileLog({ dir }) };
  }

  it('gives every member the history of a backup, also one that was down, and lowers no index', async () => {
    const { nodes, backup, open, errors } = await withBackup();
    const [a, b, c] = nodes;
    const before = await b.watch(countOf('x'));
    const seen = offsetsOf(b);
    await c.close();
    await a.restore(backup);
    const after = await b.run('count', 'x');
    expect(after).toMatchObject({ value: 4, offset: 5 });
    expect(after.index).toBeGreaterThan(before.index);
    expect(await b.watch(countOf('x'), { since: before.index, lineage: before.lineage })).toMatchObject({ value: 4 });
    expect(seen.at(-1)).toBe('LineageChanged');
    await b.close();
    for (const node of [a, await open('b'), await open('c')]) {
      expect([await node.read(countOf('x')), await counts(node)]).toEqual([4, upTo(4)]);
      expect([node.appliedIndex, node.store.lineage]).toEqual([after.index, a.store.lineage]);
    }
    expect(a.store.lineage).not.toBe(before.lineage);
    expect(errors).toEqual([]);
  }, 15_000);

  it.each(['a snapshot', 'keepHistory: false'])('takes only the state with %s', async (kind) => {
    const { nodes, backup, snapshot } = await withBackup();
    await (kind === 'a snapshot' ? nodes[0].restore(snapshot) : nodes[0].restore(backup, { keepHistory: false }));
    for (const node of nodes) expect([await node.read(countOf('x')), node.store.retainedFrom]).toEqual([3, 4]);
    expect(await nodes[2].run('count', 'x')).toMatchObject({ value: 4, index: 2 ** 32 + 5 });
  });

  it('moves a single store into a new cluster, with its ids', async () => {
    const { three, folder } = batchCluster();
    const log = fileLog({ dir: join(folder, 'store') });
    const store = await openStore({ ...definitions, log });
    await store.run('count', 'x', { id: 'first' });
    await store.close();
    const [a, b] = await three();
    await a.restore(log);
    expect(await b.run('count', 'x', { id: 'first' })).toMatchObject({ value: 1, repeated: true });
    expect(await counts(b)).toEqual([1]);
  });

  it('changes nothing if the backup does not fit the release', async () => {
    const { three, folder } = batchCluster();
    const log = fileLog({ dir: join(folder, 'store') });
    const store = await openStore({ tables: { other: definitions.tables.people }, log });
    await store.transact((tx) => tx.other.put({ id: 'ada', name: 'Ada' }));
    await store.close();
    const [a, b] = await three();
    await count(b, 1);
    await expect(a.restore(log)).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    expect(await b.run('count', 'x')).toMatchObject({ value: 2 });
  });
});

it('gives a recovered cluster a new lineage, and indexes above any that it may have lost', async () => {
  const { three, cluster, errors } = batchCluster();
  const [a, b] = await three();
  await count(a, 2);
  const { lineage } = a.store;
  cluster.append(encodeMessage({ kind: 'recover' }));
  cluster.elect('b');
  const { index, value } = await a.run('count', 'x');
  expect([value, index > 2 ** 32, a.store.lineage === lineage]).toEqual([3, true, false]);
  expect([await counts(b), errors]).toEqual([upTo(3), []]);
});

it('deletes the history before an index from the files of all members', async () => {
  const { three, folder, open, errors } = batchCluster();
  const nodes = await three();
  await nodes[1].run('add', { id: 'ada', name: 'Lovelace' });
  await nodes[1].run('add', { id: 'ada', name: 'Ada' });
  const { index } = await nodes[1].run('count', 'x');
  await nodes[2].deleteHistory(index);
  expect(filesWith('Lovelace', folder)).toEqual([]);
  for (const node of [...nodes, await open('d')])
    expect([await node.read(countOf('x')), node.store.retainedFrom]).toEqual([1, 4]);
  expect(errors).toEqual([]);
});
