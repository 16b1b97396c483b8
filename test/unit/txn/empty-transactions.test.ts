import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { createStore, table } from '../../../src/entries/index.js';

const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

it.each([
  ['memoir/core', createCoreStore],
  ['memoir', createStore as unknown as typeof createCoreStore],
])('a store of %s remembers an empty transaction only if it has an id, and does not opt out', (_, create) => {
  const store = create({ tables });
  store.transact(() => undefined);
  store.transact(() => undefined, { id: 'again', evenEmpty: false });
  expect(store.head).toBe(0);
  store.transact((tx) => tx.tasks.delete('t1'), { id: 'once' });
  store.transact((tx) => tx.tasks.insert({ id: 't1' }));
  expect(store.transact((tx) => tx.tasks.delete('t1'), { id: 'once' })).toMatchObject({ repeated: true, offset: 1 });
  expect(store.now().tasks.has('t1')).toBe(true);
});

it('records an empty async transaction with an id', async () => {
  const store = createStore({ tables });
  expect(await store.transactAsync(() => Promise.resolve(), { id: 'empty' })).toMatchObject({ offset: 1 });
});
