// A commit references only the previous commit's objects, and new ones with its own sequence number. So if commit n
// omits an object numbered n or lower, all later commits do too. Garbage collection is thus safe from a stale commit.
import { DATA_PREFIX, sequenceOf } from './blobs.js';
import { keysOf, type Commit } from './head.js';
import { requestEach, type ObjectStore } from './object-store.js';

/** The keys that a commit has dropped. */
export function droppedKeys(before: Commit, after: Commit): readonly string[] {
  if (before.catalog === after.catalog) return [];
  const named = keysOf(after);
  return [...keysOf(before)].filter((key) => !named.has(key));
}

/** Deletes the objects that a commit does not reference. Returns the keys of the newest chain's missing objects. */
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
