import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, projection, type Projection } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import type { LogPlan } from '../../../../src/log/byte-log.js';
import { platform } from '../../../../src/platform/platform.js';
import type { Store } from '../../../random/model/harness/store-types.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { amounts, audit, bids, events, prices, sums, tables, wealth } from '../../../support/projections/auctions.js';
import { holdBuild } from '../../../support/stores/online-rebuilds.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const BOB = { table: 'people', key: 'bob' } as const;

const folder = (): LogPlan =>
  fileLog({ dir: testFolder(), fsync: 'never', segmentBytes: 1000, host: { disk: fastDisk } });

function shared(writers: 'one' | 'many'): LogPlan {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers });
}

async function open(log: LogPlan, projections: readonly Projection[], options = {}) {
  const own = { log, projections: projections as [], retain: 'all', rebuild: 'online', ...options } as const;
  const store = await openStore({ tables, events, onError() {}, ...own });
  onTestFinished(() => store.close());
  return store;
}

type OpenStore = Awaited<ReturnType<typeof open>>;

const emit = (store: OpenStore, type: 'Listed' | 'Bid', item: string, person: string, n: number) =>
  store.transact((tx) => void tx.emit(type, { item, person, n }));

const rowsOf = (store: object, name: string): unknown => (store as Store).read((db) => [...db[name]!.scan()]);

/** Writes 30 people and a lamp that costs 5, with the previous release. */
async function filled(log: LogPlan, projections: readonly Projection[]): Promise<LogPlan> {
  const store = await open(log, projections);
  await store.transact((tx) => tx.people.insert({ id: 'bob', n: 1 }));
  for (let i = 0; i < 30; i++) {
    await store.transact((tx) => {
      tx.people.insert({ id: `person${i}`, n: 1 });
      tx.emit('Listed', { item: 'lamp', person: 'ada', n: 5 });
    });
  }
  await store.close();
  return log;
}

describe.each([
  ['a folder', folder],
  ['a shared log with one writer', () => shared('one')],
  ['a shared log with many writers', () => shared('many')],
])('an erasure on %s', (_, newLog) => {
  it('keeps the totals of others if an online build ends while it is prepared', async () => {
    const log = await filled(newLog(), [prices(1), sums()]);
    const build = holdBuild();
    const store = await open(log, [prices(2, { onFold: build.onFold }), sums({ onFold: () => erasure.onFold() })]);
    await build.reached;
    // Stop the erasure too, while it folds `sums` again.
    vi.restoreAllMocks();
    const erasure = holdBuild();
    const erasing = eraseAsAdvised(store, BOB);
    await erasure.reached;
    build.release();
    await store.waitForRebuilds();
    erasure.release();
    expect(await erasing).toMatchObject({ refolded: ['sums'], searched: [] });
    expect(rowsOf(store, 'sums')).toEqual([{ id: 'lamp', n: 10 }]);
  });
});

it('erases although the rows of a failed build exceed a batch, and still refolds other projections', async () => {
  const padded = (version: number, length: number) =>
    projection({
      name: 'padded',
      version,
      from: 'rows',
      sources: tables,
      tables: { padded: amounts },
      on: { changes: { people: (tx, { key }) => void tx.padded.put({ id: key.padEnd(length), n: 0 }) } },
    });
  const medium = new BlockMedium();
  const connect = () => Promise.resolve(Object.assign(medium.openErasable(), { bytesMax: 100_000 }));
  const log = await filled(sharedLog(connect, { name: 'test' }), [prices(1), sums(), padded(1, 0)]);
  const store = await open(log, [prices(1), sums(), padded(2, 5000)]);
  await expect(store.waitForRebuilds()).rejects.toMatchObject({ cause: { code: 'BatchTooLarge' } });
  expect(await eraseAsAdvised(store, BOB)).toMatchObject({ refolded: ['sums'], searched: ['padded'] });
});

it('erases while a build fails, and the log lacks its first batches', async () => {
  const log = await filled(folder(), [wealth(1)]);
  const before = await open(log, [wealth(1)], { retain: { batches: 1 }, keep: { batches: 1 } });
  for (const item of ['lamp', 'vase']) {
    await emit(before, 'Listed', item, 'ada', 2);
    await before.saveSnapshot();
  }
  await expect.poll(() => before.retainedFrom, { timeout: 20_000 }).toBeGreaterThan(1);
  await before.close();
  const failing = projection({
    name: 'wealth',
    version: 2,
    from: 'rows',
    sources: tables,
    tables: { wealth: amounts },
    on: { changes: { people: () => expect.unreachable() } },
  });
  const store = await open(log, [failing]);
  await expect(store.waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed' });
  const { historyFrom, searched } = await eraseAsAdvised(store, BOB);
  expect([historyFrom > 1, searched, store.now().people.has('bob')]).toEqual([true, ['wealth'], false]);
});

it('leaves a background projection with the rebuilt rows of its source', async () => {
  const log = await filled(folder(), [wealth(), prices(1)]);
  const { onFold, reached, release } = holdBuild();
  const store = await open(log, [wealth(), prices(2, { onFold })]);
  await reached;
  using follower = await store.project(bids());
  await emit(store, 'Listed', 'vase', 'ada', 3);
  await emit(store, 'Bid', 'lamp', 'bob', 7);
  await follower.waitFor((await eraseAsAdvised(store, BOB)).offset);
  // The vase is withdrawn before the swap, which therefore does not mention it.
  await emit(store, 'Listed', 'vase', 'ada', 1);
  release();
  await store.waitForRebuilds();
  await emit(store, 'Bid', 'vase', 'ada', 7);
  await follower.waitFor(store.head);
  expect(rowsOf(follower, 'bids')).toEqual([{ id: 'lamp', n: 10 }]);
});

it('keeps a refolded row of its source in the log of a background projection that lags behind', async () => {
  const store = await open(folder(), [wealth(), prices(), bids()]);
  await store.transact((tx) => tx.people.insert({ id: 'bob', n: 1 }));
  await emit(store, 'Listed', 'lamp', 'ada', 5);
  using follower = await store.project(audit());
  await platform.pause();
  await platform.pause();
  // The projection pauses when the bid wakes it, and goes on after the erasure.
  const erasing = emit(store, 'Bid', 'lamp', 'bob', 7).then(() => eraseAsAdvised(store, BOB));
  const pause = vi.spyOn(platform, 'pause').mockImplementationOnce(async () => void (await erasing));
  onTestFinished(() => pause.mockRestore());
  await erasing;
  expect(follower.lag).toBe(2);
  await follower.waitFor(store.head);
  expect(rowsOf(follower, 'audit')).toEqual([{ id: 'lamp', n: 5 }]);
  expect(() => follower.check({ report: true })).not.toThrow();
});
