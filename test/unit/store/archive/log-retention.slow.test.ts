import { describe, expect, it } from 'vitest';

import { createStore } from '../../../../src/entries/index.js';
import { idle } from '../../../support/async/background-work.js';
import { fill, LedgerFolder, tables } from '../../../support/stores/ledger.js';
import { readNamed } from '../../../support/stores/named-reader.js';

const isMarked = (folder: LedgerFolder, path: string) =>
  new TextDecoder().decode(folder.disk.bytesOf(path)).includes('memoir.keep');

const bytesOf = (folder: LedgerFolder, paths: readonly string[]) =>
  paths.reduce((sum, path) => sum + folder.disk.bytesOf(path).length, 0);

const offsetsOf = (paths: readonly string[]) => paths.map((path) => Number(/\d+/.exec(path)![0]));

describe('a new folder', () => {
  it('retains all batches, and records that policy in every segment', async () => {
    const folder = await new LedgerFolder().write(400, { keep: { batches: 10 }, retain: 'all' });
    const store = await folder.open();
    expect([store.retainedFrom, (await store.batch(1)).offset]).toEqual([1, 1]);
    expect(folder.files('log').length).toBeGreaterThan(5);
    expect(folder.files('log').filter((path) => !isMarked(folder, path))).toEqual([]);
    expect(store.stats().stored).toEqual({ from: 1, bytes: bytesOf(folder, folder.files('log')) });
  });

  it('loads only the batches after the newest snapshot', async () => {
    const folder = await new LedgerFolder().write(400);
    const store = await folder.open();
    expect(store.stats().log.batches).toBe(0);
    expect(store.lastBatch()?.offset).toBe(400);
    const id = (await store.batch(7)).id!;
    expect((await store.batchOf(id))?.offset).toBe(7);
    expect(await store.transact(() => {}, { id })).toMatchObject({ offset: 7, repeated: true });
  });

  it.each([{ batches: 200 }, { ageMs: 199_000 }, { bytes: 40_000 }])('is limited by retain: %j', async (retain) => {
    let time = 0;
    const folder = new LedgerFolder();
    const store = await folder.open({ keep: { batches: 10 }, retain, clock: () => time }, { segmentBytes: 6000 });
    for (let head = 1; head <= 600; head++) {
      time += 1000;
      await fill(store, head);
    }
    await store.saveSnapshot();
    // Whole files are deleted, and what is left can be read.
    const { retainedFrom: floor } = store;
    expect(floor).toBeGreaterThan(330);
    // The batch that crosses a limit of bytes may go, too.
    if ('bytes' in retain)
      expect(store.stats().stored!.bytes! / retain.bytes).toSatisfy((share: number) => share > 0.99 && share < 1.2);
    else expect(floor).toBeLessThanOrEqual(401);
    expect((await store.asOf(floor - 1)).accounts.get((floor - 1) % 10)?.cents).toBe(floor - 1);
    await expect(store.history('accounts', 1, { from: 1 })).rejects.toThrow(expect.objectContaining({ floor }));
    await expect(store.asOf(new Date(1000))).rejects.toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    const stream = store.stream('account-0');
    expect(await stream.floor).toBe(Math.ceil(floor / 10));
    expect(await Array.fromAsync(stream.read({ from: await stream.floor }))).toHaveLength(61 - (await stream.floor));
    await expect(Array.fromAsync(stream.read())).rejects.toThrow(`the oldest readable one is ${await stream.floor}`);
  });

  it('deletes what `compact` has released, but not what a follower holds', async () => {
    const folder = await new LedgerFolder().write(400);
    const store = await folder.open();
    const follower = store.follow({ from: 100, hold: true });
    store.compact(300);
    await store.saveSnapshot();
    expect(store.retainedFrom).toBe(100);
    expect((await follower.next()).value?.offset).toBe(100);
    await follower.return!();
    expect(store.retainedFrom).toBe(300);
    await expect(store.batch(299)).rejects.toThrow('has been removed');
    await store.saveSnapshot();
    expect((await folder.plan().follow()).floor).toBeGreaterThan(100);
    await store.close();
    expect(offsetsOf(folder.files('index')).filter((base) => !offsetsOf(folder.files('log')).includes(base))).toEqual(
      [],
    );
  });

  it('deletes what `compact` has released at the latest when it is closed', async () => {
    const folder = await new LedgerFolder().write(400);
    const store = await folder.open();
    store.compact(300);
    await store.close();
    expect((await folder.open()).retainedFrom).toBeGreaterThan(200);
  });

  it('keeps no batches in memory for a holding follower', async () => {
    const store = await new LedgerFolder().open({
      keep: { batches: 10 },
      retain: 'all',
      pinnedBytesMax: 3000,
      environment: 'test',
    });
    const follower = readNamed(store, { from: 1, name: 'slow' });
    await fill(store, 300);
    expect(store.stats().log.batches).toBe(10);
    expect(store.consumers()).toMatchObject([{ status: 'held' }]);
    expect((await follower.next())?.offset).toBe(1);
  });

  it('refuses an invalid `retain`, which a store in memory does not have', async () => {
    await expect(new LedgerFolder().open({ retain: { days: 3 } })).rejects.toMatchObject({ path: 'retain.days' });
    expect(() => createStore({ tables, retain: 'all' } as never)).toThrow('retain: unknown option');
  });
});

describe('checkpoints', () => {
  it('are older snapshots, which take at most a quarter of the size of the log', async () => {
    const folder = await new LedgerFolder().write(1500);
    const store = await folder.open();
    const kept = (await store.saveSnapshot(), folder.files('snapshot').slice(0, -2));
    expect(kept.length).toBeGreaterThan(5);
    expect(bytesOf(folder, kept)).toBeLessThanOrEqual(bytesOf(folder, folder.files('log')) / 4);
    await idle();
    folder.disk.calls.length = 0;
    expect((await store.asOf(700)).accounts.get(0)?.cents).toBe(700);
    expect(new Set(folder.disk.calls.filter((call) => call.startsWith('read log-'))).size).toBeLessThan(6);
  });

  it('are built in the background where they are missing, and can be recovered from', async () => {
    const folder = await new LedgerFolder().write(1500);
    const newest = folder.files('snapshot').slice(-2);
    for (const path of folder.files('snapshot').slice(0, -2)) folder.disk.blocking.remove(path);
    const store = await folder.open({ stateHash: true });
    await expect.poll(() => folder.files('snapshot').length).toBeGreaterThan(4);
    await idle();
    await store.close();
    for (const path of newest) folder.disk.blocking.remove(path);
    expect((await folder.open({ stateHash: true })).stateHash()).toBe(store.stateHash());
    expect(folder.errors).toEqual([]);
  });

  it('are removed by an erasure that cannot change them, unless recovery needs them', async () => {
    const folder = new LedgerFolder();
    const before = await folder.open();
    await before.transact((tx) => tx.accounts.put({ id: 77, cents: 1 }));
    await before.restore(await before.snapshot().toBytes());
    await before.close();
    const step = (row: { id: number; cents: number }) => (row.id === 77 ? { ...row, id: 78 } : row);
    const store = await folder.open({ migrate: { accounts: { 2: step } } });
    const erase = () => store.erase({ table: 'accounts', key: 78 });
    for (const head of [10, 20]) {
      await expect(erase()).rejects.toThrow('save two snapshots');
      await fill(store, head);
      await store.saveSnapshot();
    }
    await erase();
    expect(offsetsOf(folder.files('snapshot'))).toEqual([10, 20]);
    expect([(await store.asOf(1)).accounts.size, (await store.asOf(5)).accounts.size]).toEqual([0, 4]);
  });

  it('are passed over and reported if they are damaged', async () => {
    const folder = await new LedgerFolder().write(600);
    const [path] = folder.files('snapshot') as [string];
    const [offset] = offsetsOf([path]) as [number];
    folder.flip(path, -40);
    const store = await folder.open();
    expect((await store.asOf(offset)).accounts.get(offset % 10)?.cents).toBe(offset);
    await expect.poll(() => folder.disk.paths).toContain(`${path}.aside`);
    expect(folder.errors).toMatchObject([{ code: 'Damaged', message: expect.stringContaining(path) }]);
  });
});

describe('a disk that fills', () => {
  it('is reported early, and again when its free space has halved', async () => {
    const folder = new LedgerFolder();
    let free = 500e6;
    Object.assign(folder.disk, { space: () => Promise.resolve({ free, total: 1000e6 }) });
    const store = await folder.open({}, { snapshotEvery: { batches: 1000 }, segmentBytes: 1 });
    const writeWith = async (bytes: number) => {
      free = bytes;
      await store.transact((tx) => tx.accounts.put({ id: 1, cents: bytes }), {
        meta: { text: 'x'.repeat(2 ** 20 - 22) },
      });
      await expect.poll(() => store.stats().stored?.disk?.free).toBe(bytes);
    };
    for (const bytes of [200e6, 60e6, 50e6, 20e6]) await writeWith(bytes);
    expect(folder.errors).toMatchObject([60e6, 20e6].map((actual) => ({ code: 'DiskFilling', actual })));
    expect(folder.errors[0]?.message).toContain('60 MB of 1000 MB free');
  });
});
