import * as t from 'io-ts';
import { afterEach, describe, expect, it } from 'vitest';

import { MemoirError, openStore, table, type DurableStore, type OpenOptions } from '../../../src/entries/index.js';
import { idle } from '../../support/async/background-work.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const Item = t.strict({ id: t.string, n: t.number });
const items = table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Options = Partial<OpenOptions<typeof tables>>;

/** Errors reported to `onError`. A test that expects some removes them; a failed `expect` in a subscriber remains. */
const errors: unknown[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const openOn = (medium: MemoryMedium, options: Options = {}) =>
  openStore({ tables, log: medium.plan(), onError: (error) => errors.push(error), ...options });

async function opened(options: Options = {}) {
  const medium = new MemoryMedium();
  const store = await openOn(medium, options);
  return { medium, store };
}

const put = (store: DurableStore<typeof tables>, id: string, n = 0, name?: string) =>
  store.transact((tx) => tx.items.put({ id, n }), name === undefined ? {} : { id: name });

const code = (error: unknown): unknown => (error instanceof MemoirError ? error.code : error);

/** Records the outcomes of promises in the order in which they settle. */
function recordOutcomes() {
  const settled: unknown[] = [];
  const record = (name: string, made: Promise<unknown>): void => {
    void made.then(
      () => settled.push(name),
      (error: unknown) => settled.push(`${name} ${String(code(error))}`),
    );
  };
  return { settled, record };
}

describe('a transaction', () => {
  it('becomes visible once the log has it', async () => {
    const { medium, store } = await opened();
    const seen: unknown[] = [];
    store.changes().subscribe(({ offset }) => seen.push([offset, store.head, store.now().items.get('a')?.n]));
    store.live((db) => db.items.count()).subscribe((count) => seen.push(count));
    const unblock = medium.blockWrites();
    const made = put(store, 'a', 1);
    expect(store.with((tx) => tx.items.get('a')).result).toEqual({ id: 'a', n: 1 });
    await idle();
    expect([store.head, store.now().items.size, await store.history('items', 'a'), seen]).toEqual([0, 0, [], [0]]);
    await expect(store.batch(1)).rejects.toThrow(expect.objectContaining({ code: 'OffsetInFuture' }) as Error);
    unblock();
    expect(await made).toMatchObject({ offset: 1, result: { id: 'a', n: 1 } });
    expect([store.head, store.now().items.size, seen]).toEqual([1, 1, [0, 1, [1, 1, 1]]]);
    expect(store.now()).toBe(store.now());
    expect(await made).toMatchObject(await store.batch(1));
  });

  it('sees the changes of pending transactions', async () => {
    const { medium, store } = await opened();
    const unblock = medium.blockWrites();
    const made = [
      put(store, 'a', 1),
      store.transact((tx) => tx.items.update('a', { n: 2 }), { expect: 1 }),
      store.transact((tx) => tx.items.get('a')),
      store.transact((tx) => tx.items.delete('a'), { expect: 1 }),
    ];
    unblock();
    expect(await Promise.allSettled(made)).toMatchObject([
      { value: { offset: 1 } },
      { value: { offset: 2, changes: [{ before: { n: 1 }, after: { n: 2 } }] } },
      { value: { appended: false, offset: 2, result: { n: 2 } } },
      { reason: { code: 'Conflict', head: 2, requested: 1 } },
    ]);
  });

  it('is appended in one group with others made in the same tick', async () => {
    const { medium, store } = await opened();
    const made = Array.from({ length: 50 }, (_, i) => put(store, `i${i}`));
    await Promise.all(made);
    expect(medium.groups).toEqual([50]);
    await put(store, 'a');
    expect(medium.groups).toEqual([50, 1]);
  });

  it('always has an id', async () => {
    const { store } = await opened();
    const one = await put(store, 'a');
    const { id } = await store.batch(1);
    expect(id).toMatch(/^[0-9a-f]{32}$/);
    expect(one).toMatchObject({ id });
    expect(await put(store, 'b', 0, 'mine')).toMatchObject({ id: 'mine' });
  });

  it('is recognized by its id while it is pending', async () => {
    const { store } = await opened();
    const [first, again] = await Promise.all([put(store, 'a', 1, 'one'), put(store, 'b', 2, 'one')]);
    expect(again).toMatchObject({ repeated: true, offset: 1, changes: [{ key: 'a' }] });
    expect(again.result).toBeUndefined();
    expect(first.repeated).toBeUndefined();
    expect(store.head).toBe(1);
  });
});

describe('the promises of transactions', () => {
  it('settle in the order of the calls, also for errors, empty transactions and repeated ids', async () => {
    const { medium, store } = await opened();
    const { settled, record } = recordOutcomes();
    const unblock = medium.blockWrites();
    record('one', put(store, 'a', 1, 'one'));
    record(
      'thrown',
      store.transact(() => {
        throw new RangeError('mine');
      }),
    );
    record(
      'empty',
      store.transact(() => 0),
    );
    record('repeated', put(store, 'a', 1, 'one'));
    record(
      'conflict',
      store.transact((tx) => tx.items.delete('a'), { expect: 99 }),
    );
    record('two', put(store, 'b'));
    await idle();
    expect(settled).toEqual([]);
    unblock();
    await idle();
    expect(settled).toEqual(['one', 'thrown RangeError: mine', 'empty', 'repeated', 'conflict Conflict', 'two']);
  });

  it('settle, if a subscriber started them, after the transaction that notified that subscriber', async () => {
    const { store } = await opened();
    const { settled, record } = recordOutcomes();
    const empty = () => store.transact(() => 0);
    store.changes().subscribe(({ offset }) => {
      if (offset > 1) return;
      record('empty', empty());
      record('own', put(store, 'b'));
      void Promise.resolve().then(() => record('soon', empty()));
    });
    record('first', put(store, 'a'));
    await idle();
    expect(settled).toEqual(['first', 'empty', 'own', 'soon']);
    expect(store.head).toBe(2);
  });
});

describe('a failed append', () => {
  it('rejects with LogRefused if the log refused it, and aborts later transactions', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    const unblock = medium.blockWrites();
    const first = put(store, 'b', 2, 'b');
    await idle();
    medium.fault = 'refused';
    const second = put(store, 'c', 3);
    const empty = store.transact(() => 0);
    unblock();
    const [one, two, three] = await Promise.allSettled([first, second, empty]);
    expect(one).toMatchObject({ reason: { code: 'LogRefused', id: 'b', offset: 2 } });
    expect([two, three]).toMatchObject([{ reason: { code: 'Aborted' } }, { reason: { code: 'Aborted' } }]);
    expect([store.head, [...store.now().items.scan()]]).toEqual([1, [{ id: 'a', n: 1 }]]);
    await expect(put(store, 'd')).rejects.toMatchObject({ code: 'LogRefused' });
    await store.close();
    const again = await openOn(medium);
    expect([...again.now().items.scan()]).toEqual([{ id: 'a', n: 1 }]);
    await again.close();
  });

  it.each(['stored', 'lost'] as const)(
    'rejects with OutcomeUnknown if its fate is unknown (%s), and can be repeated with the same id',
    async (fault) => {
      const { medium, store } = await opened();
      medium.fault = fault;
      const [one, empty, two] = await Promise.allSettled([
        put(store, 'a', 1, 'one'),
        store.transact(() => 0),
        put(store, 'b', 2, 'two'),
      ]);
      // Both belong to one append.
      expect(one).toMatchObject({ reason: { code: 'OutcomeUnknown', id: 'one', offset: 1, isRetryable: true } });
      expect(two).toMatchObject({ reason: { code: 'OutcomeUnknown', id: 'two', offset: 2 } });
      expect(empty).toMatchObject({ reason: { code: 'Aborted' } });
      expect(store.head).toBe(0);
      await expect(put(store, 'a', 1, 'one')).rejects.toMatchObject({ code: 'LogRefused' });
      await store.close();
      const again = await openOn(medium);
      expect((await put(again, 'a', 1, 'one')).repeated).toBe(fault === 'stored' ? true : undefined);
      expect((await put(again, 'b', 2, 'two')).repeated).toBe(fault === 'stored' ? true : undefined);
      expect([again.head, again.now().items.size]).toEqual([2, 2]);
      await again.close();
    },
  );

  it('rejects with OutcomeUnknown if the log throws another error', async () => {
    const medium = new MemoryMedium();
    const plan = medium.plan();
    const log = {
      ...plan,
      async open() {
        const bytes = await plan.open();
        bytes.append = () => Promise.reject(new TypeError('unexpected'));
        return bytes;
      },
    };
    const store = await openOn(medium, { log });
    await expect(put(store, 'a', 1, 'x')).rejects.toMatchObject({ code: 'OutcomeUnknown', id: 'x' });
    await store.close();
  });
});

describe('a log that fails outside an append', () => {
  it('is reported, and leaves the store readable, but rejects transactions and close', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    medium.failSync();
    expect(errors.splice(0)).toMatchObject([{ code: 'OutcomeUnknown' }]);
    await expect(put(store, 'b')).rejects.toMatchObject({
      code: 'LogRefused',
      isRetryable: false,
      cause: { code: 'OutcomeUnknown' },
    });
    expect([store.head, store.now().items.size, medium.groups]).toEqual([1, 1, [1]]);
    await expect(store.close()).rejects.toMatchObject({ code: 'LogRefused' });
    expect(medium.isOpen).toBe(false);
    await (await openOn(medium)).close();
  });

  it('rejects the running append with its own outcome, and aborts later transactions', async () => {
    const { medium, store } = await opened();
    const { settled, record } = recordOutcomes();
    const unblock = medium.blockWrites();
    record('a', put(store, 'a', 1));
    await idle();
    record('b', put(store, 'b', 2));
    record(
      'wait',
      store.transact(() => undefined),
    );
    medium.failSync();
    record('c', put(store, 'c', 3));
    await idle();
    expect(settled).toEqual([]);
    unblock();
    await idle();
    expect(settled).toEqual(['a LogRefused', 'b Aborted', 'wait Aborted', 'c Aborted']);
    expect(errors.splice(0)).toHaveLength(1);
    await expect(store.close()).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('aborts a restore that waits for it', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    const bytes = await store.snapshot().toBytes();
    const unblock = medium.blockWrites();
    void put(store, 'b').catch(() => undefined);
    await idle();
    const restored = store.restore(bytes);
    await idle();
    medium.failSync();
    unblock();
    await expect(restored).rejects.toMatchObject({ code: 'Aborted' });
    expect(errors.splice(0)).toHaveLength(1);
    await store.close().catch(() => undefined);
  });
});

describe('pending batches', () => {
  it('have a size limit', async () => {
    const { medium, store } = await opened({ pendingBytesMax: 200 });
    const unblock = medium.blockWrites();
    const made = Array.from({ length: 20 }, (_, i) => put(store, `i${i}`));
    unblock();
    const results = await Promise.allSettled(made);
    const kept = results.filter(({ status }) => status === 'fulfilled').length;
    expect(kept).toBeGreaterThan(1);
    expect(kept).toBe(results.findIndex(({ status }) => status === 'rejected'));
    expect(results.at(-1)).toMatchObject({ reason: { code: 'PendingFull', limit: 200 } });
    expect(store.head).toBe(kept);
    await put(store, 'a');
    expect(store.head).toBe(kept + 1);
  });

  it('are rejected and undone if they exceed the size limit of the log', async () => {
    const { medium, store } = await opened();
    const large = store.transact((tx) => {
      for (let i = 0; i < 30_000; i++) tx.items.put({ id: `${i}${'x'.repeat(50)}`, n: i });
    });
    await expect(large).rejects.toMatchObject({ code: 'BatchTooLarge', limit: 1 << 20 });
    await put(store, 'a');
    expect([store.now().items.size, medium.groups]).toEqual([1, [1]]);
  });

  it('are not visible in counts, stats and snapshots', async () => {
    const { medium, store } = await opened();
    await put(store, 'a', 1);
    const unblock = medium.blockWrites();
    const made = put(store, 'b', 2);
    expect(store.now().items.count('byN', { gte: [0] })).toBe(1);
    expect(store.stats()).toMatchObject({ head: 1, tables: { items: { rows: 1 } } });
    const snapshot = store.snapshot();
    expect(snapshot.offset).toBe(1);
    unblock();
    await made;
    expect((await snapshot.toBytes()).length).toBeGreaterThan(0);
  });
});

describe('closing', () => {
  it('waits for pending batches, delivers them to streams and waiting callers, then ends both', async () => {
    const { medium, store } = await opened();
    const received: unknown[] = [];
    store.changes().subscribe({ next: ({ offset }) => received.push(offset), complete: () => received.push('end') });
    const waits = [store.waitFor(1), store.waitFor(2)];
    const pulled = store.follow().next();
    const made = put(store, 'a');
    const closing = store.close();
    await expect(put(store, 'b')).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(() => store.changes()).toThrow(expect.objectContaining({ code: 'StoreClosed' }) as Error);
    await closing;
    expect(await made).toMatchObject({ offset: 1 });
    expect(received).toEqual([1, 'end']);
    expect((await pulled).value).toMatchObject({ offset: 1 });
    expect(await Promise.allSettled(waits)).toMatchObject([
      { status: 'fulfilled' },
      { reason: { code: 'StoreClosed', offset: 2 } },
    ]);
    expect(medium.isOpen).toBe(false);
    expect(store.now().items.size).toBe(1);
    await store.close();
  });

  it('waits for a running saveSnapshot, and rejects new ones', async () => {
    const { medium, store } = await opened();
    await put(store, 'a');
    const [one, two] = [store.saveSnapshot(), store.saveSnapshot()];
    await store.close();
    expect([...medium.snapshots.keys()]).toEqual([1]);
    expect([await one, await two]).toEqual([1, 1]);
    await expect(store.saveSnapshot()).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('happens at the end of an `await using` scope', async () => {
    const { medium } = await (async () => {
      const made = await opened();
      await using store = made.store;
      void put(store, 'a');
      return made;
    })();
    expect([medium.isOpen, medium.entries.length]).toEqual([false, 1]);
  });
});
