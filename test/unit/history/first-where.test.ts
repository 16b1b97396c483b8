import { describe, expect, it } from 'vitest';

import type { View } from '../../../src/entries/index.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import { fill, filled, open, type tables } from '../../support/stores/history-window.js';

type Db = View<typeof tables>;

describe('store.firstWhere', () => {
  it('returns the batch that made a condition true', () => {
    const store = open({});
    fill(store, 30);
    const found = store.firstWhere((db) => (db.items.get('i3')?.n ?? 0) > 12);
    expect(found).toEqual({ offset: 13, batch: store.batch(13) });
    expect(store.firstWhere((db) => db.items.has('nobody'))).toBeUndefined();
  });

  it('finds the first of several states, also if the condition fails later', () => {
    const store = open({});
    fill(store, 3);
    store.transact((tx) => tx.items.delete('i2'));
    fill(store, 2);
    store.transact((tx) => tx.items.delete('i1'));
    expect(store.firstWhere((db) => db.items.size === 2)?.offset).toBe(2);
    expect(store.firstWhere((db) => db.items.size === 2, { from: 3 })?.offset).toBe(4);
  });

  it('returns no batch if the condition holds in the first state that is searched', () => {
    const store = open({}, { keep: { batches: 5 } });
    expect(store.firstWhere((db) => db.items.size === 0)).toEqual({ offset: 0, batch: undefined });
    fill(store, 20);
    expect(store.firstWhere((db) => db.items.has('i1'), { from: 15 })).toEqual({ offset: 15, batch: undefined });
    expect(store.firstWhere((db) => db.items.has('i1'), { from: 17 })).toEqual({ offset: 17, batch: undefined });
  });

  it('evaluates the condition again only after a batch that changes what it read', () => {
    const store = open({});
    fill(store, 100);
    const seen: number[] = [];
    const found = store.firstWhere((db) => {
      seen.push(db.offset);
      return db.items.get('i4')?.n === 64;
    });
    expect([found?.offset, seen]).toEqual([64, [0, 4, 14, 24, 34, 44, 54, 64]]);
  });

  it('searches states whose row versions are no longer in memory', async () => {
    const store = await filled({ batches: 20, checkpointEvery: 30 }, { keep: 'all' });
    const at = (n: number) => store.firstWhere((db) => [...db.items.scan('byN', { gte: [n] })].length > 0)?.offset;
    expect([at(1), at(2), at(37), at(80), at(81), at(100), at(101)]).toEqual([1, 2, 37, 80, 81, 100, undefined]);
    expect(store.holders()).toEqual([]);
  });

  it('refuses conditions that it cannot rely on, and offsets that cannot be read', () => {
    const store = open({}, {});
    fill(store, 10);
    expect(errorOf(() => store.firstWhere(() => store.now().items.size > 3)).code).toBe('UntrackedRead');
    expect(errorOf(() => store.firstWhere((db) => db.items.scan())).code).toBe('LazyResult');
    expect(errorOf(() => store.firstWhere(() => Promise.resolve(true))).code).toBe('LazyResult');
    expect(errorOf(() => store.firstWhere('items' as never)).code).toBe('OptionInvalid');
    store.compact(8);
    const always = (db: Db) => db.items.size > 0;
    expect(errorOf(() => store.firstWhere(always, { since: 9 } as never)).code).toBe('OptionInvalid');
    expect(errorOf(() => store.firstWhere(always, { from: 6 }))).toMatchObject({ code: 'OffsetCompacted', floor: 8 });
    expect(errorOf(() => store.firstWhere(always, { from: 11 })).code).toBe('OffsetInFuture');
    expect(store.holders()).toEqual([]);
  });
});
