import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { count, groupBy } from '../../../../../src/entries/folds.js';
import { createStore, table } from '../../../../../src/entries/index.js';

it('does not take the version in the meta of a rebuild for the key of a row', async () => {
  const tables = { users: table(t.strict({ id: t.number, city: t.string }), { primaryKey: 'id' }) };
  const cities = (version: number) =>
    groupBy({ name: 'cities', version, of: tables, by: 'city', measures: { users: count() } });
  const store = createStore({ tables, projections: [cities(1)] });
  store.transact((tx) => tx.users.insert({ id: 2, city: 'York' }));
  const { offset } = await store.rebuild(cities(2));
  expect(store.batch(offset).meta).toMatchObject({ projection: 'cities', version: 2 });
  expect(await store.erase({ table: 'users', key: 2 })).toMatchObject({ isFound: true, kept: [] });
});
