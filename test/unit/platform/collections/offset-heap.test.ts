import { expect, it } from 'vitest';

import { OffsetHeap } from '../../../../src/platform/collections/offset-heap.js';
import { seededRandom } from '../../../../src/txn/seeded-random.js';
import { expectLinear } from '../../../support/assertions/growth.js';

it('has the lowest offset and the order of insertion after any additions and deletions', () => {
  const random = seededRandom('heap');
  const heap = new OffsetHeap<{ offset: number }>();
  const model: { offset: number }[] = [];
  for (let step = 0; step < 3000; step++) {
    if (random() < 0.52 || model.length === 0) {
      model.push({ offset: Math.floor(random() * 200) });
      heap.add(model.at(-1)!);
    } else heap.delete(model.splice(Math.floor(random() * model.length), 1)[0]!);
    expect(heap.oldest?.offset ?? Infinity).toBe(Math.min(...model.map(({ offset }) => offset)));
  }
  expect([...heap]).toEqual(model);
});

it('deletes the oldest item without reading all others', async () => {
  class Item {
    constructor(readonly value: number) {}
    get offset() {
      return this.value;
    }
  }
  await expectLinear(Item.prototype, 'offset', (count) => {
    const heap = new OffsetHeap<Item>();
    for (let i = 0; i < count; i++) heap.add(new Item(i));
    while (heap.oldest !== undefined) heap.delete(heap.oldest);
  });
});
