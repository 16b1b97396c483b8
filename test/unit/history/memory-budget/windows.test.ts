import { join } from 'node:path';

import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { createStore, openReplica, openStore, undoStacks } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { heap as processHeap } from '../../../../src/platform/runtime/heap.js';
import { collectWarnings } from '../../../support/assertions/warnings.js';
import { suiteFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { doc, LIMIT, openDocs, save, tables, useSmallHeap } from '../../../support/stores/small-heap.js';

const folder = suiteFolder();

describe('the default window on a folder', () => {
  it('stays within its share of the heap without a warning, and keeps past states readable', async () => {
    useSmallHeap();
    const store = await openDocs(join(folder, 'share'), { stateHash: true });
    await store.transact((tx) => tx.docs.put(doc(7, 1)), { meta: { actor: 'ada' } });
    const first = await store.batch(1);
    const hash = store.stateHash();
    await save(store, 80);
    expect(store.stats()).toMatchObject({ retainedFrom: 1, log: { batches: 10 } });
    using past = await store.asOf(2);
    expect(past.docs.get(0)).toEqual(doc(0, 2));
    expect(store.stateHash(1)).toBe(hash);
    expect((await store.batchOf(first.id!))?.offset).toBe(1);
    expect(undoStacks(store).undoable('ada')).toEqual([1]);
    expect(undoStacks(await store.fork()).undoable('ada')).toEqual([1]);
  });

  it('shares about 32 MiB with the other folders in a large heap, unless `keep` asks for more', async () => {
    useSmallHeap();
    vi.spyOn(processHeap, 'limit', 'get').mockReturnValue(2 ** 34);
    const options = [{}, {}, { keep: { bytes: 2 ** 26 }, retain: 'all' }];
    const stores = await Promise.all(options.map((one, i) => openDocs(join(folder, `large-${i}`), one)));
    for (let revision = 0; revision < 44; revision++) {
      const body = String(revision).padEnd(2 ** 20 - 1000);
      for (const store of stores) await store.transact((tx) => tx.docs.put({ id: 0, body }));
    }
    const [first, second, raised] = stores.map((store) => store.stats().log.batches);
    expect(first! + second!).toBeGreaterThanOrEqual(30);
    expect(first! + second!).toBeLessThanOrEqual(36);
    expect(raised).toBe(44);
    expect((await stores[0]!.batch(1)).changes).toMatchObject([{ key: 0 }]);
  });

  it('is bounded while the store opens', async () => {
    const before = await openDocs(join(folder, 'opening'), { keep: 'all' });
    await save(before, 20, 20);
    await before.close();
    useSmallHeap();
    expect((await openDocs(join(folder, 'opening'))).stats().log.batches).toBe(10);
  });

  it('shares the budget with other stores, also idle ones', async () => {
    useSmallHeap();
    const stores = await Promise.all(['idle', 'small', 'busy'].map((name) => openDocs(join(folder, name))));
    for (const [i, times] of [20, 2, 20].entries()) await save(stores[i]!, times);
    await expect.poll(() => stores.map((store) => store.stats().log.batches)).toEqual([4, 2, 4]);
  });

  it('keeps what a view holds, and refuses no write for it', async () => {
    useSmallHeap();
    const store = await openDocs(join(folder, 'view'), { pinnedBytesMax: 1 });
    await save(store, 1);
    using view = store.now();
    await save(store, 40);
    expect(view.docs.get(0)).toEqual(doc(0, 1));
    expect(store.stats().memory!.windowBytes).toBeGreaterThan(400_000);
  });
});

function openShared(options: object) {
  const log = sharedLog(() => Promise.resolve(new BlockMedium().open()), { name: 'docs' });
  return openStore({ tables, log, retain: 'all', ...options });
}

describe('other windows', () => {
  it('shrink only when the heap is nearly full, warn once, and grow again', async () => {
    const heap = useSmallHeap();
    const { onError, warnings } = collectWarnings();
    const source = createStore({ tables, keep: { batches: 1 } });
    using replica = openReplica({ tables, onError });
    source.changes().subscribe((batch) => replica.apply(batch));
    await save(source, 40);
    expect(replica.store.retainedFrom).toBe(1);
    heap.fill();
    await save(source, 40);
    expect(replica.store.retainedFrom).toBe(71);
    heap.free();
    await save(source, 40);
    expect(replica.store.retainedFrom).toBe(71);
    expect(await warnings()).toMatchObject([{ reason: 'WindowReduced', isWarning: true }]);
  });

  it('keep what a follower holds, which the warning names', async () => {
    const heap = useSmallHeap();
    const { onError, warnings } = collectWarnings();
    await using store = await openShared({ onError, pinnedBytesMax: 1 });
    const follower = store.follow({ from: 1, hold: true, label: 'search' });
    await save(store, 40);
    heap.fill();
    await save(store, 1);
    expect((await follower.next()).value).toMatchObject({ offset: 1 });
    expect((await warnings())[0]!.message).toContain('The cursor "search" holds');
    await follower.return?.();
  });

  it('count `meta` toward their size, and detect an id reused with another input after they shrink', async () => {
    useSmallHeap().fill();
    await using store = await openShared({ onError() {} });
    const write = (id: string, input: number) =>
      store.transact(() => {}, { id, input, meta: doc(0, 0), evenEmpty: true });
    for (let i = 0; i < 40; i++) await write(`request ${i}`, 1);
    expect(store.stats().log.batches).toBe(10);
    expect(await write('request 0', 1)).toMatchObject({ offset: 1, repeated: true });
    await expect(write('request 0', 2)).rejects.toThrow('had another input');
  });

  it('stay whole with an explicit keep', async () => {
    useSmallHeap().fill();
    await using store = await openShared({ keep: { batches: 100_000 }, onError() {} });
    await save(store, 40);
    expect(store.stats().log.batches).toBe(40);
  });

  it('shrink without deleting the batches of a shared log, or forgetting their generated ids', async () => {
    useSmallHeap().fill();
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'docs', snapshotEvery: { batches: 5 } });
    await using store = await openStore({ tables, log, onError() {}, retain: { batches: 100_000 } });
    await save(store, 1);
    const { id } = await store.batch(1);
    await save(store, 40);
    await store.saveSnapshot();
    expect([store.stats().log.batches, store.retainedFrom]).toEqual([10, 1]);
    expect((await store.batchOf(id!))?.offset).toBe(1);
  });

  it('stay whole if replicated commands read them', () => {
    useSmallHeap().fill();
    const events = { Noted: t.strict({ body: t.string }) };
    const note = commandOn(tables, events)(t.string, (tx, body) => {
      tx.emit('Noted', { body }, { stream: 'notes' });
      return [...tx.stream('notes').read()].length;
    });
    const fsm = createFsm({ tables, events, commands: { note }, onError() {} });
    const data = fsm.encode('note', doc(0, 0).body, { at: 0 });
    for (let index = 1; index <= 20; index++)
      expect(fsm.apply({ index, term: 1, data })).toMatchObject({ value: index });
  });
});

describe('a state that fills the heap', () => {
  it('causes a warning that suggests a byte limit, and deleting rows frees the memory', async () => {
    const heap = useSmallHeap();
    const { onError, warnings } = collectWarnings();
    const store = createStore({ tables, onError, keep: { batches: 5 } });
    await save(store, 130, 130);
    heap.fill();
    await save(store, 1);
    const [warning] = await warnings();
    expect(warning).toMatchObject({ reason: 'HeapNearlyFull', limit: LIMIT, actual: 0.8 * LIMIT });
    expect(warning!.message).toMatch(/\(docs 1 MiB\).*`limits: { bytes: 980000 }`/);
    for (let id = 0; id < 130; id++) store.transact((tx) => tx.docs.delete(id));
    const { stateBytes, windowBytes } = store.stats().memory!;
    expect(stateBytes + windowBytes).toBeLessThan(LIMIT / 8);
  });
});
