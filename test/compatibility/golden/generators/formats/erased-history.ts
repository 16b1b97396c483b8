import type { DurableStore, Store } from '../../../../../src/entries/index.js';
import { write, type goldenTables } from './history.js';

type Tables = typeof goldenTables;
type Body = Parameters<Store<Tables>['transact']>[0];

/**
 * Erases fields of a row and, once all files are in format 3, another row that was deleted earlier.
 *
 * @param transact commits a transaction in between
 */
export async function eraseSome(
  store: Pick<Store<Tables>, 'erase'>,
  transact: (body: Body, options: { readonly id: string }) => unknown,
): Promise<void> {
  const eraseIn = ['all:meta', 'all:ids'];
  const fields = { text: 'gone', raw: new Uint8Array(2), when: new Date(0), maybe: undefined };
  await store.erase(
    { table: 'everything', key: 'one' },
    { fields, eraseIn, keep: ['everything', 'odd-name', 'all:meta'] },
  );
  await transact((tx) => void tx['odd-name'].insert({ a: 'last', 'b-c': 1 }), { id: 'last' });
  await store.erase(
    { table: 'everything', key: 'two' },
    { texts: ['ada'], eraseIn, keep: ['everything', 'odd-name', 'all:meta'] },
  );
}

/** Writes the batches of the folders without events, and erases some of their values. */
export async function writeErased(store: DurableStore<Tables>): Promise<void> {
  await write(store);
  await eraseSome(store, async (body, options) => store.transact(body, options));
}
