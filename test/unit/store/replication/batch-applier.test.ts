import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { createStore, openReplica, table } from '../../../../src/entries/index.js';

const Item = t.strict({ id: t.string });

function indexKey({ id }: t.TypeOf<typeof Item>): [string] {
  if (id === 'bad') throw new Error('cannot be indexed');
  return [id];
}

it('leaves no row of a batch in a replica if a later row of that batch fails', () => {
  using store = createStore({ tables: { items: table(Item, { primaryKey: 'id' }) } });
  const replica = openReplica({
    tables: { items: table(Item, { primaryKey: 'id', indexes: { byKey: { by: indexKey } } }) },
  });
  onTestFinished(() => replica.close());
  store.transact((tx) => {
    for (const id of ['a', 'bad']) tx.items.put({ id });
  });
  const batch = store.batch(1) as unknown as Parameters<typeof replica.apply>[0];
  expect(() => replica.apply(batch)).toThrow('cannot be indexed');
  // Leftover rows would become visible with the next batch.
  replica.apply({ ...batch, changes: [] });
  expect([...replica.store.now().items.scan()]).toEqual([]);
});
