// When the scrub runs, and what it leaves alone.
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { count, groupBy } from '../../../../src/entries/folds.js';
import { createStore, openStore, readSnapshot, type MemoirError } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { metrics } from '../../../../src/entries/metrics.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { ChangedFolds } from '../../../../src/features/scrub/changed-folds.js';
import { CodeRecord } from '../../../../src/features/scrub/code-record.js';
import { platform } from '../../../../src/platform/platform.js';
import { heap } from '../../../../src/platform/runtime/heap.js';
import { OldSegments } from '../../../../src/storage/file/old-segments.js';
import { trackTimers } from '../../../support/async/running-timers.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  deleteHistory,
  events,
  gross,
  insertOrders,
  net,
  orders,
  revenue,
  scrubbed,
} from '../../../support/projections/revenue.js';

let warnings: unknown[];
let folder: () => ReturnType<typeof fileLog>;
beforeEach(() => {
  const dir = testFolder();
  folder = () => fileLog({ dir, fsync: 'never', segmentBytes: 2 ** 14 });
  warnings = [];
});

const onError = (error: unknown) => void warnings.push((error as MemoirError).reason ?? error);
const releaseOf = (one = revenue()) =>
  ({ tables: { orders }, events, projections: [one], mode: 'production', onError }) as const;

async function open(one = revenue(), options: object = {}) {
  const store = await openStore({ ...releaseOf(one), log: folder(), retain: 'all', ...options });
  onTestFinished(() => store.close());
  return store;
}

/** Writes a log that counts as too long for an opening to wait, and whose inputs count as too old to be compared. */
async function fillLong(batches: number, perBatch: number, options: object = {}): Promise<void> {
  await fill(batches, perBatch, options);
  const isShort = vi.spyOn(CodeRecord.prototype, 'isLogShort', 'get').mockReturnValue(false);
  const inNewest = vi.spyOn(ChangedFolds.prototype, 'inNewestInputs').mockResolvedValue([]);
  onTestFinished(() => [isShort, inNewest].forEach((spy) => spy.mockRestore()));
}

async function fill(batches: number, perBatch: number, options: object = {}): Promise<void> {
  const store = await open(revenue(), options);
  await insertOrders(store, batches, perBatch);
  await store.close();
}

function sharedLogs() {
  const medium = new BlockMedium();
  return () => sharedLog(() => Promise.resolve(medium.open()), { name: 'shop', takeoverMs: 600 });
}

const stateOf = (store: Parameters<typeof scrubbed>[0]) => store.stats().scrub![0]!.state;

/** Makes each call of the returned fold take a millisecond, on the only clock that the scrub reads. */
function slowFold(amount = net) {
  const { elapsed } = platform;
  const start = elapsed();
  const fold = vi.fn<typeof net>(amount);
  const clock = vi.spyOn(platform, 'elapsed').mockImplementation(() => start + fold.mock.calls.length);
  onTestFinished(() => clock.mockRestore());
  return fold;
}

/** Holds the timers of the background until `release`. */
function holdTimers() {
  const { after } = platform;
  const held = new Set<Parameters<typeof after>>();
  const spy = vi.spyOn(platform, 'after').mockImplementation((...timer) => {
    held.add(timer);
    return () => void held.delete(timer);
  });
  onTestFinished(() => spy.mockRestore());
  return () => {
    spy.mockRestore();
    for (const [, target, act] of held) act(target);
  };
}

describe.each([
  ['a folder', () => () => folder()],
  ['a shared log', sharedLogs],
])('opening %s', (_, logs) => {
  it('waits for a short log, however long that takes', async () => {
    const log = logs();
    await fill(600, 10, { log: log() });
    holdTimers();
    const store = await open(revenue(slowFold(gross)), { log: log() });
    expect(store.stats().scrub).toEqual([{ projection: 'revenue', state: 'verified', offset: 601 }]);
    expect([store.read(revenue().read), warnings]).toEqual([6000 * 120, ['ProjectionRepaired']]);
  });

  it('leaves a long log to the background', async () => {
    const log = logs();
    await fillLong(50, 10, { log: log() });
    const release = holdTimers();
    const fold = vi.fn<typeof net>(net);
    const store = await open(revenue(fold), { log: log() });
    const { head } = store;
    expect([stateOf(store), fold.mock.calls.length]).toEqual(['pending', 0]);
    release();
    expect([await scrubbed(store), warnings]).toEqual([
      [{ projection: 'revenue', state: 'verified', offset: head }],
      [],
    ]);
  });
});

describe('a scrub in the background', () => {
  /** Opens a store whose scrub has paused. */
  async function paused(amount = gross, batches = 20) {
    await fillLong(batches, 10);
    const first = holdTimers();
    const fold = slowFold(amount);
    const store = await open(revenue(fold));
    first();
    const release = holdTimers();
    await expect.poll(() => fold.mock.calls.length).toBeGreaterThan(0);
    expect([stateOf(store), store.stats().pins]).toEqual(['pending', []]);
    return { store, fold, release };
  }

  it('pauses nine times as long as it has worked, on timers that keep no process alive', async () => {
    await fillLong(4, 10);
    const referenced = trackTimers();
    const after = vi.spyOn(platform, 'after');
    onTestFinished(() => after.mockRestore());
    const store = await open(revenue(slowFold()));
    expect([stateOf(store), referenced()]).toEqual(['pending', []]);
    await scrubbed(store);
    // Each batch takes 10 ms.
    expect(after.mock.calls.filter(([ms]) => ms === 90).length).toBeGreaterThanOrEqual(3);
  });

  it('ends with the store, and does not delay that', async () => {
    const { store, fold, release } = await paused();
    const calls = fold.mock.calls.length;
    await store.close();
    release();
    await platform.pause();
    expect([fold.mock.calls.length, warnings]).toEqual([calls, []]);
  });

  it('does not delay an erasure, and starts again after it', async () => {
    const { store, release } = await paused(net);
    const { offset } = await store.erase({ table: 'orders', key: 7 });
    expect(stateOf(store)).toBe('pending');
    vi.mocked(platform.elapsed).mockReturnValue(platform.elapsed());
    release();
    expect([await scrubbed(store), warnings]).toMatchObject([[{ state: 'verified', offset }], []]);
  });

  it('keeps the first batches from compact until it has repaired the rows', async () => {
    const { store, release } = await paused(gross, 4000);
    await deleteHistory(store);
    vi.mocked(platform.elapsed).mockReturnValue(platform.elapsed());
    release();
    expect([await scrubbed(store), warnings]).toMatchObject([[{ state: 'verified' }], ['ProjectionRepaired']]);
    expect(store.read(revenue().read)).toBe(40_002 * 120);
  });

  it('is finished by a close that completes compact', async () => {
    await fillLong(1000, 1);
    const release = holdTimers();
    const store = await open(revenue(gross));
    // The files of deleted segments stay for a minute, so the next opening would not show the deletion.
    const compact = vi.spyOn(OldSegments.prototype, 'compact');
    onTestFinished(() => compact.mockRestore());
    await deleteHistory(store);
    expect(compact).not.toHaveBeenCalled();
    await store.close();
    release();
    expect(warnings).toEqual(['ProjectionRepaired']);
    expect(compact.mock.lastCall![0]).toBeGreaterThan(1000);
  });

  it('delays retain', async () => {
    await fillLong(1000, 1);
    const release = holdTimers();
    const store = await open(revenue(gross), { retain: { batches: 1 } });
    const save = () => insertOrders(store, 1).then(() => store.saveSnapshot());
    await save().then(save).then(save);
    expect(store.retainedFrom).toBe(1);
    release();
    await scrubbed(store);
    await save();
    expect([store.read(revenue().read), store.retainedFrom > 1]).toEqual([1004 * 120, true]);
  });

  it('gives up before the heap is full', async () => {
    const { store, release } = await paused();
    const room = vi.spyOn(heap, 'hasRoomFor').mockReturnValue(false);
    onTestFinished(() => room.mockRestore());
    release();
    expect([await scrubbed(store), warnings]).toMatchObject([[{ state: 'skipped', reason: 'HeapFull' }], []]);
  });
});

describe('the scrub runs again', () => {
  it('after a rebuild, as the metrics show', async () => {
    await fill(3, 1);
    const store = await open();
    const lines = () =>
      metrics(store)
        .text()
        .match(/^memoir_scrub.*/gm);
    expect(lines()).toEqual([expect.stringMatching(/state="verified"\} 1$/), expect.stringMatching(/offset.* 3$/)]);
    await store.rebuild(revenue(gross, { version: 2 }));
    await scrubbed(store);
    expect(lines()).toEqual([expect.stringMatching(/state="verified"\} 1$/), expect.stringMatching(/offset.* 4$/)]);
  });

  it('after a takeover of a shared log', async () => {
    const log = sharedLogs();
    const writer = await open(revenue(), { log: log() });
    const next = await open(revenue(gross), { log: log() });
    await insertOrders(writer, 3);
    await expect.poll(() => [stateOf(next), warnings]).toEqual(['different', ['FoldChanged']]);
    warnings = [];
    await writer.close();
    await expect.poll(() => Reflect.get(next, 'role'), { timeout: 10_000 }).toBe('writer');
    expect([next.read(revenue().read), warnings]).toEqual([360, ['ProjectionRepaired']]);
  });

  it('after a restore, also in memory', async () => {
    const large = (limit: number) => ({
      ...releaseOf(),
      projections: [
        groupBy({
          name: 'large',
          of: { orders },
          by: 'tax',
          where: (row) => row.net > limit,
          measures: { n: count() },
        }),
      ],
    });
    using first = createStore(large(50));
    await insertOrders(first, 3);
    using second = createStore(large(150));
    await second.restore(await readSnapshot(await first.snapshot().toBytes()));
    expect([await scrubbed(second), warnings]).toMatchObject([
      [{ state: 'verified', offset: 4 }],
      ['ProjectionRepaired'],
    ]);
    expect(second.now().large.size).toBe(0);
  });
});

it('does not run in a fork, or in a read-only store that shows the recorded rows', async () => {
  await fill(3, 1);
  const reader = await open(revenue(gross), { readOnly: true, projectionPast: 'recorded' });
  expect([reader.stats().scrub, warnings]).toEqual([undefined, []]);
  using fork = await (await open()).fork();
  expect(fork.stats().scrub).toBeUndefined();
});

it('scrubs a tenant when it opens, and once in a process', async () => {
  const logs = fileLogs({ dir: testFolder(), fsync: 'never' });
  const first = await openStores({ ...releaseOf(), logs });
  for (const [name, tax] of Object.entries({ a: 1, b: 2 }))
    await first.use(
      name,
      async (store) => {
        for (let id = 0; id < 10; id++) await store.transact((tx) => tx.orders.insert({ id, net: 1, tax }));
      },
      { create: true },
    );
  await first.close();

  const fold = vi.fn<typeof net>(net);
  await using stores = await openStores({ ...releaseOf(revenue(fold)), logs, openMax: 2 });
  for (const name of ['a', 'b']) expect(await stores.use(name, stateOf)).toBe('verified');
  expect(fold.mock.calls.map(([{ tax }]) => tax).join('')).toBe('1'.repeat(10) + '2'.repeat(10));

  // A third store evicts the first.
  await stores.use('c', stateOf, { create: true });
  await expect.poll(() => stores.stats().open).toBe(2);
  await expect.poll(() => metrics({ stores }).text()).toMatch(/^memoir_scrub_projections.*"verified"\} 3$/m);
  expect(await stores.use('a', (store) => store.stats().scrub)).toMatchObject([{ state: 'verified', offset: 10 }]);
  expect(fold).toHaveBeenCalledTimes(20);
});

it('repairs a tenant again that another process has rebuilt while it was closed', async () => {
  const dir = testFolder();
  const openWith = (one: ReturnType<typeof revenue>) =>
    openStores({ ...releaseOf(one), logs: fileLogs({ dir, fsync: 'never' }), openMax: 1 });
  const first = await openWith(revenue(net));
  await first.use('a', (store) => insertOrders(store, 3), { create: true });
  await first.close();

  await using stores = await openWith(revenue(gross));
  const total = () => stores.use('a', (store) => store.read(revenue().read));
  expect(await total()).toBe(360);
  // A second store evicts the first.
  await stores.use('b', stateOf, { create: true });
  await expect.poll(() => stores.stats().open).toBe(1);

  const other = await open(revenue(net), { log: fileLog({ dir: `${dir}/stores/a` }), waitForLock: 10_000 });
  expect(other.read(revenue().read)).toBe(300);
  await other.close();
  expect(await total()).toBe(360);
});
