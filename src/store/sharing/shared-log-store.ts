import type { Observable } from 'rxjs';

import type { Events } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import { isDryRun } from '../../corrections/merge/run-merge.js';
import type { FiredTimers } from '../../commands/timers/timer-types.js';
import { trackWrite } from '../../changes/effects/handler-transactions.js';
import { isRange } from '../../corrections/undo/undo-range.js';
import type { UndoTarget } from '../../corrections/undo/undo-types.js';
import type { Position } from '../../log/position.js';
import type { AnyBody } from '../../txn/transaction-runner.js';
import { REQUIRE_CONFIRMATION, type SharedInternals } from '../internals.js';
import { LoggedStore, type LoggedStoreParts } from '../logged-store.js';
import { STORE_PARTS } from '../store-reader.js';
import type { SharedStore, WriterInfo } from '../types/shared-store.js';
import type { SharedWriter } from './shared-writer.js';
import type { WriterElection } from './writer-election.js';

export interface SharedStoreParts extends LoggedStoreParts {
  readonly writer: SharedWriter;
  readonly election: WriterElection;
}

/** A durable store whose log several processes share. */
export class SharedLogStore<S extends Tables, E extends Events>
  extends LoggedStore<S, E, true>
  implements SharedStore<S, E>, SharedInternals
{
  readonly #parts: SharedStoreParts;

  constructor(parts: SharedStoreParts) {
    super(parts);
    this.#parts = parts;
  }

  override [STORE_PARTS](): Pick<SharedStoreParts, 'parts' | 'effects' | 'election'> {
    return { ...super[STORE_PARTS](), election: this.#parts.election };
  }

  [REQUIRE_CONFIRMATION](body: (tx: never) => unknown): boolean {
    return this.#parts.writer.requireConfirmation(body as AnyBody);
  }

  get role(): WriterInfo['role'] {
    return this.#parts.election.current.role;
  }

  /** Syncs first, so that timers which other processes have just set fire too. */
  override fireTimers(): Promise<FiredTimers> {
    return this.#afterSync(() => super.fireTimers());
  }

  /** Syncs before a range undo (which reads early) or a dry run, since no conflict would reveal their stale state. */
  override undo(target: UndoTarget, options?: object): never {
    const run = () => super.undo(target, options);
    return isRange(target) || isDryRun(options) ? (this.#afterSync(run) as never) : run();
  }

  override merge(fork: { readonly origin: Position }, options?: object): Promise<never> {
    const run = () => super.merge(fork, options);
    return isDryRun(options) ? this.#afterSync(run) : run();
  }

  #afterSync<A>(run: () => Promise<A>): Promise<A> {
    return trackWrite(async () => {
      this.#parts.parts.transactions.checkNotNested();
      await this.sync();
      return run();
    });
  }

  writer(): Observable<WriterInfo> {
    return this.#parts.election.changes;
  }

  async sync(): Promise<void> {
    await this.#parts.writer.sync();
    await this.#parts.parts.verifier.checkOfReload;
  }
}
