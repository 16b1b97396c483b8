import { describe, expect, it } from 'vitest';

import { flatten } from '../../../../src/platform/async/flatten.js';

/** Yields lists, or throws where one is an error. */
function source(...lists: readonly (readonly number[] | Error)[]) {
  const seen: string[] = [];
  async function* generate() {
    try {
      for (const list of lists) {
        await Promise.resolve();
        if (list instanceof Error) throw list;
        seen.push(`read ${list.join()}`);
        yield list;
      }
    } finally {
      seen.push('closed');
    }
  }
  return { items: flatten(generate()), seen };
}

describe('flatten', () => {
  it('returns all items in order, and skips empty lists', async () => {
    const all = [];
    for await (const item of source([], [1, 2], [], [], [3], []).items) all.push(item);
    expect(all).toEqual([1, 2, 3]);
  });

  it('reads a list only when its first item is asked for, and closes the source at a break', async () => {
    const { items, seen } = source([1, 2], [3]);
    for await (const item of items) if (item === 2) break;
    expect(seen).toEqual(['read 1,2', 'closed']);
  });

  it('resolves concurrent calls in the order in which they were made', async () => {
    const { items } = source([1, 2], [3], [4, 5]);
    const first = await items.next();
    const steps = await Promise.all([items.next(), items.next(), items.next(), items.return!(), items.next()]);
    expect([first, ...steps].map(({ value }) => value)).toEqual([1, 2, 3, 4, undefined, undefined]);
  });

  it('fails after the items before an error, and then ends', async () => {
    const { items } = source([1], new Error('broken'), [2]);
    const steps = await Promise.allSettled([items.next(), items.next(), items.next()]);
    expect(steps).toMatchObject([
      { value: { value: 1 } },
      { reason: { message: 'broken' } },
      { value: { done: true } },
    ]);
  });
});
