import { setTimeout as sleep } from 'node:timers/promises';

import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { COMPACT, DELETE_RANGE, PUT, RANGE, type EtcdMethod } from './etcd-api.js';
import type { EtcdClient } from './etcd-client.js';
import { isCompacted, isDenied } from './etcd-errors.js';
import { numberOf, parseKey, type LogKeys } from './log-keys.js';

export interface HistoryCompactorParts {
  readonly client: EtcdClient;
  readonly keys: LogKeys;
  /** Undefined if the program has not asked for compaction. */
  readonly revisionsKeptMs: number | undefined;
  readonly warn: (warning: MemoirError) => void;
}

const REVISIONS_KEPT_MS = 300_000;
/** The number of compaction steps per `revisionsKeptMs`, and the bounds of the interval between steps, in ms. */
const STEPS = 10;
const STEP_MS_MIN = 1_000;
const STEP_MS_MAX = 3_600_000;
/** How long closing waits for etcd, in ms. */
const CLOSE_MS = 5_000;
/** The lowest etcd key. As `range_end`, it means that the range has no upper bound. */
const ALL = '\0';

const ADVICE =
  'old revisions will fill its database unless etcd runs with --auto-compaction-retention. If it does, give etcdLog ' +
  'revisionsKeptMs: Infinity';

/**
 * Lets etcd forget removed blocks and replaced values. A compaction removes the history of all keys in the cluster
 * (https://etcd.io/docs/v3.5/op-guide/maintenance/), so there is none if the cluster has keys of other programs, unless
 * the program asks for it.
 *
 * What is to be compacted is stored in etcd, as markers: empty keys named after the time at which they were written.
 * So the next process continues where one has closed or crashed.
 */
export class HistoryCompactor {
  readonly #parts: HistoryCompactorParts;
  readonly #keptMs: number;
  readonly #closing = new AbortController();
  /** Aborts the pending requests to etcd. */
  readonly #closed = new AbortController();
  #isOff: boolean;
  /** Whether something has become obsolete since the last marker. */
  #needsMarker = false;
  #hasMarkers = false;
  /** When the cluster was last found to have no keys of other programs. */
  #checkedAt = -Infinity;
  #running: Promise<void> | undefined;

  constructor(parts: HistoryCompactorParts) {
    this.#parts = parts;
    this.#keptMs = parts.revisionsKeptMs ?? REVISIONS_KEPT_MS;
    this.#isOff = this.#keptMs === Infinity;
  }

  /** Must be called after a key was removed or replaced. */
  schedule(): void {
    this.#needsMarker = true;
    if (this.#hasWork && !this.#closing.signal.aborted) this.#running ??= this.#run();
  }

  /** Compacts what is due: everything, unless the program has set `revisionsKeptMs`. */
  async close(): Promise<void> {
    this.#closing.abort();
    const finishing = this.#finish();
    if (!(await settlesWithin(CLOSE_MS, finishing))) this.#closed.abort();
    await finishing;
  }

  get #hasWork(): boolean {
    return !this.#isOff && (this.#needsMarker || this.#hasMarkers);
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    const stepMs = Math.min(Math.max(this.#keptMs / STEPS, STEP_MS_MIN), STEP_MS_MAX);
    while (this.#hasWork && !signal.aborted) {
      await this.#step(this.#keptMs);
      // `sleep` rejects when the signal aborts.
      await sleep(stepMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
    this.#running = undefined;
  }

  async #finish(): Promise<void> {
    await this.#running;
    if (this.#hasWork) await this.#step(this.#parts.revisionsKeptMs ?? 0);
  }

  async #step(keptMs: number): Promise<void> {
    try {
      if (!(await this.#mayCompact(keptMs))) return;
      if (this.#needsMarker) await this.#mark();
      await this.#compact(platform.clock() - keptMs);
    } catch (cause) {
      const reason = this.#closed.signal.aborted ? `no answer within ${CLOSE_MS} ms` : (cause as Error).message;
      this.#parts.warn(new MemoirError('LogRefused', `the history of etcd was not compacted: ${reason}`, { cause }));
    }
  }

  async #mayCompact(keptMs: number): Promise<boolean> {
    const now = platform.elapsed();
    // Skip the check if the last one is recent: any program that started since has no revisions old enough to lose.
    if (this.#parts.revisionsKeptMs !== undefined || now - this.#checkedAt < keptMs) return true;
    const obstacle = await this.#findObstacle();
    this.#checkedAt = now;
    if (obstacle === undefined) return true;
    // Compaction stays off permanently: a program that uses etcd for locks has keys only now and then.
    this.#isOff = true;
    const message = `memoir does not compact the history of etcd, because ${obstacle}: ${ADVICE}`;
    this.#parts.warn(new MemoirError('OptionInvalid', message, { path: 'revisionsKeptMs' }));
    return false;
  }

  /** Why a compaction might hurt another program. Looks at the first key of each kind in each log. */
  async #findObstacle(): Promise<string | undefined> {
    const logs = new Set([this.#parts.keys.name]);
    try {
      for (let key = ALL; ;) {
        const { kvs } = await this.#call(RANGE, { key, range_end: ALL, limit: 1, keys_only: true });
        if (kvs?.[0] === undefined) return undefined;
        const found = parseKey(kvs[0]);
        // The blocks of a log sort before its other keys.
        if (found?.isBlock === true) logs.add(found.log);
        if (found === undefined || !logs.has(found.log)) return 'the cluster has keys of other programs';
        key = found.kindEnd;
      }
    } catch (error) {
      if (isDenied(error)) return 'its user may not see whether the cluster has keys of other programs';
      throw error;
    }
  }

  async #mark(): Promise<void> {
    this.#needsMarker = false;
    try {
      await this.#call(PUT, { key: this.#parts.keys.marker(Math.floor(platform.clock())) });
    } catch (error) {
      this.#needsMarker = true;
      throw error;
    }
    this.#hasMarkers = true;
  }

  /** Compacts up to the newest marker that was written at a time or before. */
  async #compact(time: number): Promise<void> {
    const { keys } = this.#parts;
    const { kvs = [] } = await this.#call(RANGE, { ...keys.markers(), keys_only: true });
    const due = kvs.filter((marker) => numberOf(marker) <= time);
    const newest = due.at(-1);
    if (newest !== undefined) {
      // Older markers are deleted first, so that they do not pile up while etcd refuses to compact.
      if (due.length > 1) await this.#call(DELETE_RANGE, keys.markers(numberOf(newest)));
      await this.#compactTo(newest.mod_revision);
      await this.#call(DELETE_RANGE, keys.markers(numberOf(newest) + 1));
    }
    this.#hasMarkers = kvs.length > due.length;
  }

  async #compactTo(revision: number): Promise<void> {
    try {
      await this.#call(COMPACT, { revision });
    } catch (cause) {
      if (isCompacted(cause)) return;
      if (!isDenied(cause)) throw cause;
      // etcd requires root since 3.4.42, 3.5.28 and 3.6.9: see `Compact` in its server/etcdserver/api/v3rpc/key.go.
      const message = `permission denied, because only users with the role root may compact, and ${ADVICE}`;
      throw new MemoirError('LogRefused', message, { cause });
    }
  }

  #call<Q extends object, A extends object>(method: EtcdMethod<Q, A>, request: Q): Promise<A> {
    return this.#parts.client.call(method, request, { signal: this.#closed.signal });
  }
}
