import * as t from 'io-ts';
import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openStore, readLog, table, type CheckableStore } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const tables = { rows: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
const day = (n: number): Date => new Date(Date.UTC(2020, 0, n));
/** The days of the batches 1 to 6. Each sets `n` to its offset. */
const DAYS = [2, 4, 4, 6, 8, 10];

function inMemory(options = {}) {
  const store = createStore({ tables, stateHash: true, ...options });
  for (const [i, n] of DAYS.entries()) store.transact((tx) => tx.rows.put({ id: 'a', n: i + 1 }), { at: day(n) });
  return store;
}

async function onSharedLog() {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.openErasable()), { name: 'test', writers: 'many' });
  const store = await openStore({ tables, log, keep: { batches: 1 }, retain: 'all', environment: 'test' });
  onTestFinished(() => store.close());
  for (const [i, n] of DAYS.entries()) await store.transact((tx) => tx.rows.put({ id: 'a', n: i + 1 }), { at: day(n) });
  expect(store.stats().log.batches).toBe(1);
  return { store, log };
}

async function firstOf(batches: AsyncIterable<{ readonly offset: number }>): Promise<number | undefined> {
  for await (const { offset } of batches) return offset;
  return undefined;
}

describe('a Date as a bound', () => {
  it('means the state at that time', () => {
    const store = inMemory();
    expect(store.diff(day(4), day(7))).toEqual(store.diff(3, 4));
    expect(store.diff(day(1), day(30))).toEqual(store.diff(0, 6));
    expect(store.stateHash(day(5))).toBe(store.stateHash(3));
    expect(store.firstWhere((db) => db.rows.has('a'), { from: day(5) })?.offset).toBe(3);
  });

  it.each([
    [day(4), day(6), [2, 3, 4]],
    [day(3), day(7), [2, 3, 4]],
    [day(4), day(4), [2, 3]],
    [day(5), day(5), []],
    [day(11), undefined, []],
    [day(11), 6, []],
    [undefined, day(1), []],
    [1, day(1), []],
    [3, day(6), [3, 4]],
  ])('selects the batches from %s to %s', (from, to, offsets) => {
    const store = inMemory();
    const range = { ...(from !== undefined && { from }), ...(to !== undefined && { to }) };
    expect(Array.from(store.steps(range), ({ batch }) => batch.offset)).toEqual(offsets);
    expect(store.history('rows', 'a', range).map(({ offset }) => offset)).toEqual(offsets);
  });

  it('makes `steps` go backwards if `from` is later than `to`', () => {
    const offsets = (from: Date | number, to: Date) =>
      Array.from(inMemory().steps({ from, to }), ({ batch }) => batch.offset);
    expect([offsets(day(7), day(4)), offsets(day(7), day(5)), offsets(3, day(1))]).toEqual([[4, 3, 2], [4], [3, 2, 1]]);
  });

  it('is refused if it is invalid, before the history, or in the future for a stream', () => {
    const store = inMemory({ keep: { batches: 2 } });
    const code = (name: string): unknown => expect.objectContaining({ code: name });
    expect(() => store.follow({ from: new Date(NaN) })).toThrow(code('OffsetInvalid'));
    expect(() => store.follow({ from: day(6) })).toThrow(code('OffsetCompacted'));
    expect(() => store.history('rows', 'a', { from: day(6) })).toThrow(code('OffsetCompacted'));
    expect(() => store.follow({ from: new Date(Date.now() + 60_000) })).toThrow(code('OffsetInFuture'));
  });

  it.each([inMemory, async () => (await onSharedLog()).store])(
    'works as the start of change streams and async history reads: %#',
    async (open) => {
      const store: CheckableStore<typeof tables> = await open();
      const from = day(4);
      const { signal } = new AbortController();
      expect(await firstOf(store.follow({ from }))).toBe(2);
      expect(await firstValueFrom(store.changes({ from }))).toMatchObject({ offset: 2 });
      const subscription = store.changes({ from, after: undefined }).pipe(filter(({ marker }) => marker === undefined));
      expect(await firstValueFrom(subscription)).toMatchObject({ offset: 2 });
      expect(await new Promise((resolve) => store.consume(resolve, { from, policy: 'drop' }))).toMatchObject({
        offset: 2,
      });
      expect(await store.history('rows', 'a', { from, to: day(5), signal })).toMatchObject([
        { offset: 2 },
        { offset: 3 },
      ]);
      expect(await store.diff(from, day(6), { signal })).toMatchObject([{ before: { n: 3 }, after: { n: 4 } }]);
      expect(await store.firstWhere(() => true, { from, signal })).toMatchObject({ offset: 3 });
      const stepped = [];
      for await (const { batch } of store.steps({ from, to: day(6), signal })) stepped.push(batch.offset);
      expect(stepped).toEqual([2, 3, 4]);
    },
  );

  it('begins named readers and readLog on a shared log', async () => {
    const { store, log } = await onSharedLog();
    expect(await firstValueFrom(store.changes({ name: 'a', from: day(5) }))).toMatchObject({ offset: 4 });
    expect(await firstOf(readLog({ tables, log, from: day(4) }))).toBe(2);
    expect(await firstOf(readLog({ tables, log, from: day(11) }))).toBeUndefined();
  });
});
