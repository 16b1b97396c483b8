import type { Observable } from 'rxjs';

import { copyGraph } from '../../codecs/values/copy-graph.js';
import type { AnyBody, AnyTransactOptions } from '../../txn/transaction-runner.js';
import { DurableStore, type DurableStoreParts } from '../durable-store.js';
import type { WriterInfo } from '../types/shared-store.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

export interface SharedStoreParts extends DurableStoreParts {
  readonly writer: SharedWriter;
  readonly election: WriterElection;
}

/** A durable store whose log several processes share. */
export class SharedStore extends DurableStore {
  readonly #parts: SharedStoreParts;

  constructor(parts: SharedStoreParts) {
    super(parts);
    this.#parts = parts;
  }

  get role(): WriterInfo['role'] {
    return this.#parts.election.current.role;
  }

  /** The body may wait for its turn, or run again, after the caller has changed the options. */
  override transact(body: AnyBody, options?: AnyTransactOptions): unknown {
    return super.transact(body, copyGraph(options));
  }

  writer(): Observable<WriterInfo> {
    return this.#parts.election.changes;
  }

  async sync(): Promise<void> {
    return this.#parts.writer.sync();
  }
}
