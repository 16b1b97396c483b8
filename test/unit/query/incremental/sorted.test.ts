import { describe, expect, it } from 'vitest';

import { runStepsNow } from '../../../../src/platform/async/steps.js';
import { UNMETERED } from '../../../../src/query/engine/pausing.js';
import { insertSorted, removeSorted } from '../../../../src/query/incremental/sorted.js';

const ascending = (a: number, b: number) => a - b;

describe('a long sorted list', () => {
  it.each([3, 150])('inserts and removes %i items with few comparisons', (count) => {
    const list = Array.from({ length: 10_000 }, (_, i) => 2 * i);
    const items = [20_001, ...Array.from({ length: count - 1 }, (_, i) => ((i * 7919) % 10_000) * 2 - 1)];
    let comparisons = 0;
    const compare = (a: number, b: number) => (comparisons++, a - b);
    const longer = runStepsNow(insertSorted(UNMETERED, [...list], items, compare));
    expect(longer.join()).toBe([...list, ...items].sort(ascending).join());
    expect(runStepsNow(removeSorted(UNMETERED, longer, items, compare)).join()).toBe(list.join());
    expect(comparisons).toBeLessThan(40 * count);
  });
});
