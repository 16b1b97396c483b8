import * as t from 'io-ts';
import { describe, expect, it, onTestFinished } from 'vitest';

import { createStore, openReplica, table } from '../../../../../src/entries/index.js';

const tables = { people: table(t.strict({ id: t.string, email: t.string, visits: t.number }), { primaryKey: 'id' }) };
const ADA = { table: 'people', key: 'p1' } as const;
const FIELDS = { fields: { email: 'gone' } };

function open() {
  const store = createStore({ tables });
  const replica = openReplica({ tables });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.people.insert({ id: 'p1', email: 'ada@example.org', visits: 0 }));
  store.transact((tx) => tx.people.update('p1', { visits: 1 }));
  return { store, replica };
}

describe('a replica that gets an erasure without the old values', () => {
  it.each([[FIELDS], [{}]])('refuses a new batch, with the options %j', async (options) => {
    const { store, replica } = open();
    const batches = [store.batch(1), store.batch(2)];
    store.changes({ erasures: 'handled' }).subscribe((batch) => batches.push(batch));
    await store.erase(ADA, options);
    for (const batch of batches.slice(0, 2)) replica.apply(batch);
    expect(() => replica.apply(batches[2]!)).toThrow('restore a snapshot of the source');
  });

  it('refuses it if only its history has an old value', async () => {
    const { store, replica } = open();
    replica.apply(store.batch(1));
    await store.erase(ADA, FIELDS);
    replica.apply(store.batch(2));
    expect(replica.store.now().people.get('p1')?.email).toBe('gone');
    expect(() => replica.apply(store.batch(3))).toThrow('restore a snapshot of the source');
  });

  it('applies it if it has only read the erased history', async () => {
    const { store, replica } = open();
    await store.erase(ADA, FIELDS);
    store.transact((tx) => tx.people.update('p1', { email: 'new@example.org' }));
    await store.erase(ADA, { fields: { email: 'gone again' } });
    for (let offset = 1; offset <= store.head; offset++) replica.apply(store.batch(offset));
    expect(replica.store.head).toBe(5);
  });
});
