// Deletes a user's data at a logout. Each database is cleared, and then deleted: another tab can block the deletion for
// long, but would refill a merely cleared database.

import { IndexedDb, MemoirError, settlesWithin } from '../../../core/facade.js';
import { NAMES, type StoredContent } from './stored-content.js';

const WAIT_MS = 2000;

export function clearDatabase(database: IndexedDb<StoredContent>): Promise<unknown> {
  return database.transact('readwrite', (stores) => NAMES.map((name) => stores[name].clear()));
}

/** @throws (rejects) `LogRefused` if the database is neither cleared nor deleted in time */
export async function deleteDatabase(name: string, cleared: Promise<unknown> | undefined): Promise<void> {
  const deleted = IndexedDb.delete(name);
  const gone = Promise.any([cleared ?? deleted, deleted]);
  if (await settlesWithin(WAIT_MS, Promise.allSettled([gone, deleted]))) return deleted;
  if (!(await settlesWithin(0, gone))) throw busy();
}

/** Clears and deletes databases that this client has not opened. Their connections close when the deletion begins. */
export async function deleteDatabases(matches: (name: string) => boolean): Promise<void> {
  const listing = IndexedDb.names();
  if (!(await settlesWithin(WAIT_MS, listing))) throw busy();
  const clear = (name: string) => IndexedDb.open<StoredContent>(name, NAMES).then(clearDatabase);
  await Promise.all((await listing).filter(matches).map((name) => deleteDatabase(name, clear(name))));
}

function busy(): MemoirError {
  return new MemoirError('LogRefused', 'IndexedDB is busy, so the data are not deleted yet: call close again');
}
