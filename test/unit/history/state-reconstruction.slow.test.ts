import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { createStore, date, json, openStore, readAt, table } from '../../../src/entries/index.js';
import { idle } from '../../support/async/background-work.js';
import { batchesRead, fill, filled, Item, numbers, refused, wanted } from '../../support/stores/history-window.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

describe('a state older than history.batches', () => {
  it('replays at most the batches between two checkpoints, and at most one for a neighbouring state', async () => {
    const store = await filled({ batches: 20, checkpointEvery: 25 });
    for (const offset of [1, 3, 26, 38, 49, 51, 63, 74, 76, 79]) {
      const read = batchesRead(() => store.asOf(offset));
      expect(read, `asOf(${offset})`).toBeLessThanOrEqual(25);
    }
    const fresh = await filled({ batches: 20, checkpointEvery: 25 });
    expect(batchesRead(() => fresh.asOf(40))).toBe(10);
    for (let offset = 41; offset <= 51; offset++) expect(batchesRead(() => fresh.asOf(offset))).toBe(1);
    store.asOf(40);
    for (let offset = 39; offset >= 26; offset--) expect(batchesRead(() => store.asOf(offset))).toBe(1);
    fresh.asOf(5);
    for (const offset of [51, 5, 51, 5]) expect(batchesRead(() => fresh.asOf(offset))).toBe(0);
    expect(fresh.stats().history.made).toBeLessThanOrEqual(2);
  });

  it('keeps its rows while later reads move its tables, and while a fork of it is written', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 50 });
    const offsets = Array.from({ length: 180 }, (_, i) => Math.abs(90 - i));
    const views = offsets.map((offset) => store.asOf(offset));
    expect(await readAt(store, 70, numbers)).toEqual(wanted(70));
    using fork = await store.fork({ at: 89 });
    fork.transact((tx) => tx.items.delete('i9'));
    expect(views.map(numbers)).toEqual(offsets.map(wanted));
    expect(views.map(({ items }) => items.size)).toEqual(offsets.map((offset) => Math.min(10, offset)));
    expect(numbers(store.asOf(89))).toEqual(wanted(89));
    store.check();
  });

  it('does not fill the cache with old row versions, even if no view is closed', async () => {
    const store = await filled({ batches: 5, checkpointEvery: Infinity }, {}, 1000);
    const cachedBytes = () => store.stats().memory!.otherBytes!['pastStates']!;
    for (let offset = 0; offset < 100; offset++) store.asOf(offset);
    const early = cachedBytes();
    for (let offset = 100; offset < 990; offset++) store.asOf(offset);
    expect(cachedBytes()).toBeLessThan(2 * early);
  });

  it('supports all methods of a view', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const db = store.asOf(33, { label: 'old' });
    expect([db.offset, db.lineage, db.items.size]).toEqual([33, 'here', 10]);
    expect([db.items.get('i3')?.n, db.items.getOrThrow('i4').n, db.items.has('x')]).toEqual([33, 24, false]);
    expect([...db.items.scan('odd', { prefix: [1] })].length).toBe(5);
    expect(db.items.last('byN')).toEqual({ id: 'i3', n: 33 });
    const { rows, next } = db.items.page('byN', { limit: 6 });
    expect(rows.map(({ n }) => n)).toEqual([24, 25, 26, 27, 28, 29]);
    store.asOf(90);
    const again = store.asOf(next!).items.page('byN', { limit: 6, after: next! });
    expect([again.rows.map(({ n }) => n), again.next]).toEqual([[30, 31, 32, 33], undefined]);
    expect(db.items.explain('byN')).toMatchObject({ offset: 33, entries: 10, tableRows: 10 });
    expect(store.asOf(new Date(store.batch(21).at)).offset).toBe(21);
    expect(refused(() => store.asOf({ lineage: 'there', offset: 33 }))).toBe('LineageChanged');
    expect(refused(() => db.items.page('byN', { limit: 1, after: { ...next!, offset: 34 } }))).toBe('TokenInvalid');
  });

  it.each([json, avro])('supports every kind of key and index with the $name codec', async (codec) => {
    const Stop = t.strict({ line: t.string, at: date, names: t.array(t.string), seat: t.union([t.bigint, t.null]) });
    const stops = table(Stop, {
      primaryKey: ['line', 'at'],
      indexes: {
        byName: { each: 'names' },
        bySeat: { on: ['seat'], unique: true, sparse: 'null' },
        early: { on: ['at'], where: ({ at }) => at.getTime() < 8 },
      },
    });
    const store = createStore({ tables: { stops }, codec, history: { batches: 2, checkpointEvery: 7 } });
    const row = (n: number, names: string[]) => ({ line: '__proto__', at: new Date(n % 16), names, seat: null });
    for (let n = 1; n <= 40; n++) {
      store.transact((tx) => {
        // Two rows swap their unique values in one batch.
        for (const { line, at } of Array.from(tx.stops.scan())) tx.stops.update([line, at], { seat: null });
        tx.stops.put({ ...row(n, [`a${n % 3}`, 'all']), seat: BigInt(n % 2) });
        if (n > 1) tx.stops.put({ ...row(n - 1, ['all']), seat: BigInt((n + 1) % 2) });
      });
      if (n % 10 === 0) await idle();
    }
    expect(store.stats().history.checkpoints).toBeGreaterThan(3);
    for (const offset of [1, 39, 30, 12, 11, 13, 25, 14, 15]) {
      const { stops: reader } = store.asOf(offset);
      const count = Math.min(16, offset);
      expect([reader.size, reader.count('byName', { prefix: ['all'] })], `asOf(${offset})`).toEqual([count, count]);
      expect(reader.get(['__proto__', new Date(offset % 16)])).toMatchObject({ seat: BigInt(offset % 2) });
      expect(reader.find('bySeat', BigInt(offset % 2))?.at).toEqual(new Date(offset % 16));
      expect(reader.find('bySeat', BigInt((offset + 1) % 2))?.names).toEqual(offset === 1 ? undefined : ['all']);
      expect(reader.count('early')).toBe([...reader.scan()].filter(({ at }) => at.getTime() < 8).length);
    }
    store.check();
  });

  it('stays open until it is closed, and pins nothing in the store', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const [db, scan] = [store.asOf(33), store.asOf(34).items.scan('byN')[Symbol.iterator]()];
    expect(scan.next().value?.n).toBe(25);
    expect([store.holders(), store.stats().pinnedBytes]).toEqual([[], 0]);
    for (const offset of [5, 70, 50, 12]) store.asOf(offset);
    store.compact(90);
    expect(store.stats().history).toMatchObject({ made: 0, checkpoints: 1 });
    fill(store, 20);
    expect(numbers(db)).toEqual(wanted(33));
    expect([...{ [Symbol.iterator]: () => scan }].map(({ n }) => n)).toEqual(wanted(34).slice(1));
    db.close();
    db.close();
    expect(refused(() => db.items.get('i3'))).toBe('ViewClosed');
    expect(refused(() => store.asOf(33))).toBe('OffsetCompacted');
  });

  it('can be read as long as the log has the next batch', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 }, { keep: { batches: 32 } });
    expect([store.retainedFrom, store.stats().history.checkpoints]).toEqual([69, 3]);
    expect(numbers(store.asOf(68))).toEqual(wanted(68));
    expect(refused(() => store.asOf(67))).toBe('OffsetCompacted');
    expect(refused(() => store.asOf(101))).toBe('OffsetInFuture');
    fill(store, 1);
    expect([numbers(store.asOf(69)), refused(() => store.asOf(68))]).toEqual([wanted(69), 'OffsetCompacted']);
  });

  it('can be read after the store is closed', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    fill(store, 30);
    store.close();
    await idle();
    expect(store.holders()).toEqual([]);
    for (let offset = 0; offset <= 130; offset += 7) expect(numbers(store.asOf(offset))).toEqual(wanted(offset));
  });

  it('can be read by subscribers and inside a transaction', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const newest: unknown[] = [];
    store.changes().subscribe(({ offset }) => newest.push(numbers(store.asOf(offset - 60)).at(-1)));
    store.transact((tx) => {
      tx.items.delete('i1');
      newest.push(numbers(store.asOf(2)), numbers(store.asOf(94)).at(-1));
    });
    expect(newest).toEqual([[1, 2], 94, 41]);
  });

  it('cannot be read by live queries', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const codes: unknown[] = [];
    store.live(() => store.asOf(2).offset).subscribe({ error: ({ code }: { code: unknown }) => codes.push(code) });
    expect(codes).toEqual(['UntrackedRead']);
  });

  it('is discarded when the store is restored, unless a view of it is open', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const bytes = await store.snapshot().toBytes();
    fill(store, 30);
    const view = store.asOf(33);
    await store.restore(bytes);
    expect(store.stats().history).toEqual({ from: 100, checkpoints: 0, checkpointBytes: 0, made: 0 });
    expect([store.head, refused(() => store.asOf(99))]).toEqual([100, 'OffsetCompacted']);
    fill(store, 50);
    await idle();
    fill(store, 1);
    for (let offset = 100; offset <= 151; offset++) expect(numbers(store.asOf(offset))).toEqual(wanted(offset));
    expect(numbers(view)).toEqual(wanted(33));
  });

  it('cannot be opened in an index callback, and can be opened again after a callback has thrown', () => {
    let callback: () => unknown = () => undefined;
    const items = table(t.strict({ id: t.string, n: t.number }), {
      primaryKey: 'id',
      indexes: { byN: { by: ({ n }) => (callback(), [n]) } },
    });
    const store = createStore({ tables: { items }, history: { batches: 0, checkpointEvery: Infinity } });
    for (let n = 1; n <= 40; n++) store.transact((tx) => tx.items.put({ id: `i${n % 10}`, n }));
    callback = () => store.asOf(3);
    expect(refused(() => store.asOf(30))).toBe('NestedTransaction');
    callback = () => undefined;
    const view = store.asOf(30);
    let calls = 0;
    callback = () => {
      if (++calls > 5) throw new RangeError('error of the callback');
    };
    expect(() => store.asOf(20)).toThrow('error of the callback');
    callback = () => undefined;
    expect([30, 25, 20].map((offset) => store.asOf(offset).items.last('byN')?.n)).toEqual([30, 25, 20]);
    expect(view.items.size).toBe(10);
    store.check();
  });

  it('throws MissingValue if its rows lack the value of a new index', async () => {
    const medium = new MemoryMedium();
    const oldTables = { items: table(Item, { primaryKey: 'id' }) };
    const first = await openStore({ tables: oldTables, log: medium.plan() });
    await first.transact((tx) => tx.items.put({ id: 'a', n: 1 }));
    await first.transact((tx) => tx.items.put({ id: 'a', n: 2, note: 'x' }));
    await first.transact((tx) => tx.items.put({ id: 'a', n: 3, note: 'y' }));
    await first.saveSnapshot();
    await first.close();
    const newTables = { items: table(Item, { primaryKey: 'id', indexes: { byNote: ['note'] } }) };
    const store = await openStore({ tables: newTables, log: medium.plan() });
    await expect(store.asOf(1)).rejects.toThrow(expect.objectContaining({ code: 'MissingValue', index: 'byNote' }));
    expect(
      await Array.fromAsync([2, 3], async (offset) => (await store.asOf(offset)).items.first('byNote')?.note),
    ).toEqual(['x', 'y']);
    expect((await store.history('items', 'a')).map(({ after }) => after?.n)).toEqual([1, 2, 3]);
    await store.close();
  });
});

describe('tables and indexes that are added or dropped', () => {
  it('have the same rows in rebuilt states as in those in memory', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const early = store.asOf(33);
    fill(store, 2);
    store.transact((tx) => {
      for (let i = 0; i < 10; i++) tx.items.update(`i${i}`, { note: `${i}` });
    });
    // No row before offset 103 has a note, so the checkpoint at 100 cannot be used for views with this index.
    const noted = await store.addIndex('items', 'byNote', ['note']);
    for (let n = 104; n <= 200; n++) noted.transact((tx) => tx.items.put({ id: `i${n % 10}`, n, note: `${n}` }));
    await idle();
    noted.transact((tx) => tx.items.delete('i0'));
    expect(store.stats().history.from).toBe(196);
    expect(refused(() => noted.asOf(102).items.count('byNote'))).toBe('IndexNotYet');
    expect(refused(() => early.items.count('byNote' as never))).toBe('IndexNotYet');
    const counts = [104, 103, 118, 145, 112].map((offset) => noted.asOf(offset).items.count('byNote'));
    expect(counts).toEqual([10, 10, 10, 10, 10]);
    const late = noted.asOf(145);
    const scan = late.items.scan('byNote')[Symbol.iterator]();
    scan.next();
    expect(numbers(early)).toEqual(wanted(33));
    const without = noted.dropIndex('items', 'byNote');
    expect(refused(() => late.items.count('byNote'))).toBe('IndexDropped');
    expect(refused(() => [...{ [Symbol.iterator]: () => scan }].length)).toBe('IndexDropped');
    expect(numbers(without.asOf(145))).toEqual(numbers(late as never));
    expect(refused(() => noted.asOf(145).items.count('byNote'))).toBe('IndexDropped');
    expect(refused(() => noted.asOf(145).items.count('nothing' as never))).toBe('RangeInvalid');
    store.check();
  });

  it('have no rows at offsets before they were added', async () => {
    const store = await filled({ batches: 5, checkpointEvery: 10 });
    const before = store.asOf(50);
    const more = store.addTable('more', table(t.strict({ k: t.Int }), { primaryKey: 'k' }));
    expect('more' in before).toBe(false);
    expect(more.asOf(50).more.size).toBe(0);
    for (let k = 101; k <= 150; k++) more.transact((tx) => tx.more.put({ k }));
    await idle();
    more.transact((tx) => tx.more.delete(101));
    expect(more.stats().history.from).toBe(146);
    const sizes = [50, 99, 100, 101, 125, 140].map((offset) => more.asOf(offset).more.size);
    expect(sizes).toEqual([0, 0, 0, 1, 25, 40]);
    expect(numbers(more.asOf(50) as never)).toEqual(wanted(50));
  });
});
