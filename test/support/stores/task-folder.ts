// Stores in a temporary folder with small files and few batches in memory, for tests of followers.
import * as t from 'io-ts';
import { openStore, table, type DurableStore, type OpenOptions } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { afterEach, beforeEach } from 'vitest';

import { testFolder } from '../folders/temporary-folders.js';

export const tables = { tasks: table(t.strict({ id: t.Int, text: t.string }), { primaryKey: 'id' }) };
export type TaskStore = DurableStore<typeof tables>;

/** Gives each test a folder, and closes the stores that it has opened. */
export function taskFolder() {
  let root: string;
  const stores: { close(): unknown }[] = [];
  beforeEach(() => {
    root = testFolder();
  });
  afterEach(async () => {
    for (const store of stores.splice(0)) await store.close();
  });
  const folder = (name = 'log') => `${root}/${name}`;
  const closeLater = <A extends { close(): unknown }>(store: A) => (stores.push(store), store);
  const open = async (options: Partial<OpenOptions<typeof tables>> = {}, files: Partial<FileLogOptions> = {}) => {
    const log = fileLog({ dir: folder(), segmentBytes: 2000, fsync: 'never', ...files });
    const { keep = { batches: 5 } } = options;
    return closeLater(await openStore({ tables, log, keep, retain: keep, environment: 'test', ...options }));
  };
  return { folder, open, closeLater };
}

export const offsets = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** Inserts each task in a batch of its own. Ten at a time, since a file ends only between groups of batches. */
export async function insert(store: TaskStore, from: number, to: number) {
  for (let first = from; first <= to; first += 10) {
    const ids = offsets(first, Math.min(to, first + 9));
    await Promise.all(ids.map((id) => store.transact((tx) => tx.tasks.insert({ id, text: 'x'.repeat(100) }))));
  }
}

/** Appends a batch, and removes the files that two snapshots have made obsolete. */
export async function compactFiles(store: TaskStore) {
  await store.saveSnapshot();
  await store.transact(() => undefined, { evenEmpty: true });
  await store.saveSnapshot();
}

/** The offsets of the next items. */
export async function take(items: AsyncIterator<{ readonly offset: number }, undefined>, count: number) {
  const taken: number[] = [];
  while (taken.length < count) taken.push((await items.next()).value!.offset);
  return taken;
}
