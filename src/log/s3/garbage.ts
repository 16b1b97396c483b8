// A head names only objects of the head before it, and new ones with its own sequence number. So if a commit does not
// name an object with its number or a lower one, no later commit does. That holds however old the commit is.
import { DATA_PREFIX, sequenceOf } from './blobs.js';
import { keysOf, type Commit } from './head.js';
import { requestEach, type ObjectStore } from './object-store.js';

/** Deletes what a commit has dropped. */
export async function deleteReplaced(store: ObjectStore, before: Commit, after: Commit): Promise<void> {
  if (before.catalog !== after.catalog) await deleteUnnamed(store, after, keysOf(before));
}

/** Also deletes what failed rounds have left. It lists all objects. */
export function collectGarbage(store: ObjectStore, commit: Commit): Promise<void> {
  return deleteUnnamed(store, commit, store.list(DATA_PREFIX));
}

async function deleteUnnamed(
  store: ObjectStore,
  commit: Commit,
  keys: Iterable<string> | AsyncIterable<string>,
): Promise<void> {
  const named = keysOf(commit);
  const garbage: string[] = [];
  for await (const key of keys)
    if (!named.has(key) && (sequenceOf(key) ?? Infinity) <= commit.sequence) garbage.push(key);
  await requestEach(garbage, (key) => store.delete(key));
}
