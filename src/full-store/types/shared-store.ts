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

/** A store whose log several processes share. Reads are local: `sync` and `waitFor` wait for batches of the others. */
export interface SharedStore<S extends Tables, E extends Events = NoEvents> extends DurableStore<S, E> {
  /**
   * `writer` if this store accepts transactions. Those of a `reader` reject with `LogRefused`: send them to the writer.
   */
  readonly role: WriterInfo['role'];
  /** The present writer, and each change of it or of the role of this store. */
  writer(): Observable<WriterInfo>;
  /**
   * Resolves when this store has every batch that was acknowledged before the call, in any process. So the next read is
   * up to date.
   *
   * @throws (rejects) `LogRefused` if the database does not answer, `StoreClosed`
   */
  sync(): Promise<void>;
}
