import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { MemoirError, openStore, table } from '../../../src/entries/index.js';
import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { sharedLog, type SharedLogOptions } from '../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const tables = {
  accounts: table(t.strict({ id: t.string, balance: t.number }), {
    primaryKey: 'id',
    indexes: { byBalance: ['balance'] },
  }),
  moves: table(t.strict({ no: t.number, by: t.string }), { primaryKey: 'no' }),
};

const open = async (medium: BlockMedium, options: Partial<SharedLogOptions> = {}, more = {}, delayMs = 0) => {
  const log = sharedLog(() => Promise.resolve(medium.open({ random: () => 1, delayMs })), { name: 'test', ...options });
  const store = await openStore({ tables, log, retain: 'all', stateHash: true, ...more });
  onTestFinished(() => store.close());
  return store;
};

type SharedStore = Awaited<ReturnType<typeof open>>;

const add = (store: SharedStore, by: string) =>
  store.transact((tx) => {
    const balance = (tx.accounts.get('a')?.balance ?? 0) + 1;
    tx.accounts.put({ id: 'a', balance });
    tx.moves.insert({ no: tx.nextId('moves'), by });
    return balance;
  });

describe('a store with one writer', () => {
  it('accepts transactions in the first process, and follows it in the others', async () => {
    const medium = new BlockMedium();
    const first = await open(medium, { address: 'http://first' });
    const second = await open(medium);
    expect([first.role, second.role]).toEqual(['writer', 'reader']);
    const { offset } = await add(first, 'first');
    await second.waitFor(offset);
    expect(second.now().accounts.get('a')).toEqual({ id: 'a', balance: 1 });
    expect(second.stateHash()).toBe(first.stateHash());
    await expect(add(second, 'second')).rejects.toMatchObject({
      code: 'LogRefused',
      message: expect.stringContaining('http://first'),
    });
  });

  it('lets another process take over when the writer closes', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    const second = await open(medium);
    await add(first, 'first');
    await first.close();
    await expect.poll(() => second.role).toBe('writer');
    await add(second, 'second');
    expect(second.now().accounts.get('a')?.balance).toBe(2);
  });

  it('becomes the writer while a transaction is tried again and again', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    const second = await open(medium);
    void first.close();
    const succeeds = () =>
      add(second, 'second').then(
        () => true,
        () => false,
      );
    let attempts = 1;
    while (attempts < 100_000 && !(await succeeds())) attempts++;
    expect(attempts).toBeLessThan(100_000);
  });

  it('has all data when it is opened again', async () => {
    const medium = new BlockMedium();
    const first = await open(medium);
    for (let i = 0; i < 10; i++) await add(first, 'first');
    await first.saveSnapshot();
    await add(first, 'first');
    const hash = first.stateHash();
    await first.close();
    const again = await open(medium);
    expect([again.role, again.head, again.stateHash()]).toEqual(['writer', 11, hash]);
    again.check();
  });
});

describe('a store whose writer fails', () => {
  it('elects another writer, even while the readers keep calling sync', async () => {
    const medium = new BlockMedium();
    // With stale ranges, `sync` appends a block.
    const faults = { random: () => 0.5, staleRanges: 0.1 };
    const blocks = medium.open(faults);
    let isDead = false;
    const mortal = new Proxy(blocks, {
      get: (_, name: keyof BlockStore) => {
        const value = blocks[name];
        if (typeof value !== 'function') return value;
        return (...args: never[]) =>
          isDead ? new Promise(() => undefined) : (value as (...given: never[]) => unknown).apply(blocks, args);
      },
    });
    const options = { name: 'test', takeoverMs: 100 };
    const first = await openStore({ tables, retain: 'all', log: sharedLog(() => Promise.resolve(mortal), options) });
    await first.transact((tx) => tx.accounts.put({ id: 'a', balance: 1 }));
    const others = await Promise.all(
      [1, 2].map(() =>
        openStore({ tables, retain: 'all', log: sharedLog(() => Promise.resolve(medium.open(faults)), options) }),
      ),
    );
    isDead = true;
    const reading = setInterval(() => others.forEach((store) => void store.sync().catch(() => undefined)), 10);
    try {
      await expect
        .poll(() => others.map(({ role }) => role).toSorted(), { timeout: 5000 })
        .toEqual(['reader', 'writer']);
    } finally {
      clearInterval(reading);
    }
    await Promise.all(others.map((store) => store.close()));
  });

  it('elects another writer if the current one cannot read the log any more', async () => {
    const medium = new BlockMedium();
    const blocks = medium.open();
    let isDamaged = false;
    const damaged = new Proxy(blocks, {
      get: (_, name: keyof BlockStore) => {
        const value = blocks[name];
        if (typeof value !== 'function') return value;
        if (name !== 'follow') return value.bind(blocks);
        return async function* follow(...args: Parameters<BlockStore['follow']>) {
          for await (const block of blocks.follow(...args)) {
            if (isDamaged) throw new MemoirError('Damaged', 'block 3 cannot be read');
            yield block;
          }
        };
      },
    });
    const options = { name: 'test', takeoverMs: 100 };
    const errors: unknown[] = [];
    const onError = (error: unknown) => void errors.push(error);
    const first = await openStore({
      tables,
      retain: 'all',
      log: sharedLog(() => Promise.resolve(damaged), options),
      onError,
    });
    const second = await open(medium);
    isDamaged = true;
    await first.transact((tx) => tx.accounts.put({ id: 'a', balance: 1 }));
    await expect.poll(() => errors).toMatchObject([{ code: 'Damaged' }]);
    await expect.poll(() => second.role, { timeout: 5000 }).toBe('writer');
    await first.close();
  });
});

describe('a store with many writers', () => {
  const many = { writers: 'many' } as const;

  it('runs transactions again if another process was first', async () => {
    const medium = new BlockMedium();
    const stores = await Promise.all([open(medium, many), open(medium, many), open(medium, many)]);
    const results = await Promise.all(
      Array.from({ length: 300 }, async (_, i) => {
        await new Promise((resolve) => setTimeout(resolve, (i * 7) % 50));
        return (await add(stores[i % 3]!, `${i % 3}`)).result;
      }),
    );
    expect(new Set(results).size).toBe(300);
    await Promise.all(stores.map((store) => store.sync()));
    for (const store of stores) {
      expect(store.now().accounts.get('a')?.balance).toBe(300);
      expect(store.now().moves.size).toBe(300);
      expect(store.stateHash()).toBe(stores[0].stateHash());
      store.check();
    }
  });

  it('lets a process begin to write whose connection is slower than that of the others', async () => {
    const medium = new BlockMedium();
    const [quick, slow] = await Promise.all([open(medium, many, {}, 2), open(medium, many, {}, 12)]);
    const ending = new AbortController();
    let count = 0;
    const writing = (async () => {
      for (; !ending.signal.aborted; count++)
        await quick.transact((tx) => tx.accounts.put({ id: 'quick', balance: count }));
    })();
    await expect.poll(() => count).toBeGreaterThan(20);
    const before = count;
    await slow.transact((tx) => tx.accounts.put({ id: 'slow', balance: 1 }));
    const meanwhile = count - before;
    ending.abort();
    await writing;
    expect(meanwhile).toBeLessThan(200);
  });

  it('commits an id once', async () => {
    const medium = new BlockMedium();
    const stores = await Promise.all([open(medium, many), open(medium, many)]);
    const pay = (store: SharedStore) =>
      store.transact((tx) => tx.accounts.put({ id: 'p', balance: (tx.accounts.get('p')?.balance ?? 0) + 100 }), {
        id: 'request-7',
      });
    const [one, two] = await Promise.all(stores.map(pay));
    expect(one!.offset).toBe(two!.offset);
    await stores[0].sync();
    expect(stores[0].now().accounts.get('p')?.balance).toBe(100);
  });

  it('runs the body of transactAsync again if another process was first', async () => {
    const medium = new BlockMedium();
    const [one, two] = await Promise.all([open(medium, many), open(medium, many)]);
    const raise = (store: SharedStore) =>
      store.transactAsync(
        async (tx) => {
          const balance = (tx.accounts.get('a')?.balance ?? 0) + 1;
          await new Promise((resolve) => setTimeout(resolve, 2));
          tx.accounts.put({ id: 'a', balance });
        },
        { retry: { times: 100 } },
      );
    await Promise.all([one, two, one, two, one, two].map((store) => raise(store)));
    await one.sync();
    expect(one.now().accounts.get('a')?.balance).toBe(6);
    await expect(one.transactAsync((tx) => tx.nextId('moves'))).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('runs a body of transactAsync that has failed again if another process was first', async () => {
    const medium = new BlockMedium();
    const blocks = medium.open();
    const append = blocks.append.bind(blocks);
    let mayAppend = Promise.resolve();
    blocks.append = async (...block) => {
      await mayAppend;
      return append(...block);
    };
    const log = sharedLog(() => Promise.resolve(blocks), { name: 'test', ...many });
    const one = await openStore({ tables, log, retain: 'all' });
    onTestFinished(() => one.close());
    const two = await open(medium, many);
    let release = () => {};
    mayAppend = new Promise((resolve) => (release = resolve));
    const added = one.transact((tx) => tx.accounts.put({ id: 'a', balance: 1 }));
    const failing = one.transactAsync((tx) => {
      throw new Error(`b has ${tx.accounts.get('b')?.balance}`);
    });
    const failed = expect(failing).rejects.toThrow('b has 2');
    await two.transact((tx) => tx.accounts.put({ id: 'b', balance: 2 }));
    release();
    await Promise.all([added, failed]);
  });
});

it('close waits for transactions that must run again because another process was first', async () => {
  const medium = new BlockMedium();
  const errors: unknown[] = [];
  const join = () =>
    open(medium, { writers: 'many', snapshotEvery: { batches: 1 } }, { onError: errors.push.bind(errors) });
  const [first, second] = [await join(), await join()];
  const balances = Promise.all([add(first, 'first'), add(second, 'second')]);
  const closed = Promise.all([first.close(), second.close()]);
  await expect(add(second, 'late')).rejects.toMatchObject({ code: 'StoreClosed' });
  await closed;
  expect((await balances).map(({ result }) => result).sort((a, b) => a - b)).toEqual([1, 2]);
  expect(errors).toEqual([]);
});
