import * as t from 'io-ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { serve } from '../../../../../src/entries/server.js';
import { OrderedTree } from '../../../../../src/engine/indexes/tree/ordered-tree.js';
import { Engine } from '../../../../../src/engine/tables/engine.js';

const ROWS = 5000;
const tickets = table(t.strict({ id: t.number, rank: t.number }), { primaryKey: 'id', indexes: { byRank: ['rank'] } });

it.each([
  { query: { orderBy: { rank: 'asc' }, limit: 1 }, result: [{ id: ROWS - 1, rank: 1 }], indexes: 1 },
  { query: { where: { rank: 2 } }, result: [{ id: ROWS - 2, rank: 2 }], indexes: 1 },
  { query: { measures: { top: { max: 'rank' } } }, result: { top: ROWS }, indexes: 1 },
  { query: { where: { id: 0 } }, result: [{ id: 0, rank: ROWS }], indexes: 0 },
])('a served query completes only its own deferred index, in slices: $query', async ({ query, result, indexes }) => {
  // No work in the background.
  const isBehind = vi.spyOn(Engine.prototype, 'isBehind', 'get').mockReturnValue(false);
  const catchUp = vi.spyOn(OrderedTree.prototype, 'catchUp');
  onTestFinished(() => [isBehind, catchUp].forEach((spy) => spy.mockRestore()));
  const store = createStore({ tables: { tickets } });
  store.transact((tx) => {
    for (let id = 0; id < ROWS; id++) tx.tickets.insert({ id, rank: ROWS - id });
  });
  const handler = serve(store, { authenticate: () => ({ user: { id: 'ada' } }), access: { tickets: { read: true } } });
  const body = JSON.stringify({ query: { from: 'tickets', ...query } });
  const headers = { 'content-type': 'application/json' };
  const response = await handler(new Request('http://127.0.0.1/query', { method: 'POST', headers, body }));
  expect(await response.json()).toMatchObject({ result });
  expect(new Set(catchUp.mock.contexts).size).toBe(indexes);
  expect(catchUp.mock.calls.length).toBeGreaterThanOrEqual(3 * indexes);
});
