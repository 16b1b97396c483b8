import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, openStore, table } from '../../../src/entries/index.js';
import { Consumers } from '../../../src/changes/consumers/consumers.js';
import { Cancellation } from '../../../src/platform/async/abort.js';
import { Pins } from '../../../src/engine/history/pins.js';
import { Retention } from '../../../src/engine/history/retention.js';
import { ReadRanges } from '../../../src/engine/views/live/read-ranges.js';
import { TableState } from '../../../src/engine/tables/table-state.js';
import { OwnTable } from '../../../src/commands/async-transactions/own-writes.js';
import { CommitQueue } from '../../../src/txn/commit/commit-queue.js';
import { PendingEvents } from '../../../src/commands/events/pending-events.js';
import { callsOf, expectLinear } from '../../support/assertions/growth.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

const notes = table(t.strict({ id: t.Int, group: t.Int }), { primaryKey: 'id', indexes: { byGroup: ['group'] } });
const options = { tables: { notes }, events: { Noted: t.strict({ id: t.Int }) } };
const openDurable = () => openStore({ ...options, log: new MemoryMedium().plan() });
const ids = (count: number) => Array.from({ length: count }, (_, id) => id);
const atOnce = (count: number, call: (id: number) => unknown) => Promise.all(ids(count).map(call));

describe('the cost of many asynchronous transactions at once', () => {
  const insertAll = async (count: number) => {
    await using store = await openDurable();
    await atOnce(count, (id) =>
      store.transactAsync(async (tx) => {
        const group = (await Promise.resolve(id)) + tx.notes.count('byGroup', { prefix: [id] });
        tx.notes.insert({ id, group });
      }),
    );
  };

  it('is linear in comparisons of their reads', () => expectLinear(ReadRanges.prototype, 'findReaders', insertAll));

  it('is linear in checks of their limits', () =>
    expectLinear(Retention.prototype, 'pinnedBytesFrom', (count) => {
      const store = createStore(options);
      return atOnce(count, (id) => store.transactAsync((tx) => tx.notes.put({ id, group: 0 })));
    }));

  it('is linear if a batch with equally many rows commits while they run', () =>
    expectLinear(ReadRanges.prototype, 'findReaders', async (count) => {
      const store = createStore(options);
      const read = atOnce(count, (id) => store.transactAsync((tx) => tx.notes.get(-1 - id)));
      store.transact((tx) => ids(count).map((id) => tx.notes.insert({ id, group: 0 })));
      await read;
    }));

  it('loses no update', async () => {
    await using store = await openDurable();
    await atOnce(600, (i) =>
      store.transactAsync(async (tx) => {
        const id = i % 299;
        tx.notes.put({ id, group: (await Promise.resolve(tx.notes.get(id)?.group ?? 0)) + 1 });
      }),
    );
    expect([...store.now().notes.scan()].reduce((sum, { group }) => sum + group, 0)).toBe(600);
  });

  it('they add one listener to a shared AbortSignal, which aborts all of them', async () => {
    const [store, signal] = [createStore(options), new Cancellation()];
    let calls: Promise<unknown>[] = [];
    const start = () => (calls = ids(50).map(() => store.transactAsync(() => new Promise(() => {}), { signal })));
    expect(await callsOf(Cancellation.prototype, 'addEventListener', start)).toBe(1);
    signal.abort();
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject({ code: 'WaitAborted' })));
  });
});

describe('the cost of many transactions that wait for the log', () => {
  it('is linear if each expects a query since the same offset', () =>
    expectLinear(ReadRanges.prototype, 'findReaders', async (count) => {
      await using store = await openDurable();
      await atOnce(count, (id) =>
        store.transact((tx) => tx.notes.put({ id, group: 0 }), {
          expect: { query: (db) => db.notes.get(id), since: 0 },
        }),
      );
    }));

  it('does not include listing all pending batches for each read of an event stream', async () => {
    await using store = await openDurable();
    const read = (id: number) =>
      store.transact((tx) => {
        const before = tx.stream(`s${id % 3}`);
        tx.emit('Noted', { id }, { stream: before.name });
        return [before, tx.stream(before.name)].map((stream) => [...stream.read()].map(({ data }) => data.id));
      });
    let results: unknown[] = [];
    const lists = await callsOf(CommitQueue.prototype, 'pendingBatches', async () => (results = await atOnce(9, read)));
    expect(results.at(-1)).toMatchObject({ result: [ids(2).map((i) => 2 + 3 * i), [2, 5, 8]] });
    expect(lists).toBe(0);
  });

  it('does not copy the pending events of a stream when it is opened', async () => {
    await using store = await openDurable();
    const emit = (id: number) =>
      store.transact((tx) => {
        tx.emit('Noted', { id }, { stream: 's' });
        return [...tx.stream('s').read({ reverse: true, limit: 2 })].map(({ data }) => data.id);
      });
    const { of } = PendingEvents.prototype;
    let reads = 0;
    const counting = { get: (list: object, name: PropertyKey) => (reads++, Reflect.get(list, name)) };
    const spy = vi.spyOn(PendingEvents.prototype, 'of').mockImplementation(function (this: PendingEvents, stream) {
      return new Proxy<ReturnType<typeof of>>(of.call(this, stream), counting);
    });
    onTestFinished(() => spy.mockRestore());
    expect((await atOnce(600, emit)).at(-1)).toMatchObject({ result: [599, 598] });
    expect(reads).toBeLessThan(600 * 30);
  });

  it('is linear if a consumer blocks them', () =>
    expectLinear(Consumers.prototype, 'isFull', async (count) => {
      await using store = await openDurable();
      store.consume(() => Promise.resolve(), { policy: { block: 1 } });
      await atOnce(count, (id) => store.transact((tx) => tx.notes.put({ id, group: 0 })));
    }));
});

it('ends many holding followers without searching the others each time', async () => {
  const store = createStore(options);
  const followers = ids(100).map(() => store.follow({ hold: true }));
  const endAll = () => Promise.all(followers.map((follower) => follower.return!()));
  expect(await callsOf(Pins.prototype, 'oldestFollower', endAll)).toBeLessThan(10);
});

describe('the cost of one large transaction', () => {
  it.each([false, true])('is linear if it empties a queue row by row while it awaits (reverse: %s)', (reverse) =>
    expectLinear(OwnTable.prototype, 'has', async (count) => {
      const store = createStore(options);
      store.transact((tx) => ids(count).map((id) => tx.notes.insert({ id, group: 0 })));
      const { result } = await store.transactAsync((tx) => {
        const taken: number[] = [];
        for (let row; (row = tx.notes.first('byGroup', { reverse })); tx.notes.delete(row.id)) taken.push(row.id);
        return taken;
      });
      expect(result).toEqual(reverse ? ids(count).reverse() : ids(count));
    }),
  );

  it('lets a scan yield the rows that were deleted after its creation', async () => {
    const store = createStore(options);
    store.transact((tx) => ids(4).map((id) => tx.notes.insert({ id, group: 0 })));
    await store.transactAsync((tx) => {
      tx.notes.delete(0);
      const early = tx.notes.scan('byGroup');
      tx.notes.delete(1);
      expect(tx.notes.first('byGroup')?.id).toBe(2);
      expect([...early].map(({ id }) => id)).toEqual([1, 2, 3]);
    });
  });

  it('is linear if it undoes inserts of rows that were deleted by cascade when their parents expired', () =>
    expectLinear(TableState.prototype, 'toPrimaryKey', (count) => {
      const locks = table(t.strict({ id: t.Int, until: t.number }), { primaryKey: 'id', expires: 'until' });
      const carts = table(t.strict({ id: t.Int }), {
        primaryKey: 'id',
        references: { lock: { fields: ['id'], to: () => locks, onDelete: 'cascade' } },
      });
      let now = 0;
      const store = createStore({ tables: { locks, carts }, clock: () => now, expiry: 'transactions' });
      store.transact((tx) => ids(count).map((id) => tx.locks.insert({ id, until: 5 })));
      store.transact((tx) => ids(count).map((id) => tx.carts.insert({ id })));
      now = 5;
      store.transact(() => undefined, { evenEmpty: true });
      expect(store.undo(2).changes).toEqual([]);
    }));
});
