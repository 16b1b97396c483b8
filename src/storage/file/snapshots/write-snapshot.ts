import { basename, dirname } from 'node:path';

import { refusedError } from '../files/file-errors.js';
import { systemDisk } from '../host/node-host.js';
import { writeAtomically } from '../files/atomic-write.js';

/**
 * Writes a snapshot to a file, atomically: writes and syncs a temporary file, then renames it, replacing any existing
 * file. `readSnapshot` reads the bytes of the file.
 *
 * @param path of the file, in an existing folder
 * @param snapshot the result of `store.snapshot()`; it is encoded in slices, while the store stays usable
 * @throws (rejects) `LogRefused` if writing fails; an existing file is then unchanged
 *
 * @example
 * ```ts
 * import { mkdtempSync, readFileSync } from 'node:fs';
 * import { tmpdir } from 'node:os';
 * import { join } from 'node:path';
 * import * as t from 'io-ts';
 * import { createStore, readSnapshot, table } from 'memoir';
 * import { writeSnapshot } from 'memoir/log/file';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * const path = join(mkdtempSync(join(tmpdir(), 'state-')), 'state.avro');
 * await writeSnapshot(path, store.snapshot());
 * console.log((await readSnapshot(readFileSync(path))).rows); // 1
 * ```
 */
export async function writeSnapshot(
  path: string,
  snapshot: { chunks(): AsyncIterable<Uint8Array>; close(): void },
): Promise<void> {
  try {
    await writeAtomically(systemDisk(), dirname(path), basename(path), snapshot.chunks());
  } catch (cause) {
    throw refusedError(`cannot write ${path}`, cause);
  } finally {
    // If the disk fails before the first chunk is read, the snapshot is still open.
    snapshot.close();
  }
}
