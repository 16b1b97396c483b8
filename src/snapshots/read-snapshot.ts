import { verifySnapshot, type ReadSnapshotOptions, type VerifiedSnapshot } from './verified-snapshot.js';
import { platform } from '../platform/platform.js';

/**
 * Reads a snapshot and verifies it completely: the checksum, every row, and the state hash. It works in time slices, so
 * that it does not block the event loop.
 *
 * A folder encodes rows in Avro, and every other store in JSON, unless you pass a `codec`. Avro is smaller and faster,
 * but compiles code at run time, which a Content Security Policy can forbid. It holds integers of up to 64 bits, so
 * store larger ones as strings.
 *
 * @param bytes the bytes from `toBytes()` or `chunks()` of a snapshot. They are copied gradually, so do not modify
 *   them until the promise resolves
 * @param options the codec that it was written with, if not JSON; see {@link ReadSnapshotOptions}
 * @returns the snapshot, to pass to `createStore({ snapshot })` or `restore`
 * @throws (rejects) `Damaged` if the bytes are corrupt; `FormatUnknown` if they are not a snapshot, or need another
 *   codec or a newer version of memoir; `OptionInvalid`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, readSnapshot, table } from 'memoir';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' }) };
 * const store = createStore({ tables });
 * store.transact((tx) => tx.tasks.insert({ id: 't1', done: false }));
 * const bytes = await store.snapshot().toBytes();
 *
 * const again = createStore({ tables, snapshot: await readSnapshot(bytes) });
 * console.log(again.head, again.now().tasks.get('t1')?.done); // 1 false
 * ```
 */
export async function readSnapshot(bytes: Uint8Array, options: ReadSnapshotOptions = {}): Promise<VerifiedSnapshot> {
  return verifySnapshot(bytes, options, platform);
}
