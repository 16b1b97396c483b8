import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { compareKeys } from '../../../../src/codecs/keys/key.js';
import { createStore, table, type Key, type Range, type ViewOf } from '../../../../src/entries/index.js';

/** Keys that are easily confused: common prefixes, '', null, and characters whose order differs in UTF-16 and UTF-8. */
const XS = [null, '', 'a', 'ab', 'b'];
const YS = ['', 'a', 'aé', 'ab', 'b\u{1f600}', 'b\u{1f600}c', 'b\u{1f601}', 'b\uffff', 'c\0', 'c'];
const ROWS = XS.flatMap((x) => YS.map((y) => ({ id: `${x}/${y}`, x, y })));

const Row = t.strict({ id: t.string, x: t.union([t.string, t.null]), y: t.string });
const items = table(Row, {
  primaryKey: 'id',
  indexes: { fields: ['x', 'y'], computed: { by: ({ x, y }) => [x, y] }, lower: { on: ['x', 'y'], lower: true } },
});
type Pair = readonly [string | null, string];
type Bounds = Range<Pair>;

/** The ids of the rows in a range, in key order, by a filter over all rows. */
function expectedIds({ prefix, startsWith, gt, gte, lt, lte }: Bounds): string[] {
  const start = startsWith?.at(-1);
  const isWithin = ({ x, y }: { readonly x: string | null; readonly y: string }, row: number): boolean =>
    (prefix === undefined || orderTo(prefix)[row] === 0) &&
    (gt === undefined || orderTo(gt)[row]! > 0) &&
    (gte === undefined || orderTo(gte)[row]! >= 0) &&
    (lt === undefined || orderTo(lt)[row]! < 0) &&
    (lte === undefined || orderTo(lte)[row]! <= 0) &&
    (typeof start !== 'string' ||
      (orderTo(startsWith!.slice(0, -1))[row] === 0 && [x, y][startsWith!.length - 1]?.startsWith(start) === true));
  return SORTED_ROWS.filter(isWithin).map(({ id }) => id);
}

const SORTED_ROWS = ROWS.toSorted((a, b) => compareKeys([a.x, a.y], [b.x, b.y]) || (a.id < b.id ? -1 : 1));
const orders = new Map<string, readonly number[]>();
/** How each of the sorted rows compares with a bound, which applies only to as many key parts as it has. */
function orderTo(bound: Key): readonly number[] {
  const name = JSON.stringify(bound);
  const cached = orders.get(name) ?? SORTED_ROWS.map(({ x, y }) => compareKeys([x, y].slice(0, bound.length), bound));
  orders.set(name, cached);
  return cached;
}

const bounds = [
  [],
  ...XS.map((x) => [x]),
  ['aa'],
  [null, ''],
  ['', 'b'],
  ['a', ''],
  ['a', 'a'],
  ['a', 'b\u{1f600}'],
  ['ab', 'zz'],
  ['b', 'c\0'],
] as unknown as readonly Pair[];
const stringPrefixes = [
  [''],
  ['a'],
  ['ab'],
  ['b'],
  ['q'],
  ['', ''],
  [null, 'b'],
  ['a', ''],
  ['a', 'a'],
  ['a', 'aé'],
  ['a', 'b\u{1f600}'],
  ['a', 'b\u{1f601}'],
  ['a', 'b\u{10ffff}'],
  ['b', 'c\0'],
  ['b', 'b'],
] as unknown as readonly Pair[];

const lowerBounds: readonly Bounds[] = [{}, ...bounds.flatMap((bound): Bounds[] => [{ gt: bound }, { gte: bound }])];
const upperBounds: readonly Bounds[] = [{}, ...bounds.flatMap((bound): Bounds[] => [{ lt: bound }, { lte: bound }])];
const someBounds = [...lowerBounds, ...upperBounds].filter(({ gt, gte, lt, lte }) => {
  const bound = (gt ?? gte ?? lt ?? lte)?.join();
  return bound === 'a' || bound === 'a,a' || bound === 'a,b\u{1f600}' || bound === ',';
});
const allRanges: readonly Bounds[] = [
  ...lowerBounds.flatMap((low) => upperBounds.map((high) => ({ ...low, ...high }))),
  ...someBounds.flatMap((one) => bounds.map((prefix) => ({ ...one, prefix }))),
  ...someBounds.flatMap((one) => stringPrefixes.map((startsWith) => ({ ...one, startsWith }))),
];

describe('a range', () => {
  const store = createStore({ tables: { items } });
  store.transact((tx) => {
    for (const row of ROWS.toReversed()) tx.items.insert(row);
  });
  const pastView = store.now();
  store.transact((tx) => {
    for (const { id } of ROWS.filter((_row, i) => i % 3 === 0)) tx.items.delete(id);
    for (const { id } of ROWS.filter((_row, i) => i % 3 === 1)) tx.items.update(id, { x: 'moved', y: id });
    for (const { x, y } of ROWS) tx.items.insert({ id: `${x}/${y}/later`, x, y });
  });
  /** A store without history. */
  const fresh = createStore({ tables: { items } });
  fresh.transact((tx) => ROWS.map((row) => tx.items.insert(row)));

  type Reader = Pick<ViewOf<typeof store>['items'], 'scan' | 'count' | 'first' | 'last'>;
  /** The ranges of which a method returns other rows than expected. */
  const wrongRanges = (reader: Reader, index: 'fields' | 'computed', ranges: readonly Bounds[]) =>
    ranges.filter((range) => {
      const expected = expectedIds(range);
      const ids = (more: object) => Array.from(reader.scan(index, { ...range, ...more }), ({ id }) => id).join();
      const isRight =
        ids({}) === expected.join() &&
        ids({ reverse: true, limit: 9 }) === expected.toReversed().slice(0, 9).join() &&
        reader.count(index, { ...range, limit: 7 }) === Math.min(7, expected.length) &&
        reader.first(index, range)?.id === expected[0] &&
        reader.last(index, range)?.id === expected.at(-1);
      return !isRight;
    });

  it('selects the rows whose leading key parts are within its bounds, for every combination of bounds', () => {
    expect(allRanges.length).toBeGreaterThan(900);
    expect(wrongRanges(fresh.now().items, 'fields', allRanges)).toEqual([]);
  });

  it.each(['fields', 'computed'] as const)('selects the same rows in past views, by an index on %s keys', (index) => {
    const ranges = allRanges.filter((_range, i) => i % 6 === (index === 'fields' ? 0 : 1));
    expect(wrongRanges(pastView.items, index, ranges)).toEqual([]);
    if (index === 'computed') expect(wrongRanges(fresh.now().items, index, ranges)).toEqual([]);
  });

  it('selects the same rows in a transaction', () => {
    const ranges = allRanges.filter((_range, i) => i % 6 === 2);
    expect(fresh.transact((tx) => wrongRanges(tx.items, 'fields', ranges)).result).toEqual([]);
  });

  it('selects the same rows for deleteRange', () => {
    const wrong = stringPrefixes.filter((startsWith) => {
      const { result, changes } = fresh.with((tx) =>
        tx.items.deleteRange('fields', { startsWith, reverse: true, limit: 3 }),
      );
      const expected = expectedIds({ startsWith }).slice(-3).toSorted();
      const deleted = changes.map(({ key }) => key).toSorted();
      return result !== expected.length || deleted.join() !== expected.join();
    });
    expect(wrong).toEqual([]);
  });

  it('is empty if its end is before its start', () => {
    const { items: reader } = fresh.now();
    expect([...reader.scan('fields', { gt: ['b'], lt: ['a'] })]).toEqual([]);
    expect(reader.count('fields', { gt: ['a'], lt: ['a'] })).toBe(0);
    expect(reader.count('fields', { prefix: ['a'], gt: ['b'] })).toBe(0);
  });

  it('has no rows with limit 0, and all rows with limit Infinity', () => {
    const { items: reader } = fresh.now();
    expect([...reader.scan({ limit: 0 })]).toEqual([]);
    expect(reader.count({ limit: 0 })).toBe(0);
    expect([reader.first({ limit: 0 }), reader.last('fields', { limit: 0 })]).toEqual([undefined, undefined]);
    expect(fresh.with((tx) => tx.items.deleteRange({ limit: 0 })).result).toBe(0);
    expect(reader.count({ limit: Infinity })).toBe(ROWS.length);
  });

  it('is converted to lower case like the keys of the index', () => {
    const other = createStore({ tables: { items } });
    other.transact((tx) => [
      tx.items.insert({ id: '1', x: 'ΣΑΣ', y: 'İ' }),
      tx.items.insert({ id: '2', x: 'σας', y: '' }),
    ]);
    const ids = (range: Bounds) => Array.from(other.now().items.scan('lower', range), ({ id }) => id).join();
    expect(ids({ prefix: ['ΣΑΣ'] })).toBe('1');
    expect(ids({ startsWith: ['ΣΑ'] })).toBe('2,1');
    expect(ids({ prefix: ['σασ', 'i'] })).toBe('1');
  });
});
