import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/core.js';

const tables = { notes: table(t.strict({ id: t.Int }), { primaryKey: 'id' }) };

it('continues a sequence in the next transaction of a core store', () => {
  const store = createStore({ tables });
  for (let i = 0; i < 3; i++) store.transact((tx) => tx.notes.put({ id: tx.nextId('notes') }));
  expect(Array.from(store.now().notes.scan(), ({ id }) => id)).toEqual([1, 2, 3]);
});
