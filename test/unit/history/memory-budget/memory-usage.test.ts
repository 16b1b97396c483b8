import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, forgetStream, openStore, undoStacks, type StoreStats } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { doc, openDocs, save, tables, useSmallHeap } from '../../../support/stores/small-heap.js';

const folder = suiteFolder();
const events = { Done: t.strict({}) };
const jobs = (batch: number, length = 100) => Array.from({ length }, (_, i) => `job-${batch}-${i}`);
const bytesOf = (store: { stats(): StoreStats }, use: string) => store.stats().memory!.otherBytes![use]!;

describe('streams', () => {
  it('count toward the memory of the window, and keep their events and heads when it shrinks', async () => {
    useSmallHeap();
    const open = () => openStore({ events, log: fileLog({ dir: join(folder, 'jobs'), host: { disk: fastDisk } }) });
    const writer = await open();
    for (let batch = 0; batch < 20; batch++)
      await writer.transact((tx) => jobs(batch).forEach((stream) => tx.emit('Done', {}, { stream })));
    const { log, memory } = writer.stats();
    expect(log).toEqual({ batches: 3, bytes: 3 * 100 * 8 });
    expect(await Array.fromAsync(writer.stream('job-0-0').read())).toHaveLength(1);
    await writer.saveSnapshot();
    await writer.close();
    await using store = await open();
    expect(store.stats().memory!.streamHeadBytes).toBe(memory!.streamHeadBytes);
    await expect(store.transact(() => {}, { expect: { stream: 'job-0-0', is: 0 } })).rejects.toThrow('job-0-0');
  });

  it('count toward the memory of the state until forgetStream removes them', () => {
    const store = createStore({ events, streamsAsState: true });
    store.transact((tx) => jobs(0).forEach((stream) => tx.emit('Done', {}, { stream })));
    expect(store.stats().memory!.streamHeadBytes).toBeGreaterThan(6000);
    store.transact((tx) => jobs(0).forEach((stream) => forgetStream(tx, stream)));
    expect(store.stats().memory!.streamHeadBytes).toBe(0);
  });

  it('are named in the heap warning, and do not count towards `limits`', async () => {
    useSmallHeap().fill();
    const { onError, warnings } = collectWarnings();
    const store = createStore({ events, limits: { bytes: 1000 }, onError });
    store.transact((tx) => jobs(0, 15_000).forEach((stream) => tx.emit('Done', {}, { stream })));
    expect(store.stats().memory!.stateBytes).toBeGreaterThan(1_000_000);
    const [warning] = await warnings();
    expect(warning!.message).toContain('The heads of its 15000 event streams take about 1 MiB');
    expect(warning!.message).not.toContain('Delete rows');
  });
});

describe('a nearly full heap', () => {
  it('releases the past states and index pages of an idle store', async () => {
    const heap = useSmallHeap();
    const writer = await openDocs(join(folder, 'idle'));
    await save(writer, 60, 5);
    await writer.close();
    const store = await openDocs(join(folder, 'idle'));
    const read = async () => {
      using past = await store.asOf(7);
      return [past.docs.get(1), (await store.history('docs', 1)).length];
    };
    expect(await read()).toEqual([doc(1, 7), 12]);
    expect(bytesOf(store, 'pastStates')).toBeGreaterThan(50_000);
    const indexBytes = bytesOf(store, 'logIndexes');
    heap.fill();
    await save(createStore({ tables, onError() {} }), 1);
    expect(bytesOf(store, 'pastStates')).toBe(0);
    expect(bytesOf(store, 'logIndexes')).toBeLessThan(indexBytes);
    expect(await read()).toEqual([doc(1, 7), 12]);
  });

  it('releases loaded streams once per garbage collection, even if the process only reads', async () => {
    const heap = useSmallHeap();
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'jobs' });
    await using store = await openStore({ events, log, keep: { batches: 1 }, retain: 'all' });
    for (const batch of [0, 1])
      await store.transact((tx) => jobs(batch).forEach((stream) => tx.emit('Done', {}, { stream })));
    const load = async (count: number) => {
      for (const name of jobs(0, count)) expect(await Array.fromAsync(store.stream(name).read())).toHaveLength(1);
      return bytesOf(store, 'loadedStreams');
    };
    const ofTwo = await load(2);
    expect(await load(10)).toBeGreaterThan(4 * ofTwo);
    expect(bytesOf(store, 'logIndexes')).toBeGreaterThan(0);
    heap.fill();
    expect(await load(2)).toBe(ofTwo);
  });
});

it('counts ids, state hashes, undo stacks and checkpoints', async () => {
  using store = createStore({ tables, stateHash: true, history: { batches: 10, checkpointEvery: 1000 } });
  const stacks = undoStacks(store);
  for (let i = 0; i < 1100; i++)
    store.transact((tx) => tx.docs.put({ id: i, body: '' }), { id: `request ${i}`, meta: { actor: 'ada' } });
  expect(stacks.undoable('ada')).toHaveLength(1100);
  for (const use of ['transactionIds', 'metadata', 'undoStacks']) expect(bytesOf(store, use)).toBeGreaterThan(10_000);
  await expect.poll(() => bytesOf(store, 'checkpoints')).toBeGreaterThan(1000);
});
