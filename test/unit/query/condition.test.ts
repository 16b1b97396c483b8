import { describe, expect, it } from 'vitest';

import type { Condition } from '../../../src/query/checked-query.js';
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
