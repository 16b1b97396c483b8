import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  openStore,
  table,
  type AsyncTransactOptions,
  type StoreOptions,
} from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { concurrently } from '../../../support/async/concurrently.js';
import { errors } from '../../../support/stores/durable-items.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

// Bodies use the store on purpose, in place of a concurrent caller.
const items = table(t.strict({ id: t.string, n: t.Int }), { primaryKey: 'id' });
const tables = { items };
const open = (options: Partial<StoreOptions<typeof tables>> = {}) =>
  createStore({ tables, lineage: 'here', ...options });
type Store = ReturnType<typeof open>;
const put = (store: Store, id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n }));
const turn = () => new Promise((resolve) => setTimeout(resolve, 1));
/** A body that never ends. */
const forever = () => new Promise<never>(() => {});

describe('the options of transactAsync', () => {
  it.each([
    [{ retries: 3 }, 'transactAsync has no option "retries"'],
    [null, 'the options of transactAsync must be an object, got null'],
    [{ retry: 3 }, 'retry must be { times, firstMs }, got 3'],
    [{ retry: { tries: 3 } }, 'retry has no option "tries"'],
    [{ retry: { times: -1 } }, 'retry.times must be a number from 0, got -1'],
    [{ retry: { firstMs: Infinity } }, 'retry.firstMs must be finite, got Infinity'],
    [{ signal: true }, 'signal must be an AbortSignal, got true'],
    [{ pinnedBytesMax: '1' }, 'pinnedBytesMax must be a number from 0, got "1"'],
    [{ label: 5 }, 'label must be a string, got 5'],
    [{ id: '' }, 'id must be a non-empty'],
    [{ evenEmpty: 1 }, 'evenEmpty must be true or false, got 1'],
  ])('are checked before the body runs: %j', async (options, message) => {
    const body = (): never => expect.unreachable();
    await expect(open().transactAsync(body, options as never)).rejects.toThrow(message);
  });

  it('need a function as the body', async () => {
    await expect(open().transactAsync(5 as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('give the batch a copy of meta, taken at the call', async () => {
    const meta = { actor: 'ada' };
    const batch = await open().transactAsync(
      (tx) => {
        meta.actor = 'bob';
        tx.items.put({ id: 'a', n: 1 });
      },
      { meta },
    );
    expect(batch).toMatchObject({ meta: { actor: 'ada' } });
  });

  it('append a batch without changes only if evenEmpty says so', async () => {
    const store = open();
    expect(await store.transactAsync(() => 5)).toEqual({
      appended: false,
      offset: 0,
      changes: [],
      events: [],
      result: 5,
    });
    expect(await store.transactAsync(() => 5, { evenEmpty: true })).toMatchObject({ offset: 1, result: 5 });
  });
});

describe('transactAsync with an id', () => {
  it('runs nothing if the id was used', async () => {
    const store = open();
    const add = (n: number) => store.transactAsync((tx) => tx.items.put({ id: 'a', n }).n, { id: 'x' });
    expect(await add(1)).toMatchObject({ offset: 1, result: 1 });
    expect(await add(2)).toMatchObject({ offset: 1, repeated: true });
    expect(store.now().items.get('a')?.n).toBe(1);
  });

  it('commits one of two concurrent transactions with the same id', async () => {
    const store = open();
    const add = (n: number) =>
      store.transactAsync(
        async (tx) => {
          await turn();
          return tx.items.put({ id: 'a', n }).n;
        },
        { id: 'x' },
      );
    const [first, second] = await Promise.all([add(1), add(2)]);
    expect([first.repeated, second.repeated, store.head]).toEqual([undefined, true, 1]);
  });
});

describe('transactAsync with expect', () => {
  const stale = { code: 'Conflict', requested: 0 };

  it('does not run the body if the expectation does not hold', async () => {
    const store = open();
    put(store, 'a');
    await expect(store.transactAsync((): never => expect.unreachable(), { expect: 0 })).rejects.toMatchObject(stale);
  });

  it('does not commit, nor run again, if it no longer holds', async () => {
    const store = open();
    let runs = 0;
    const done = store.transactAsync(
      async (tx) => {
        runs++;
        await turn();
        tx.items.put({ id: 'x', n: 1 });
      },
      { expect: { lineage: 'here', offset: 0 } },
    );
    put(store, 'a');
    await expect(done).rejects.toMatchObject(stale);
    expect([runs, store.head]).toEqual([1, 1]);
  });

  it('does not conflict with the batches that its own nextId appends, but does with any other', async () => {
    const store = open();
    const number = (expected: AsyncTransactOptions['expect'], disturb: boolean) =>
      store.transactAsync(
        (tx) => {
          const n = tx.nextId('n');
          if (disturb) concurrently(() => put(store, 'other'));
          return tx.items.put({ id: 'a', n }).n;
        },
        { expect: expected! },
      );
    expect((await number([0, { lineage: 'here', offset: 0 }], false)).result).toBe(1);
    await expect(number(2, true)).rejects.toMatchObject({ code: 'Conflict' });
  });
});

describe('tx.nextId in transactAsync', () => {
  it('reserves each number immediately, and never reuses it, even if the transaction fails', async () => {
    const store = open();
    const taken: number[] = [];
    const take = async (tx: { nextId(name: string): number }) => {
      taken.push(tx.nextId('n'));
      await turn();
      taken.push(tx.nextId('n'));
    };
    await Promise.all([store.transactAsync(take), store.transactAsync(take)]);
    taken.push(store.transact((tx) => tx.nextId('n')).result);
    await expect(
      store.transactAsync(async (tx) => {
        await take(tx);
        throw new Error('no');
      }),
    ).rejects.toThrow('no');
    taken.push(store.transact((tx) => tx.nextId('n')).result);
    expect(taken.toSorted((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    await expect(store.transactAsync((tx) => tx.nextId(''))).rejects.toMatchObject({ code: 'OptionInvalid' });
  });

  it('takes numbers from `atLeast` on', async () => {
    const store = open();
    const { result } = await store.transactAsync((tx) => [tx.nextId('n', { atLeast: 17 }), tx.nextId('n')]);
    expect(result).toEqual([17, 18]);
    const refused = store.transactAsync((tx) => tx.nextId('n', { atLeast: 0.5 }));
    await expect(refused).rejects.toMatchObject({ code: 'OptionInvalid', path: 'atLeast' });
  });
});

describe('a running asynchronous transaction', () => {
  it('rejects with what its body throws, and writes nothing', async () => {
    const store = open();
    const fail = async (tx: { items: { put(row: unknown): unknown } }) => {
      tx.items.put({ id: 'a', n: 1 });
      await turn();
      throw new RangeError('no');
    };
    await expect(store.transactAsync(fail as never)).rejects.toThrow(RangeError);
    expect([store.head, store.holders()]).toEqual([0, []]);
  });

  it('can be aborted, even if its body never ends', async () => {
    const store = open();
    const stop = new AbortController();
    const done = store.transactAsync(forever, { signal: stop.signal });
    stop.abort(new Error('too late'));
    await expect(done).rejects.toMatchObject({ code: 'WaitAborted', cause: new Error('too late') });
    await expect(store.transactAsync(forever, { signal: stop.signal })).rejects.toMatchObject({ code: 'WaitAborted' });
    expect(store.holders()).toEqual([]);
  });

  it('ends when the store closes', async () => {
    const store = open();
    const done = store.transactAsync(forever);
    store.close();
    await expect(done).rejects.toMatchObject({ code: 'StoreClosed' });
    await expect(store.transactAsync(forever)).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('runs again when the store is restored', async () => {
    const store = open();
    put(store, 'a', 1);
    const bytes = await store.snapshot().toBytes();
    put(store, 'a', 2);
    const seen: (number | undefined)[] = [];
    const done = store.transactAsync(async (tx) => {
      seen.push(tx.items.get('a')?.n);
      if (seen.length === 1) await forever();
      tx.items.put({ id: 'b', n: 1 });
    });
    await store.restore(bytes);
    await done;
    expect([seen, store.now().items.size]).toEqual([[2, 1], 2]);
  });

  it('cannot begin inside a synchronous one', async () => {
    const store = open();
    let inner: Promise<unknown> | undefined;
    store.transact(() => {
      inner = store.transactAsync(() => 1);
    });
    await expect(inner).rejects.toMatchObject({ code: 'NestedTransaction' });
  });

  it('is not available in a state machine, whose commands must be deterministic', () => {
    const put1 = commandOn(tables)(t.strict({ id: t.string }), (tx, { id }) => void tx.items.put({ id, n: 1 }));
    expect('transactAsync' in createFsm({ tables, commands: { put1 } }).store).toBe(false);
  });
});

describe('the history that a transaction keeps', () => {
  const fill = (store: Store, batches: number) => {
    for (let n = 0; n < batches; n++) put(store, 'a', n);
  };

  it('fails that transaction when it exceeds pinnedBytesMax, and does not fail other writes', async () => {
    const store = open({ keep: { batches: 2 }, pinnedBytesMax: 1000 });
    put(store, 'a');
    const done = store.transactAsync(forever, { label: 'slow' });
    expect(store.holders()).toMatchObject([{ kind: 'view', label: 'slow', offset: 1 }]);
    fill(store, 200);
    await expect(done).rejects.toMatchObject({ code: 'HistoryFull', holder: 'slow', offset: 1, limit: 1000 });
    expect(store.holders()).toEqual([]);
    put(store, 'a');
    expect(store.retainedFrom).toBe(store.head - 1);
  });

  it('stays available for the body and the conflict check, although the store keeps less', async () => {
    const store = open({ keep: { batches: 0 } });
    put(store, 'a', 5);
    let runs = 0;
    const { result } = await store.transactAsync(async (tx) => {
      if (++runs === 1) concurrently(() => fill(store, 3000));
      await turn();
      tx.items.put({ id: 'b', n: 1 });
      return tx.items.get('a')?.n;
    });
    expect([runs, result]).toEqual([2, 2999]);
    expect(store.retainedFrom).toBeGreaterThan(store.head - 10);
  });
});

describe('transactAsync on a durable store', () => {
  const openDurable = (medium: MemoryMedium) =>
    openStore({ tables, log: medium.plan(), onError: (error) => errors.push(error) });

  it('resolves when the batch is in the log, and reads batches that are not yet', async () => {
    const medium = new MemoryMedium();
    const store = await openDurable(medium);
    const unblock = medium.blockWrites();
    const first = store.transact((tx) => tx.items.put({ id: 'a', n: 1 }));
    let isDone = false;
    const second = store.transactAsync(async (tx) => {
      const { n } = tx.items.getOrThrow('a');
      await turn();
      return tx.items.put({ id: 'a', n: n + 1 }).n;
    });
    void second.then(() => (isDone = true));
    await turn();
    await turn();
    expect([isDone, store.now().items.size]).toEqual([false, 0]);
    unblock();
    expect([(await first).offset, (await second).offset, (await second).result]).toEqual([1, 2, 2]);
    await store.close();
    expect(medium.entries).toHaveLength(2);
  });

  it('notices conflicts with batches that are not in the log yet', async () => {
    const medium = new MemoryMedium();
    const store = await openDurable(medium);
    const unblock = medium.blockWrites();
    let runs = 0;
    const done = store.transactAsync(async (tx) => {
      runs++;
      const n = tx.items.get('a')?.n ?? 0;
      await turn();
      if (runs === 2) unblock();
      return tx.items.put({ id: 'a', n: n + 1 }).n;
    });
    const other = store.transact((tx) => tx.items.put({ id: 'a', n: 10 }));
    expect((await done).result).toBe(11);
    await other;
    await store.close();
  });

  it('rejects when the log fails, or the store closes', async () => {
    const medium = new MemoryMedium();
    const store = await openDurable(medium);
    medium.fault = 'refused';
    await expect(store.transactAsync((tx) => tx.items.put({ id: 'a', n: 1 }))).rejects.toMatchObject({
      code: 'LogRefused',
    });
    await expect(store.transactAsync(forever)).rejects.toMatchObject({ code: 'LogRefused' });
    await store.close();
    const next = await openDurable(medium);
    const done = next.transactAsync(forever);
    await Promise.all([expect(done).rejects.toMatchObject({ code: 'StoreClosed' }), next.close()]);
  });

  it('does not reuse a number from nextId after the store is reopened', async () => {
    const medium = new MemoryMedium();
    const store = await openDurable(medium);
    const fail = store.transactAsync((tx) => {
      throw new Error(`took ${tx.nextId('n')}`);
    });
    await expect(fail).rejects.toThrow('took 1');
    await store.close();
    const next = await openDurable(medium);
    expect((await next.transact((tx) => tx.nextId('n'))).result).toBe(2);
    await next.close();
  });
});
