import type { StoreParts } from '../core/store-parts.js';
import type { AnyBatch } from '../log/batch.js';
import type { HistoryStamp } from '../log/history-stamp.js';
import type { Listener } from '../log/memory/feed.js';
import { onAbort, type Abort } from '../platform/async/abort.js';
import { deferred } from '../platform/async/promises.js';
import { messageOf } from '../platform/error-message.js';
import { MemoirError } from '../platform/errors.js';
import type { ProjectionDefinition } from './definition/projection.js';
import type { ProjectionGuard } from './projection-guard.js';

/** A projection whose tables throw `ProjectionStale` until it is rebuilt. */
export interface RebuildStats {
  readonly projection: string;
  /** `waiting`: for another projection, or for another process. `failed`: for the next attempt. */
  readonly state: 'waiting' | 'building' | 'failed';
  /** The share of the batches or rows that the running attempt has folded, from 0 to 1. */
  readonly progress: number;
  /** The number of attempts that have failed in this process. */
  readonly failures: number;
  /** The last of these failures, with its time in ms since 1970. After an erasure, the message is `erased`. */
  readonly lastError?: { readonly at: number; readonly message: string };
}

type RebuildStatusParts = Pick<StoreParts, 'log' | 'settings' | 'streams'> & {
  readonly projectionGuard: ProjectionGuard;
};

interface Failure {
  readonly cause: unknown;
  readonly at: number;
  readonly count: number;
  readonly history: HistoryStamp;
}

/** Tracks the projections that an open store has yet to rebuild, for those who observe or await that. */
export class RebuildStatus implements Listener {
  /** The attempt that is under way in the background. */
  running: { readonly projection: string; build?: { readonly progress: number } } | undefined;
  readonly #parts: RebuildStatusParts;
  /** The projections that have been stale since this process began to accept writes. */
  readonly #deferred = new Map<string, ProjectionDefinition>();
  readonly #failures = new Map<string, Failure>();
  readonly #waiters = new Set<() => void>();

  constructor(parts: RebuildStatusParts) {
    this.#parts = parts;
  }

  defer(projections: readonly ProjectionDefinition[]): void {
    for (const one of projections) this.#deferred.set(one.name, one);
    this.#update();
  }

  isDeferred(projection: string): boolean {
    return this.#deferred.has(projection);
  }

  get hasDeferred(): boolean {
    return this.#deferred.size > 0;
  }

  /** True while the next attempt, or a rollback to the previous release, would have to fold from the first batch. */
  get needsWholeLog(): boolean {
    return [...this.#deferred.values()].some(({ from }) => from === 'log');
  }

  /** Returns the error to report. */
  recordFailure(projection: string, cause: unknown): MemoirError {
    const { settings, log } = this.#parts;
    const count = (this.#failures.get(projection)?.count ?? 0) + 1;
    this.#failures.set(projection, { cause, at: settings.clock(), count, history: log.stamp() });
    this.#update();
    return rebuildError(projection, cause);
  }

  stats(): readonly RebuildStats[] {
    return this.#parts.projectionGuard.staleAt(this.#parts.log.head).map((projection) => {
      const failure = this.#failures.get(projection);
      const running = this.running?.projection === projection ? this.running : undefined;
      const idleState = failure === undefined ? 'waiting' : 'failed';
      return {
        projection,
        state: running === undefined ? idleState : 'building',
        progress: running?.build?.progress ?? 0,
        failures: failure?.count ?? 0,
        ...(failure && { lastError: { at: failure.at, message: messageOf(causeOf(failure)) } }),
      };
    });
  }

  /** Implements `waitForRebuilds`. */
  async wait(signal: Abort | undefined): Promise<void> {
    const { streams, projectionGuard, log } = this.#parts;
    for (;;) {
      streams.checkOpen();
      if (projectionGuard.staleAt(log.head).length === 0) return;
      const [failed] = this.#failures;
      if (failed !== undefined) throw rebuildError(failed[0], causeOf(failed[1]));
      if (signal?.aborted === true) throw new MemoirError('WaitAborted', 'waitForRebuilds was aborted by its signal');
      const { promise, resolve } = deferred();
      const stopListening = onAbort(signal, resolve);
      this.#waiters.add(resolve);
      await promise;
      this.#waiters.delete(resolve);
      stopListening();
    }
  }

  /** Only a batch that records a version can end a rebuild. */
  deliver({ offset, sequences }: AnyBatch): void {
    if (sequences !== undefined) this.#update(offset);
  }

  reset(): void {
    this.#update();
  }

  end(): void {
    this.#update();
  }

  /** Forgets the projections that can be read at an offset, and lets the waiters check again. */
  #update(offset = this.#parts.log.head): void {
    const stale = this.#parts.projectionGuard.staleAt(offset);
    for (const byName of [this.#deferred, this.#failures])
      for (const name of byName.keys()) if (!stale.includes(name)) byName.delete(name);
    for (const wake of this.#waiters) wake();
  }
}

/** The error of a fold can quote values that were erased since. */
function causeOf({ cause, history }: Failure): unknown {
  return history.wasErased ? new Error('erased') : cause;
}

function rebuildError(projection: string, cause: unknown): MemoirError {
  const problem = `rebuilding the projection ${projection} has failed. It is tried again with growing pauses`;
  const message = `${problem}: ${messageOf(cause)}`;
  return new MemoirError('ProjectionStale', message, { reason: 'RebuildFailed', projection, cause });
}
