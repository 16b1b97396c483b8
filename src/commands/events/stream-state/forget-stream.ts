import type { Events } from '../../../codecs/definitions/event-types.js';
import type { Emitter } from '../../../txn/transaction-types.js';

/** The method of a transaction's stream that implements `forgetStream`. */
export const FORGET_STREAM = Symbol.for('memoir.forgetStream');

/**
 * Deletes an event stream that is part of the state, and also forgets its name and its last position, which `delete()`
 * keeps in memory and in every snapshot. Its batches stay in the log.
 *
 * If a later transaction uses the name again, its events are numbered from 1, so an old expected position can match the
 * new stream. A stream that has events again at the end of this transaction is only truncated.
 *
 * @param tx the transaction
 * @param name the name of the stream
 * @throws `OptionInvalid` if the stream is not part of the state, or has not been written to since it became so
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, forgetStream, table } from 'memoir';
 *
 * const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const store = createStore({ tables, events: { Done: t.strict({}) }, streamsAsState: true });
 * store.transact((tx) => tx.emit('Done', {}, { stream: 'job-7' }));
 * store.transact((tx) => forgetStream(tx, 'job-7'));
 * console.log(store.stream('job-7').head); // 0
 * ```
 */
export function forgetStream<E extends Events>(tx: Emitter<E>, name: string): void {
  (tx.stream(name) as unknown as { [FORGET_STREAM](): void })[FORGET_STREAM]();
}
