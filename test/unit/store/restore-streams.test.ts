import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, MemoirError, readSnapshot, table, type StoreOptions } from '../../../src/entries/index.js';
import { platform } from '../../../src/platform/platform.js';
import { idle } from '../../support/async/background-work.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const tables = { items };

const open = (options: Partial<StoreOptions<typeof tables>> = {}) =>
  createStore({ tables, lineage: 'here', ...options });
type Items = ReturnType<typeof open>;
const put = (store: Items, id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n })).offset;
const fill = (store: Items, batches: number) => {
  for (let i = 0; i < batches; i++) put(store, 'a', store.head + 1);
  return store;
};

async function verifiedOf(store: Items) {
  return readSnapshot(await store.snapshot().toBytes());
}
/** A snapshot with `batches` batches of another log. */
const foreign = async (batches: number) => verifiedOf(fill(open({ lineage: 'there' }), batches));

interface Item {
  readonly offset: number;
  readonly marker?: string;
  readonly lineage?: string;
}
const format = ({ offset, marker, lineage }: Item): unknown =>
  marker === undefined ? offset : lineage === undefined ? `${marker} ${offset}` : [marker, offset, lineage];
const codeOf = async (made: Promise<unknown>): Promise<unknown> => made.catch((error: MemoirError) => error.code);

function subscribed(store: Items, options: object): unknown[] {
  const received: unknown[] = [];
  store.changes(options).subscribe({
    next: (item: Item) => received.push(format(item)),
    error: (error: MemoirError) => received.push(error.code),
    complete: () => received.push('end'),
  });
  return received;
}

/** Collects what `follow` yields, until it ends. */
function followed(store: Items, options: object): unknown[] {
  const received: unknown[] = [];
  void (async () => {
    try {
      for await (const item of store.follow(options)) received.push(format(item));
      received.push('end');
    } catch (error) {
      received.push((error as MemoirError).code);
    }
  })();
  return received;
}

describe('a stream across a restore of another log', () => {
  it('gets one reset if it has markers, and continues without a gap', async () => {
    const store = fill(open(), 3);
    const received = [subscribed(store, { markers: true, from: 3 }), followed(store, { markers: true, from: 3 })];
    await idle();
    await store.restore(await foreign(7));
    await idle();
    const here = store.lineage;
    fill(store, 2);
    await idle();
    await store.restore(await foreign(2), { lineage: 'mine' });
    await idle();
    fill(store, 2);
    await idle();
    const wanted = [3, 'caughtUp 3', ['reset', 7, here], 8, 9, ['reset', 2, 'mine'], 3, 4];
    expect(received).toEqual([wanted, wanted]);
    store.close();
    await idle();
    expect(received).toEqual([
      [...wanted, 'end'],
      [...wanted, 'end'],
    ]);
  });

  it('gets only the last reset, at the current head, if it is pulled late', async () => {
    const store = fill(open(), 9);
    const follower = store.follow({ markers: true, from: 2, hold: true, label: 'late' });
    expect(format((await follower.next()).value as Item)).toBe(2);
    await store.restore(await foreign(4));
    fill(store, 3);
    await store.restore(await foreign(5));
    fill(store, 2);
    expect(format((await follower.next()).value as Item)).toEqual(['reset', 7, store.lineage]);
    fill(store, 1);
    expect(format((await follower.next()).value as Item)).toBe(8);
    await follower.return!();
    expect(store.holders()).toEqual([]);
  });

  it('ends with LineageChanged if it has no markers, also when behind or holding history', async () => {
    const store = fill(open(), 5);
    const received = [
      subscribed(store, {}),
      subscribed(store, { from: 4 }),
      followed(store, {}),
      followed(store, { hold: true }),
    ];
    const behind = [store.follow({ from: 2 }), store.follow({ from: 2, hold: true })];
    for (const follower of behind) await follower.next();
    await idle();
    await store.restore(await foreign(9));
    await idle();
    expect(received).toEqual([['LineageChanged'], [4, 5, 'LineageChanged'], ['LineageChanged'], ['LineageChanged']]);
    fill(store, 1);
    for (const follower of behind) {
      expect(await codeOf(follower.next())).toBe('LineageChanged');
      expect(await follower.next()).toEqual({ done: true, value: undefined });
    }
    expect([store.holders(), store.stats().subscribers]).toEqual([[], []]);
  });

  it('begins with the new log if it is subscribed to later', async () => {
    const store = fill(open(), 5);
    const stream = store.changes();
    await store.restore(await foreign(2));
    const offsets: unknown[] = [];
    stream.subscribe(({ offset }) => offsets.push(offset));
    fill(store, 1);
    expect(offsets).toEqual([3]);
  });

  it('rejects pending waits with LineageChanged', async () => {
    const store = fill(open(), 5);
    const waits = [store.waitFor(6), store.waitFor(8), store.waitFor({ lineage: 'here', offset: 99 })].map(codeOf);
    await store.restore(await foreign(7));
    expect(await Promise.all(waits)).toEqual(['LineageChanged', 'LineageChanged', 'LineageChanged']);
    await store.waitFor(7);
  });
});

describe('a stream across a restore of its own log', () => {
  it('continues if the snapshot is of the current head', async () => {
    const store = fill(open(), 5);
    const verified = await verifiedOf(store);
    const received = [subscribed(store, {}), followed(store, {}), subscribed(store, { markers: true })];
    const wait = codeOf(store.waitFor(6));
    await idle();
    await store.restore(verified);
    expect(store.lineage).toBe('here');
    fill(store, 1);
    await idle();
    expect(received).toEqual([[6], [6], ['caughtUp 5', ['reset', 5, 'here'], 6]]);
    expect(await wait).toBeUndefined();
  });

  it('ends with OffsetCompacted if the snapshot is ahead', async () => {
    const store = fill(open(), 5);
    const ahead = await verifiedOf(fill(open(), 9));
    const received = [subscribed(store, {}), followed(store, {})];
    const waits = [store.waitFor(7), store.waitFor(10)].map(codeOf);
    await idle();
    await store.restore(ahead);
    expect([store.lineage, store.head, store.retainedFrom]).toEqual(['here', 9, 10]);
    fill(store, 1);
    await idle();
    expect(received).toEqual([['OffsetCompacted'], ['OffsetCompacted']]);
    expect(await Promise.all(waits)).toEqual([undefined, undefined]);
  });

  it('ends with LineageChanged if the snapshot is older, even if the lineage option is the same', async () => {
    const store = fill(open(), 3);
    const old = await verifiedOf(store);
    fill(store, 5);
    const received = [subscribed(store, {}), followed(store, {}), subscribed(store, { markers: true })];
    const behind = store.follow({ from: 8 });
    await behind.next();
    await idle();
    await store.restore(old, { lineage: 'here' });
    fill(store, 6);
    await idle();
    expect(received.slice(0, 2)).toEqual([['LineageChanged'], ['LineageChanged']]);
    expect(received[2]).toEqual(['caughtUp 8', ['reset', 3, 'here'], 4, 5, 6, 7, 8, 9]);
    expect(await codeOf(behind.next())).toBe('LineageChanged');
    await store.restore(old);
    expect(store.lineage).not.toBe('here');
  });
});

describe('a restored store', () => {
  it('applies its retention, also while a view is open', async () => {
    const store = fill(open({ keep: { batches: 2 } }), 9);
    await store.restore(await foreign(4));
    fill(store, 9);
    expect([store.head, store.retainedFrom]).toEqual([13, 12]);
    using view = store.asOf(12);
    fill(store, 5);
    expect([view.items.get('a')?.n, store.retainedFrom, store.holders().length]).toEqual([12, 17, 1]);
    expect(() => store.asOf(11)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }) as Error);
    store.check();
  });

  it('never has decreasing commit times', async () => {
    let now = 5000;
    const clock = () => now;
    const verified = await verifiedOf(fill(open({ clock }), 2));
    now = 100;
    const store = fill(open({ clock }), 2);
    await store.restore(verified);
    expect(store.transact((tx) => [tx.items.delete('a'), tx.at]).result).toEqual([true, 5000]);
    expect(store.asOf(new Date(9999)).offset).toBe(3);
    expect(() => store.asOf(new Date(4999))).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }) as Error);
  });

  it('can still encode a snapshot taken before the restore', async () => {
    const store = fill(open(), 4);
    const [snapshot, same] = [store.snapshot(), store.snapshot()];
    const wanted = await same.toBytes();
    await store.restore(await foreign(9));
    fill(store, 3);
    expect([snapshot.offset, snapshot.lineage]).toEqual([4, 'here']);
    expect(await snapshot.toBytes()).toEqual(wanted);
  });
});

describe('added and dropped tables and indexes', () => {
  it('remain so after a restore, with the restored rows', async () => {
    const store = fill(open(), 3);
    const more = await store.addTable('notes', notes).addIndex('items', 'byN', ['n']);
    const other = createStore({ tables: { ...tables, notes } });
    other.transact((tx) => [tx.notes.put({ id: 'x' }), tx.items.put({ id: 'q', n: 8 })]);
    await more.restore(await other.snapshot().toBytes());
    expect([...more.now().items.scan('byN')]).toEqual([{ id: 'q', n: 8 }]);
    expect(more.now().notes.size).toBe(1);
    more.check();
    const less = more.dropIndex('items', 'byN');
    await less.restore(await foreign(2));
    expect(() => more.now().items.count('byN')).toThrow(MemoirError);
    expect([more.now().notes.size, more.now().items.size]).toEqual([0, 1]);
    more.check();
  });

  it('remain so if they change during a restore', async () => {
    const store = await fill(open(), 3).addIndex('items', 'old', ['n']);
    const other = open({ lineage: 'there' });
    other.transact((tx) => {
      for (let n = 0; n < 600; n++) tx.items.put({ id: `i${n}`, n });
    });
    const verified = await verifiedOf(other);
    const restored = store.restore(verified, { sliceMs: 0.01 });
    store.dropIndex('items', 'old');
    const added = store.addTable('notes', notes);
    const building = added.addIndex('items', 'byN', ['n']);
    await restored;
    expect(added.now().notes.size).toBe(0);
    expect(() => store.now().items.count('old')).toThrow(MemoirError);
    const built = await building.catch((error: MemoirError) => error.code);
    // The index is either complete before the restore, or aborted.
    if (typeof built === 'string') expect(built).toBe('WaitAborted');
    else expect(built.now().items.count('byN', { gte: [100] })).toBe(500);
    added.transact((tx) => [tx.notes.put({ id: 'x' }), tx.items.put({ id: 'y', n: 5000 })]);
    added.check();
    expect(added.now().items.size).toBe(601);
  });

  it('can be added again if a restore aborted the build of an index', async () => {
    const store = open();
    store.transact((tx) => {
      for (let n = 0; n < 3000; n++) tx.items.put({ id: `i${n}`, n });
    });
    const verified = await foreign(3);
    const building = codeOf(store.addIndex('items', 'byN', ['n'], { budgetMs: 0.001 }));
    await platform.pause();
    await store.restore(verified);
    expect(await building).toBe('WaitAborted');
    expect([...(await store.addIndex('items', 'byN', ['n'])).now().items.scan('byN')].length).toBe(1);
    store.check();
  });
});
