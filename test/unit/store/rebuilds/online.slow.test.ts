import { cpSync } from 'node:fs';
import { basename } from 'node:path';

import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { groupBy, sum } from '../../../../src/entries/folds.js';
import { createFsm, openNode } from '../../../../src/entries/fsm.js';
import { createStore, openStore, planRelease, readAt, type Projection } from '../../../../src/entries/index.js';
import { metrics } from '../../../../src/entries/metrics.js';
import { fileLogs, openStores } from '../../../../src/entries/stores.js';
import { localCluster } from '../../../../src/entries/testing.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import {
  base,
  broken,
  building,
  built,
  errors,
  filled,
  folder,
  open,
  order,
  shared,
  type Store,
} from '../../../support/stores/building-stores.js';
import { centsIn, holdBuild, orders, spent } from '../../../support/stores/online-rebuilds.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

const STALE = 'ProjectionStale';

afterEach(() => expect(errors.splice(0)).toEqual([]));

describe.each([
  ['a folder', () => folder()],
  ['a shared log with one writer', () => shared('one')],
  ['a shared log with many writers', () => shared('many')],
])('an online rebuild on %s', (_, newLog) => {
  it.each([
    ['changed', [spent(1)]],
    ['new', []],
  ])('accepts writes, and refuses to read a %s projection until the swap', async (__, before) => {
    const { store, release } = await building(await filled(newLog(), before));
    expect(store.read(centsIn)).toBe(STALE);
    expect((await store.transact((tx) => centsIn(tx))).result).toBe(STALE);
    expect((await store.transactAsync((tx) => Promise.resolve(centsIn(tx)))).result).toBe(STALE);
    expect(() => store.read((db): unknown => Reflect.get(db, 'spent'))).toThrow('stats().rebuilds');
    release();
    expect(await built(store)).toBe(202);
    await order(store);
    expect([store.read(centsIn), await readAt(store, 101, centsIn), store.head]).toEqual([204, STALE, 103]);
  });

  it.each([
    ['changed', [spent(1)]],
    ['new', []],
  ])('refuses to read a %s projection at offsets before the swap, even after a restart', async (__, before) => {
    const log = await filled(newLog(), before);
    const { store, release } = await building(log);
    await store.saveSnapshot();
    await order(store);
    release();
    await built(store);
    await order(store, 30);
    await store.saveSnapshot();
    await store.close();
    const next = await open(log, [spent(2)], { keep: { batches: 2 } });
    await next.waitForRebuilds();
    for (const [offset, cents] of [
      [102, STALE],
      [101, STALE],
      [103, 204],
    ] as const)
      expect(await readAt(next, offset, centsIn)).toBe(cents);
  });

  it.each([
    ['changes rows', 1],
    ['changes no row', 0],
  ])('reruns a live query that has caught the error, only after a swap that %s', async (__, cents) => {
    const log = newLog();
    const first = await open(log, [spent(1)]);
    for (let id = 0; id < 100; id++) await first.transact((tx) => tx.orders.insert({ id, buyer: 'ada', cents }));
    await first.close();
    const { onFold, reached, release } = holdBuild();
    const store = await open(log, [spent(2, { onFold })]);
    await reached;
    const runs: unknown[] = [];
    store.live((db) => runs.push(centsIn(db))).subscribe();
    await store.transact((tx) => tx.orders.delete(1));
    release();
    await built(store);
    await store.transact((tx) => tx.orders.delete(2));
    expect(runs).toEqual([STALE, 200 * cents]);
  });

  it('keeps dependent projections stale until the swap', async () => {
    const of = { spent: spent(1).tables['spent']! };
    const reader = groupBy({ name: 'reader', of, by: 'buyer', measures: { cents: sum('cents') } });
    const { store, release } = await building(await filled(newLog(), [spent(1), reader]), {}, [reader]);
    expect(store.read((db) => centsIn(db, 'reader'))).toBe(STALE);
    expect(store.stats().rebuilds?.map(({ projection }) => projection)).toEqual(['spent', 'reader']);
    release();
    expect(await built(store, 'reader')).toBe(202);
  });

  it('refuses stale reads of a projection whose callback changed without a new version', async () => {
    const options = { name: 'spent', of: { orders }, by: 'buyer', measures: { cents: sum('cents') } } as const;
    const log = await filled(newLog(), [groupBy({ ...options, where: ({ id }) => id > 0 })]);
    const store = await open(log, [groupBy({ ...options, where: ({ id }) => id > 50 })]);
    expect(store.read(centsIn)).toBe(STALE);
    await order(store);
    expect([await built(store), await readAt(store, 90, centsIn)]).toEqual([51, STALE]);
  });

  it.each([
    ['begins again', 2],
    ['can be rolled back', 1],
  ])('%s after snapshots and a close, although the log retains little', async (__, version) => {
    const log = await filled(newLog());
    const options = { retain: { batches: 5 } };
    const { store, release } = await building(log, options);
    const writeAndSave = async (target: Store) => {
      for (let i = 0; i < 3; i++) await order(target).then(() => target.saveSnapshot());
    };
    await writeAndSave(store);
    const waiting = store.waitForRebuilds().catch((error: unknown) => error);
    await store.close();
    release();
    expect(await waiting).toMatchObject({ code: 'StoreClosed' });
    const next = await open(log, [spent(version)], options);
    expect(await built(next)).toBe(104 * version);
    await writeAndSave(next);
    await next.close();
    // Retention has resumed, so the next version is refused before it writes.
    await open(log, [spent(3)], options).then((refused) => refused.close(), base.onError);
    expect(errors.splice(0)[0]).toMatchObject({ code: 'OffsetCompacted', projection: 'spent' });
  });

  it('begins again after an erasure, and brings no erased value back', async () => {
    const { store, release } = await building(await filled(newLog()));
    await store.erase({ table: 'orders', key: 3 });
    expect(store.read(centsIn)).toBe(STALE);
    release();
    expect(await built(store)).toBe(200);
    const batches = await Array.fromAsync({ length: store.head }, (__, i) => store.batch(i + 1));
    expect(JSON.stringify(batches)).not.toContain('buyer-3@');
  });

  it('is ended by a restore, which refuses a snapshot that was taken during the build', async () => {
    const source = await open(newLog(), [spent(2)]);
    await order(source, 3);
    const { store, release } = await building(await filled(newLog()));
    await expect(store.restore(await store.snapshot().toBytes())).rejects.toMatchObject({ code: STALE });
    const waiting = built(store);
    await store.restore(await source.snapshot().toBytes());
    expect(await waiting).toBe(6);
    release();
    await order(store, 5);
    expect([store.read(centsIn), store.head]).toEqual([16, 8]);
  });

  it('is superseded by store.rebuild', async () => {
    const { store, release } = await building(await filled(newLog()));
    const accept = () => {
      release();
      return true;
    };
    await store.rebuild(spent(3), { accept });
    await order(store, 5);
    expect(await built(store)).toBe(318);
  });

  it('reports a failure once, keeps accepting writes, and tries again', async () => {
    let isBroken = true;
    const store = await open(await filled(newLog()), [broken(() => isBroken)]);
    const failure = { code: STALE, reason: 'RebuildFailed', cause: { code: 'ProjectionFailed', offset: 1 } };
    await expect(store.waitForRebuilds()).rejects.toMatchObject(failure);
    expect(store.stats().rebuilds).toMatchObject([{ projection: 'spent', state: 'failed', failures: 1 }]);
    expect(store.stats().rebuilds![0]!.lastError!.message).toContain('no price for buyer-1@');
    expect(metrics(store).text()).toMatch(/^memoir_rebuilds_failing.*projection="spent"\} 1$/m);
    await order(store);
    isBroken = false;
    await expect.poll(() => store.stats().rebuilds, { timeout: 20_000 }).toBeUndefined();
    expect(await built(store)).toBe(202);
    expect(errors.splice(0)).toMatchObject([failure]);
  });
});

describe('an online rebuild', () => {
  it('shows its progress in stats and metrics', async () => {
    const { store, release } = await building(await filled(folder()));
    expect(store.stats().rebuilds).toMatchObject([{ projection: 'spent', state: 'building', failures: 0 }]);
    expect(metrics(store).text()).toMatch(/^memoir_rebuilds_pending.*projection="spent"\} 1$/m);
    expect(metrics(store).text()).toMatch(/^memoir_rebuild_progress_ratio.*projection="spent"\} 0\.[1-9]/m);
    release();
    await built(store);
    expect(store.stats().rebuilds).toBeUndefined();
  });

  it('lets a subscription wait for the swap without a warning', async () => {
    const { store, release } = await building(await filled(folder()), { environment: 'test' });
    const markers: unknown[] = [];
    store.changes({ name: 'copy', initial: true }).subscribe((message) => {
      markers.push(message.marker);
      message.ack();
    });
    await order(store, 3);
    release();
    await expect.poll(() => markers).toContain('loaded');
    expect(errors).toEqual([]);
  });

  it('continues when a signal ends a wait', async () => {
    const { store, release } = await building(await filled(folder()));
    const waiting = store.waitForRebuilds({ signal: AbortSignal.timeout(1) });
    await expect(waiting).rejects.toMatchObject({ code: 'WaitAborted' });
    release();
    expect(await built(store)).toBe(202);
  });

  it('keeps no erased value in its last error', async () => {
    const store = await open(await filled(folder()), [broken()]);
    await expect(store.waitForRebuilds()).rejects.toThrow('buyer-1@');
    await eraseAsAdvised(store, { table: 'orders', key: 1 });
    expect(JSON.stringify(store.stats().rebuilds)).not.toContain('buyer-1@');
    expect(errors.splice(0)).toHaveLength(1);
  });

  it.each([1, 2])('leaves files that version %i opens after a crash', async (version) => {
    const [dir, copy] = [testFolder(), testFolder()];
    await building(await filled(folder(dir)));
    cpSync(dir, copy, { recursive: true, filter: (path) => path === dir || basename(path).endsWith('.avro') });
    expect(await built(await open(folder(copy), [spent(version)], { rebuild: 'blocking' }))).toBe(101 * version);
  });

  it('works with synchronous transactions, a read-only store and a fork', async () => {
    const log = await filled(folder());
    const { store, release } = await building(log, { sync: true });
    await using reader = await openStore({ ...base, log, projections: [spent(2)], readOnly: true });
    using fork = await store.fork();
    expect([reader.read(centsIn), fork.read(centsIn)]).toEqual([STALE, 202]);
    release();
    await built(store);
    await reader.waitFor(store.head);
    expect(reader.read(centsIn)).toBe(202);
  });

  it('is begun by the process that takes over', async () => {
    const log = await filled(shared('one'));
    const { store } = await building(log);
    const next = await open(log, [spent(2)]);
    expect(next.stats().rebuilds).toMatchObject([{ state: 'waiting' }]);
    const waiting = built(next);
    await store.close();
    expect(await waiting).toBe(202);
  });

  it("finishes even if another writer rebuilds the projection's previous version meanwhile", async () => {
    const log = await filled(shared('many'));
    const previous = await open(log, [spent(1)]);
    const { store, release } = await building(log);
    await expect.poll(() => previous.read(centsIn), { timeout: 20_000 }).toBe(101);
    await store.waitFor(previous.head);
    release();
    expect(await built(store)).toBe(202);
  });

  it('keeps a tenant open until it ends', async () => {
    const options = { ...base, logs: fileLogs({ dir: testFolder(), fsync: 'never' }), idleMs: 0 };
    const before = await openStores({ ...options, projections: [spent(1)] as Projection[] as [] });
    await before.use('acme', (store) => order(store, 100), { create: true });
    await before.close();
    const { onFold, reached, release } = holdBuild();
    const projections = [spent(2, { onFold })] as Projection[] as [];
    await using stores = await openStores({ ...options, projections, rebuild: 'online' });
    await stores.use('acme', (store) => order(store));
    await reached;
    expect(metrics(stores).text()).toMatch(/^memoir_rebuilds_pending.* 1$/m);
    release();
    expect(await stores.use('acme', (store) => built(store))).toBe(202);
    expect(stores.stats().opened).toBe(1);
  });

  it('is rehearsed by planRelease', async () => {
    const log = await filled(folder());
    const plan = await planRelease({ ...base, log, projections: [broken()], rebuild: 'online' });
    expect(JSON.stringify(plan)).toContain('no price');
  });

  it('is refused where it cannot work', async () => {
    const options = { ...base, rebuild: 'online' };
    const commands = { run: commandOn({})(t.number, () => undefined) };
    const consensus = localCluster().member('a');
    expect(() => createStore(options)).toThrow('rebuild: unknown option');
    expect(() => createFsm({ ...options, commands })).toThrow('no option rebuild');
    await expect(openNode({ ...options, rebuild: true as never, commands, consensus })).rejects.toThrow(
      "must be 'blocking' or 'online'",
    );
    await expect(open(folder(), [], { readOnly: true })).rejects.toThrow('is not an option of a read-only store');
    await expect(open(folder(), [], { rebuild: true })).rejects.toThrow("must be 'blocking' or 'online'");
  });
});

it.each(['one', 'many'] as const)(
  'a failed blocking build is reported until a retry succeeds, with writers: %s',
  async (writers) => {
    let isBroken = true;
    const store = await open(await filled(shared(writers)), [broken(() => isBroken)], { rebuild: 'blocking' });
    await expect(store.waitForRebuilds()).rejects.toMatchObject({ reason: 'RebuildFailed', cause: errors.pop() });
    expect(store.stats().rebuilds).toMatchObject([{ projection: 'spent', state: 'failed', failures: 1 }]);
    expect(metrics(store).text()).toMatch(/^memoir_rebuilds_failing.* 1$/m);
    isBroken = false;
    await expect.poll(() => store.stats().rebuilds, { timeout: 5000 }).toBeUndefined();
    expect(await built(store)).toBe(200);
  },
);
