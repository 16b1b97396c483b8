import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { EncodedLog } from '../../../../src/snapshots/encoding/encoded-log.js';
import { createStore, date, readSnapshot, table, type Store } from '../../../../src/entries/index.js';
import { BackgroundEncoder } from '../../../../src/snapshots/encoding/background-encoder.js';
import { idle } from '../../../support/async/background-work.js';

const Item = t.intersection([t.strict({ id: t.string, n: t.number }), t.partial({ at: date })]);
const tables = { items: table(Item, { primaryKey: 'id', indexes: { byN: ['n'] } }) };

/** Writes `count` small batches, and returns them. */
function write(store: Store<typeof tables>, count: number): unknown[] {
  return Array.from({ length: count }, (_, i) => {
    const row = { id: `i${i % 50}`, n: i, ...(i % 3 === 0 && { at: new Date(i) }) };
    const options = i % 7 === 0 ? { id: `b${store.head}`, meta: { i, on: new Date(i) } } : {};
    const { result: _result, ...batch } = store.transact((tx) => {
      tx.items.put(row);
      if (i % 11 === 0) tx.nextId('s');
    }, options) as { readonly result?: unknown };
    return batch;
  });
}

const body = new Uint8Array(60);
const codec = { encode: () => body, decoder: undefined as never, fingerprint: '' };

/** A log with ten segments. */
function filledLog(): EncodedLog {
  const log = new EncodedLog('one');
  const batch = { at: 0, id: undefined, meta: {}, changes: [], events: [] };
  for (let offset = 1; offset <= 10_240; offset++) log.append([{ ...batch, offset }], { expect: offset - 1 });
  return log;
}

describe('a log whose rows also stay in the tables', () => {
  it.each([
    { length: 100, isEncoded: true },
    { length: 500, isEncoded: false },
  ])('encodes updates only if both versions are small: $length characters', ({ length, isEncoded }) => {
    const log = new EncodedLog('one');
    log.hasRowVersions = true;
    const row = { text: 'a'.repeat(length) };
    const changes = [{ table: 'notes', key: 1, kind: 'update', before: row, after: row }] as const;
    const batch = { at: 0, id: undefined, meta: {}, changes, events: [] };
    for (let offset = 1; offset <= 6000; offset++) log.append([{ ...batch, offset }], { expect: offset - 1 });
    while (log.encodeStep(codec));
    expect(log.encodedBytes > 0).toBe(isEncoded);
  });
});

describe('encoded batches', () => {
  it('read the same as before, and can be compacted', async () => {
    let now = 0;
    const store = createStore({ tables, keep: 'all', clock: () => (now += 5) });
    const batches = write(store, 8000);
    await idle();
    const seen: unknown[] = [];
    store.changes({ from: 1 }).subscribe((batch) => seen.push(batch));
    expect(seen).toStrictEqual(batches);
    const rowAt = (offset: number) => store.batch(offset).changes[0]!.after;
    expect(rowAt(1)).not.toBe(rowAt(1));
    expect(rowAt(8000)).toBe(rowAt(8000));
    expect(Object.isFrozen(rowAt(1))).toBe(true);
    expect(store.asOf(new Date(5 * 100)).offset).toBe(100);
    expect(store.history('items', 'i3').length).toBe(160);
    expect(store.diff(0, 50).length).toBe(50);
    store.compact(2000);
    expect(() => store.batch(1999)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    expect(store.batch(2000)).toStrictEqual(batches[1999]);
    store.check();
  });

  it('can be found by id after compaction, within the idWindow', async () => {
    let now = 0;
    const options = { tables, idWindow: 3000, clock: () => now };
    const open = () => createStore({ ...options, keep: { batches: 100 }, lineage: 'one' });
    const append = (store: Store<typeof tables>, from: number, to: number): void => {
      for (let i = from; i <= to; i++) {
        now = i * 1000;
        store.transact((tx) => tx.items.put({ id: `i${i % 50}`, n: i }), i % 2 === 0 ? { id: `request ${i}` } : {});
      }
    };
    const store = open();
    append(store, 1, 9000);
    await idle();
    const snapshot = store.snapshot();
    append(store, 9001, 16_000);
    await idle();
    expect(store.batchOf('request 10000')).toBeUndefined();
    for (const offset of [10_002, 10_240, 12_000, 15_898, 16_000]) {
      const again = store.transact(() => expect.unreachable(), { id: `request ${offset}` });
      const changes = offset >= store.retainedFrom ? [{ after: { n: offset } }] : [];
      expect(again).toMatchObject({ offset, repeated: true, changes });
    }
    const bytes = await snapshot.toBytes();
    const copy = open();
    append(copy, 1, 9000);
    expect(bytes).toEqual(await copy.snapshot().toBytes());
    const loaded = createStore({ ...options, snapshot: await readSnapshot(bytes) });
    expect(loaded.batchOf('request 3000')).toBeUndefined();
    expect(loaded.batchOf('request 3002')?.offset).toBe(3002);
    append(loaded, 9001, 9010);
    expect([loaded.batchOf('request 3010'), loaded.batchOf('request 3012')?.offset]).toEqual([undefined, 3012]);
  });

  it('can have changes of tables that were added later', async () => {
    const store = createStore({ tables, keep: 'all' });
    write(store, 3000);
    const wider = store.addTable('more', table(t.strict({ k: t.bigint }), { primaryKey: 'k' }));
    for (let i = 0n; i < 5000n; i++) wider.transact((tx) => tx.more.put({ k: i % 9n }));
    await idle();
    expect(wider.batch(3001).changes[0]).toStrictEqual({
      table: 'more',
      key: 0n,
      kind: 'insert',
      before: undefined,
      after: { k: 0n },
    });
    expect(wider.batch(1).changes[0]!.table).toBe('items');
  });

  it('need less than 10% more memory than their bytes', () => {
    const log = filledLog();
    while (log.encodeStep(codec));
    const encoded = 6 * 1024;
    expect(log.encodedBytes).toBeGreaterThan(encoded * body.length);
    expect(log.encodedBytes).toBeLessThan(encoded * body.length * 1.1);
  });

  it('are not added once the store is closed', async () => {
    const log = filledLog();
    const encoder = new BackgroundEncoder({
      log,
      codec: () => codec,
      elapsed: () => 0,
      pause: () => Promise.resolve(),
    });
    encoder.deliver();
    encoder.end();
    await idle();
    expect(log.encodedBytes).toBe(0);
  });
});
