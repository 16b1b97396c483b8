/** Upgrades, restores and snapshots with several processes, and a database at its limits. */
import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, MemoirError, openStore, projection, readSnapshot, table } from '../../../src/entries/index.js';
import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { BatchEncoder } from '../../../src/log/format/batch-coder.js';
import { sharedLog, type SharedLogOptions } from '../../../src/storage/blocks/shared-log.js';
import { idle } from '../../support/async/background-work.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const accounts = table(t.strict({ id: t.string, balance: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ no: t.number, text: t.string }), { primaryKey: 'no' });

const logIn = (medium: BlockMedium, options: Partial<SharedLogOptions> = {}, bytesMax?: number) =>
  sharedLog(() => Promise.resolve(medium.open(undefined, bytesMax)), { name: 'test', ...options });

const closing = <S extends { close(): Promise<void> }>(store: S) => {
  onTestFinished(() => store.close());
  return store;
};

describe('processes with different versions of a program', () => {
  it('keep the tables of each other, also in snapshots', async () => {
    const medium = new BlockMedium();
    const log = logIn(medium, { takeoverMs: 300 });
    const open = async () => closing(await openStore({ tables: { accounts, notes }, retain: 'all', log }));
    const older = closing(await openStore({ tables: { accounts }, retain: 'all', log }));
    await older.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    const newer = await open();
    await older.close();
    await expect.poll(() => newer.role).toBe('writer');
    await newer.transact((tx) => tx.notes.insert({ no: 1, text: 'of the newer version' }));

    const again = closing(await openStore({ tables: { accounts }, retain: 'all', log }));
    await newer.close();
    await expect.poll(() => again.role).toBe('writer');
    await again.transact((tx) => tx.accounts.update('a', { balance: 2 }));
    await again.saveSnapshot();
    await again.close();

    const last = await open();
    expect(last.now().notes.get(1)?.text).toBe('of the newer version');
    expect(last.now().accounts.get('a')?.balance).toBe(2);
    last.check();
  });

  it('keep a projection up to date that only one of them has', async () => {
    const medium = new BlockMedium();
    const total = projection({
      name: 'total',
      version: 1,
      sources: { accounts },
      tables: { totals: table(t.strict({ id: t.string, sum: t.number }), { primaryKey: 'id' }) },
      on: {
        changes: {
          accounts(tx, { before, after }) {
            const sum = (tx.totals.get('all')?.sum ?? 0) + (after?.balance ?? 0) - (before?.balance ?? 0);
            tx.totals.put({ id: 'all', sum });
          },
        },
      },
    });
    const many = { writers: 'many' } as const;
    const plain = closing(await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium, many) }));
    await plain.transact((tx) => tx.accounts.insert({ id: 'a', balance: 5 }));
    await plain.close();
    const summing = await openStore({
      tables: { accounts },
      retain: 'all',
      projections: [total],
      log: logIn(medium, many),
    });
    closing(summing);
    await summing.transact((tx) => tx.accounts.insert({ id: 'b', balance: 7 }));
    expect(summing.now().totals.get('all')?.sum).toBe(12);
    summing.check();
  });
});

describe('a store on a shared log', () => {
  it('has the old batches of other processes, and encodes none of them again', async () => {
    const medium = new BlockMedium();
    const open = async () =>
      closing(await openStore({ tables: { notes }, retain: 'all', log: logIn(medium, { writers: 'many' }) }));
    const [writing, following] = [await open(), await open()];
    const encode = vi.spyOn(BatchEncoder.prototype, 'write');
    onTestFinished(() => encode.mockRestore());
    const notesOf = (batch: number) => Array.from({ length: 1000 }, (_, i) => ({ no: i, text: `${batch}` }));
    for (let i = 0; i < 6; i++)
      await Promise.all(notesOf(i).map((note) => writing.transact((tx) => tx.notes.put(note), { meta: { i } })));
    await following.waitFor(writing.head);
    await idle(); // older batches are encoded in idle time
    expect(encode).toHaveBeenCalledTimes(6000);
    for (const offset of [1, 1500, 6000])
      expect(await following.batch(offset)).toStrictEqual(await writing.batch(offset));
  });

  it('can be initialized from the snapshot of another store', async () => {
    const medium = new BlockMedium();
    const before = createStore({ tables: { accounts } });
    before.transact((tx) => tx.accounts.insert({ id: 'a', balance: 3 }));
    const snapshot = await readSnapshot(await before.snapshot().toBytes());
    const store = closing(await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium), snapshot }));
    await store.transact((tx) => tx.accounts.insert({ id: 'b', balance: 4 }));
    const other = closing(await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium) }));
    expect([...other.now().accounts.scan()].map(({ balance }) => balance)).toEqual([3, 4]);
    expect(other.lineage).toBe(store.lineage);
  });

  it('has the restored state in every process', async () => {
    const medium = new BlockMedium();
    const open = async () =>
      closing(
        await openStore({
          tables: { accounts },
          retain: 'all',
          log: logIn(medium, { writers: 'many' }),
          stateHash: true,
        }),
      );
    const [one, two] = [await open(), await open()];
    await one.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    const snapshot = await one.snapshot().toBytes();
    await two.sync();
    await two.transact((tx) => tx.accounts.update('a', { balance: 2 }));
    await one.sync();
    await one.restore(snapshot);
    await expect.poll(() => two.now().accounts.get('a')?.balance).toBe(1);
    await two.transact((tx) => tx.accounts.update('a', { balance: 10 }));
    await one.sync();
    expect(one.now().accounts.get('a')?.balance).toBe(10);
    expect([two.stateHash(), two.lineage]).toEqual([one.stateHash(), one.lineage]);
  });

  it('refuses a batch that does not fit into a block, and continues', async () => {
    const medium = new BlockMedium();
    const store = closing(await openStore({ tables: { notes }, retain: 'all', log: logIn(medium, {}, 10_000) }));
    const write = (no: number, length: number) =>
      store.transact((tx) => tx.notes.insert({ no, text: 'x'.repeat(length) }));
    await expect(write(1, 20_000)).rejects.toMatchObject({ code: 'BatchTooLarge' });
    await write(2, 100);
    expect(store.now().notes.size).toBe(1);
  });

  it('rejects transactions while the database is full, and continues when it has space', async () => {
    const medium = new BlockMedium();
    const store = closing(
      await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium), onError: () => undefined }),
    );
    await store.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    medium.isFull = true;
    const refused = store.transact((tx) => tx.accounts.update('a', { balance: 2 }));
    await expect(refused).rejects.toMatchObject({ code: 'LogRefused' });
    expect(store.now().accounts.get('a')?.balance).toBe(1);
    medium.isFull = false;
    await store.transact((tx) => tx.accounts.update('a', { balance: 3 }));
    expect(store.now().accounts.get('a')?.balance).toBe(3);
    store.check();
  });

  it('reads a restored log again until it succeeds, and commits nothing before', async () => {
    const medium = new BlockMedium();
    const many = { name: 'test', writers: 'many' } as const;
    const one = closing(await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium, many) }));
    const blocks = medium.open();
    let failures = 0;
    const unreliable = new Proxy(blocks, {
      get: (_, name: keyof BlockStore) => {
        const value = blocks[name];
        if (typeof value !== 'function') return value;
        return (...args: never[]) => {
          if (name === 'list' && failures-- > 0) return Promise.reject(new MemoirError('LogRefused', 'no answer'));
          return (value as (...given: never[]) => unknown).apply(blocks, args);
        };
      },
    });
    const log = sharedLog(() => Promise.resolve(unreliable), many);
    const onError = vi.fn();
    const two = closing(await openStore({ tables: { accounts }, retain: 'all', log, stateHash: true, onError }));
    await one.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    const snapshot = await one.snapshot().toBytes();
    await one.transact((tx) => tx.accounts.insert({ id: 'b', balance: 2 }));
    await two.sync();
    failures = 2;
    await one.restore(snapshot);
    await two.transact((tx) => tx.accounts.put({ id: 'c', balance: tx.accounts.size }));
    await one.sync();
    expect([...one.now().accounts.scan()].map(({ id, balance }) => [id, balance])).toEqual([
      ['a', 1],
      ['c', 1],
    ]);
    expect([...two.now().accounts.scan()]).toEqual([...one.now().accounts.scan()]);
    expect(onError.mock.calls).toEqual([[expect.objectContaining({ code: 'LogRefused', message: 'no answer' })]]);
    two.check();
  });

  it('shares appends between concurrent sync() calls if the database may report a stale last block', async () => {
    const medium = new BlockMedium();
    const faults = { random: () => 1, staleRanges: 0.5 };
    const log = sharedLog(() => Promise.resolve(medium.open(faults)), { name: 'test', writers: 'many' });
    const open = async () => closing(await openStore({ tables: { accounts }, retain: 'all', log }));
    const [store, other] = [await open(), await open()];
    const before = medium.last;
    const first = Array.from({ length: 20 }, () => store.sync());
    await other.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    const second = Array.from({ length: 20 }, () => store.sync());
    await Promise.all(second);
    expect(store.now().accounts.get('a')?.balance).toBe(1);
    await Promise.all(first);
    expect(medium.last - before).toBeLessThanOrEqual(3);
  });

  it('rejects sync with StoreClosed if it closes before the database has answered', async () => {
    const blocks = new BlockMedium().open({ random: () => 1, staleRanges: 0.5 });
    const log = sharedLog(() => Promise.resolve(blocks), { name: 'test' });
    const store = await openStore({ tables: { accounts }, retain: 'all', log });
    blocks.append = () => Promise.reject(new MemoirError('OutcomeUnknown', 'no answer'));
    const syncing = expect(store.sync()).rejects.toMatchObject({ code: 'StoreClosed' });
    await idle();
    await store.close();
    await syncing;
  });

  it('ends calls that wait for other processes when it closes', async () => {
    const medium = new BlockMedium();
    const blocks = medium.open();
    // The store never receives a block of another process.
    blocks.follow = async function* (_, signal) {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      yield* [];
    };
    const many = { name: 'test', writers: 'many' } as const;
    const store = await openStore({
      tables: { accounts },
      retain: 'all',
      log: sharedLog(() => Promise.resolve(blocks), many),
    });
    const other = closing(await openStore({ tables: { accounts }, retain: 'all', log: logIn(medium, many) }));
    await other.transact((tx) => tx.accounts.insert({ id: 'a', balance: 1 }));
    const syncing = expect(store.sync()).rejects.toMatchObject({ code: 'StoreClosed' });
    await idle();
    await store.close();
    await syncing;
  });
});
