import { describe, expect, it } from 'vitest';

import { runDemo } from '../../../examples/shop/main.js';
import { order } from '../../../examples/shop/order.js';
import { specificationOf } from '../../../src/entries/testing.js';

describe('an order', () => {
  it('accepts or rejects each command depending on its state', () => {
    const given = specificationOf(order);
    const placed = { type: 'OrderPlaced', data: { item: 'rug', cents: 5 } } as const;
    given([]).when({ do: 'place', item: 'rug', cents: 5 }).then(placed);
    given([placed]).when({ do: 'place', item: 'rug', cents: 5 }).thenThrows('already exists');
    given([placed])
      .when({ do: 'cancel', reason: 'late' })
      .then({ type: 'OrderCancelled', data: { item: 'rug', cents: 5, reason: 'late' } });
    given([placed, { type: 'OrderShipped', data: {} }])
      .when({ do: 'cancel', reason: 'late' })
      .thenThrows('is shipped');
  });
});

describe('the shop', () => {
  it('corrects a projection while orders come in, and prints this output in the demo', async () => {
    const lines: string[] = [];
    const shop = await runDemo((line) => lines.push(line));
    expect(lines).toEqual([
      'order 0 cannot be shipped: the status of the order is cancelled',
      'sales, with cancelled orders: book 200, lamp 200, rug 200',
      'the projection hours is 660 batches behind',
      'version 1 was replaced by 2 while orders came in: 3 rows differ',
      'sales: book 180, lamp 180, rug 180',
      'version 2 was replaced by 1',
      'the projection hours is up to date: 60 orders of 110000 cents in the first hour',
    ]);
    shop.check();
  });
});
