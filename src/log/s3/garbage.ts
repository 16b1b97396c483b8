// A head names only objects of the head before it, and new ones with its own sequence number. So if a commit does not
// name an object with its number or a lower one, no later commit does. That holds however old the commit is.
import { DATA_PREFIX, sequenceOf } from './blobs.js';
import { keysOf, type Commit } from './head.js';
import { requestEach, type ObjectStore } from './object-store.js';

/** The keys that a commit has dropped. */
export function droppedKeys(before: Commit, after: Commit): readonly string[] {
  if (before.catalog === after.catalog) return [];
  const named = keysOf(after);
  return [...keysOf(before)].filter((key) => !named.has(key));
}

/** Deletes what a commit does not name. It lists all objects, and returns those that the newest chain lacks. */
export async function collectGarbage(store: ObjectStore, commit: Commit): Promise<readonly string[]> {
  const present = new Set<string>();
  for await (const key of store.list(DATA_PREFIX)) present.add(key);
  await deleteUnnamed(store, commit, present);
  const needed = keysOf({ ...commit, state: { ...commit.state, earlier: [] } });
  return [...needed].filter((key) => !present.has(key));
}

async function deleteUnnamed(store: ObjectStore, commit: Commit, keys: ReadonlySet<string>): Promise<void> {
  const named = keysOf(commit);
  const garbage = [...keys].filter((key) => !named.has(key) && (sequenceOf(key) ?? Infinity) <= commit.sequence);
  await requestEach(garbage, (key) => store.delete(key));
}
