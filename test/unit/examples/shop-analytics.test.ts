import { createStore } from 'memoir';
import { expect, it } from 'vitest';

import { events, projections, tables } from '../../../examples/shop-analytics.js';
import { emitAll, naiveViews, shopEvents, viewsIn } from '../../support/stores/shop-events.js';

it.each([1, 25])('the views of the shop equal a naive model, with %i events in a batch', (size) => {
  const store = createStore({ tables, events, projections });
  const all = shopEvents(300);
  for (let i = 0; i < all.length; i += size) store.transact((tx) => emitAll(tx, all.slice(i, i + size)));
  expect(viewsIn(store.now())).toEqual(naiveViews(all));
  expect(viewsIn(store.asOf(150 / size))).toEqual(naiveViews(all.slice(0, 150)));
  expect(store.check({ report: true })).toEqual({});
});
