import { describe, expect, it } from 'vitest';

import type { Condition, Value } from '../../../src/query/checked-query.js';
import { compileCondition } from '../../../src/query/engine/condition.js';
import { compareValues, compileOrder } from '../../../src/query/engine/values.js';
import { runStepsNow } from '../../../src/platform/async/steps.js';
import { firstRows } from '../../../src/query/engine/first-rows.js';
import { UNMETERED } from '../../../src/query/engine/pausing.js';

const ascending = [
  [undefined, null, false, true, -Infinity, 0, 2, Infinity, NaN, -1n, 3n, new Date(0), new Date(5)],
  ['', 'Ab', 'ab', '～', '😀', Uint8Array.of(), Uint8Array.of(1), Uint8Array.of(1, 0), Uint8Array.of(2)],
].flat();
const path = ['v'];
const matching = (condition: Condition) => ascending.filter((v) => compileCondition(condition)({ v }));

describe('the order of values', () => {
  it('is total', () => {
    for (const [i, a] of ascending.entries())
      for (const [j, b] of ascending.entries())
        expect(Math.sign(compareValues(a, structuredClone(b)))).toBe(Math.sign(i - j));
  });

  it('lets firstRows select the top rows of a long list', () => {
    const rows = Array.from({ length: 1000 }, (_, i) => ({ v: (i * 7) % 1000 }));
    expect(runStepsNow(firstRows(UNMETERED, rows, compileOrder([{ path, descending: true }]), 2))).toEqual([
      { v: 999 },
      { v: 998 },
    ]);
  });
});

describe('a condition', () => {
  it('finds each value by equality, and no other', () => {
    for (const v of ascending) expect(matching({ kind: 'in', path, values: [structuredClone(v)] })).toEqual([v]);
  });

  it('compares only values of the same type, and never NaN or null', () => {
    expect(matching({ kind: 'gte', path, value: 2 })).toEqual([2, Infinity]);
    expect(matching({ kind: 'lt', path, value: 2 })).toEqual([-Infinity, 0]);
    expect(matching({ kind: 'lte', path, value: null })).toEqual([]);
    expect(matching({ kind: 'lte', path, value: NaN })).toEqual([]);
  });

  it('ignores letter case on request', () => {
    expect(matching({ kind: 'startsWith', path, value: 'A' })).toEqual(['Ab']);
    expect(matching({ kind: 'contains', path, value: 'B', ignoreCase: true })).toEqual(['Ab', 'ab']);
  });

  it('treats inherited properties as missing', () => {
    expect(compileCondition({ kind: 'in', path: ['constructor'], values: [undefined] })({})).toBe(true);
  });
});

describe('many alternatives', () => {
  const equals = (field: string, value: Value): Condition => ({ kind: 'in', path: [field], values: [value] });
  const allOf = (...of: Condition[]): Condition => ({ kind: 'and', of });
  const anyOf = (of: readonly Condition[]): Condition => ({ kind: 'or', of });
  const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

  it.each([20, 2000])('cost a row three reads of a field at most, also if there are %i', (count) => {
    const test = compileCondition(anyOf(numbers(count).map((i) => allOf(equals('shop', i % 2), equals('item', i)))));
    const readsOf = (row: object) => {
      let reads = 0;
      const get = (target: object, name: string): unknown => {
        reads++;
        return Reflect.get(target, name);
      };
      return [test(new Proxy(row, { get })), reads];
    };
    expect(readsOf({ shop: 1, item: count - 1 })).toEqual([true, 3]);
    expect(readsOf({ shop: 0, item: count - 1 })).toEqual([false, 2]);
    expect(readsOf({ shop: 0, item: count })).toEqual([false, 1]);
  });

  it.each<[string, readonly Condition[]]>([
    ['all fix one field', []],
    ['two fix the same value', [allOf(equals('w', 1), equals('v', 2))]],
    ['one ignores case', [{ kind: 'in', path, values: ['AB'], ignoreCase: true }]],
    ['one has a list', [{ kind: 'in', path, values: [0, 2, 3n] }]],
    ['one is negated', [{ kind: 'not', of: equals('v', 2) }]],
    ['one fixes another field', [equals('w', 1)]],
    ['one fixes a nested field', [{ kind: 'in', path: ['v', 'w'], values: [1] }]],
  ])('hold if any of them does: %s', (_, further) => {
    const alternatives = [...ascending.map((v) => allOf(equals('v', structuredClone(v)), equals('w', 0))), ...further];
    const rows = [...ascending, -0, 7, { w: 1 }, [2]].flatMap((v) => [0, 1].map((w) => ({ v, w })));
    const tests = alternatives.map((alternative) => compileCondition(alternative));
    const test = compileCondition(anyOf(alternatives));
    expect(rows.map((row) => test(row))).toEqual(rows.map((row) => tests.some((one) => one(row))));
  });

  it('skip no part that can fail or read other rows', () => {
    let calls = 0;
    const test = () => ++calls > 0;
    const custom: Condition = { kind: 'custom', test };
    const parts: Condition[] = [
      custom,
      { kind: 'not', of: custom },
      { kind: 'some', path: ['list'], where: custom },
      { kind: 'has', link: { table: 'others', where: allOf(), key: ['id'], from: ['v'] } },
    ];
    for (const part of parts)
      compileCondition(anyOf(numbers(20).map((i) => allOf(part, equals('v', i)))), () => test)({ v: -1, list: [1] });
    expect(calls).toBe(20 * parts.length);
  });
});
