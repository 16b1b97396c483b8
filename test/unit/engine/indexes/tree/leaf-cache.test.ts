import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';

import { createStore, table, type View } from '../../../../../src/entries/index.js';
import { ChunkedArray } from '../../../../../src/engine/indexes/chunked-array.js';
import { Leaves } from '../../../../../src/engine/indexes/tree/leaves.js';
import { TestRandom } from '../../../../support/random/test-random.js';

const Item = t.strict({ id: t.number, group: t.number, n: t.number });
const tables = { items: table(Item, { primaryKey: 'id', indexes: { byGroup: ['group'] } }) };
type Reader = Pick<View<typeof tables>['items'], 'scan'>;

const rows = Array.from({ length: 600 }, (_, i) => ({ id: 10 * i, group: i % 7, n: 0 }));

/** Reads both indexes until all of their leaves are cached. */
function warm(items: Reader): void {
  for (let i = 0; i < 12; i++) void [...items.scan({ limit: 1e6 }), ...items.scan('byGroup', { limit: 1e6 })];
}

function cachedStore() {
  const store = createStore({ tables });
  store.transact((tx) => rows.forEach((row) => tx.items.insert(row)));
  warm(store.now().items);
  return store;
}

/** Reverse scans never use the cache. */
function expectCurrent(items: Reader): void {
  const found = [...items.scan(), ...items.scan('byGroup')];
  const reversed = [...items.scan('byGroup', { reverse: true }), ...items.scan({ reverse: true })];
  expect(JSON.stringify(found)).toBe(JSON.stringify(reversed.toReversed()));
}

afterEach(() => void vi.restoreAllMocks());

describe('scans of cached leaves', () => {
  it('read no slots, except near a row that was written', () => {
    const store = cachedStore();
    const read = vi.spyOn(ChunkedArray.prototype, 'read');
    expect([...store.now().items.scan()]).toEqual(rows);
    expect(read).not.toHaveBeenCalled();
    store.transact((tx) => tx.items.update(3000, { n: 1 }));
    expect([...store.now().items.scan()]).toEqual(rows.with(300, { ...rows[300]!, n: 1 }));
    expect(read).toHaveBeenCalledOnce();
  });

  it('show a row that was inserted into the middle of the range', () => {
    const store = cachedStore();
    const row = { id: 3001, group: 0, n: 1 };
    store.transact((tx) => tx.items.insert(row));
    expect([...store.now().items.scan()]).toEqual(rows.toSpliced(301, 0, row));
  });

  it('stop adding leaves to the cache if the index is very large', () => {
    const store = cachedStore();
    store.transact((tx) => tx.items.update(0, { n: 1 }));
    vi.spyOn(Leaves.prototype, 'size', 'get').mockReturnValue(1_000_000);
    warm(store.now().items);
    const read = vi.spyOn(ChunkedArray.prototype, 'read');
    expect(store.now().items.first()?.n).toBe(1);
    expect(read).toHaveBeenCalledOnce();
  });

  it('respect bounds, limits, filters and page tokens', () => {
    const { items } = cachedStore().now();
    for (const from of [0, 1, 95, 96, 127, 128, 599, 600]) {
      for (const count of [0, 1, 96, 200]) {
        const expected = rows.slice(from, from + count);
        expect([...items.scan({ gte: [10 * from], limit: count })]).toEqual(expected);
        expect([...items.scan({ gte: [10 * from], lt: [10 * (from + count)] })]).toEqual(expected);
      }
    }
    const filter = ({ group }: { group: number }) => group === 3;
    expect([...items.scan({ gte: [50], filter })]).toEqual(rows.slice(5).filter(filter));
    const { next } = items.page({ gte: [50], limit: 100 });
    expect(items.page({ gte: [50], limit: 100, after: next! }).rows).toEqual(rows.slice(105, 205));
  });

  it('do not show newer rows to an older view, or to a scan that has begun', () => {
    const store = cachedStore();
    const { items } = store.now();
    const scan = items.scan({ gte: [50] })[Symbol.iterator]();
    scan.next();
    store.transact((tx) => rows.forEach(({ id }) => tx.items.update(id, { n: 1 })));
    warm(store.now().items);
    expect([...items.scan()]).toEqual(rows);
    store.transact((tx) => tx.items.deleteRange({ lt: [3000] }));
    expect([...{ [Symbol.iterator]: () => scan }]).toEqual(rows.slice(6));
  });

  it('do not show the rows of a transaction that was rolled back', () => {
    const store = cachedStore();
    const abort = () =>
      store.transact((tx) => {
        tx.items.update(10, { n: 1 });
        tx.items.insert({ id: 3001, group: 0, n: 1 });
        tx.items.delete(5000);
        warm(tx.items);
        expectCurrent(tx.items);
        throw new Error('aborted');
      });
    expect(abort).toThrow('aborted');
    store.transact((tx) => expect([...tx.items.scan()]).toEqual(rows));
  });

  it('stay current while leaves are split, merged and rebuilt', () => {
    const store = cachedStore();
    const random = new TestRandom(1);
    for (let n = 1; n <= 60; n++) {
      const from = random.below(6000);
      const count = [1, 40, 400][random.below(3)]!;
      store.transact((tx) => {
        if (random.bool(0.5)) tx.items.deleteRange({ gte: [from], limit: count });
        else for (let id = from; id < from + count; id++) tx.items.put({ id, group: random.below(7), n });
      });
      expectCurrent(store.now().items);
      warm(store.now().items);
    }
  });
});
