import type { DurableStore } from '../../../../../src/entries/index.js';
import type { eventTables } from './event-history.js';

/** Writes a batch with an id, two without, and one with an id, and a snapshot after the second. */
export async function writeIds(store: DurableStore<typeof eventTables>): Promise<void> {
  await store.transact((tx) => tx.items.insert({ id: 'a' }), { id: 'first' });
  await store.transact((tx) => tx.items.insert({ id: 'b' }));
  await store.saveSnapshot();
  await store.transact((tx) => tx.items.insert({ id: 'c' }));
  await store.transact((tx) => tx.items.insert({ id: 'd' }), { id: 'last' });
}
