import type { Observable } from 'rxjs';

import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { DurableStore } from './writable-store.js';

/** Which process writes to a shared log. */
export interface WriterInfo {
  /** `writer` if this store accepts transactions. */
  readonly role: 'writer' | 'reader';
  /** The `address` option of the process that writes, if it has one. */
  readonly address: string | undefined;
}

/**
 * A store whose log several processes share. Reads use this process's copy of the state, which can lag behind. To wait
 * for the batches of other processes, use `sync` or `waitFor`.
 *
 * In a rolling deploy, an old process that encounters unreadable data passes `SchemaIncompatible` to `onError`, and
 * closes its store. Its server answers 503, and clients retry their commands. While the writer changes, commands can
 * get 503 for a moment, and `onError` may report that they cannot be forwarded. memoir's client retries automatically.
 * Other callers must retry with the same `id`.
 *
 * If the old processes still run, a new process with a data upgrade takes over as the writer after `takeoverMs` to run
 * it. With `writers: 'many'`, each write by an old process restarts a running upgrade.
 */
export interface SharedStore<S extends Tables, E extends Events = NoEvents> extends DurableStore<S, E> {
  /**
   * `writer` if this store accepts transactions. On a `reader`, they reject with `LogRefused`: forward the request to
   * the writer.
   */
  readonly role: WriterInfo['role'];
  /** Emits the current writer, and emits again whenever the writer or this store's role changes. */
  writer(): Observable<WriterInfo>;
  /**
   * Resolves when this store has every batch that any process acknowledged before the call, so that the next read is up
   * to date. Call it before `batchOf(id)` if another process may have committed that transaction.
   *
   * JetStream has no linearizable reads, so there it appends an empty block, which concurrent calls share.
   *
   * @throws (rejects) `LogRefused` if the database does not answer, `StoreClosed`
   */
  sync(): Promise<void>;
}
