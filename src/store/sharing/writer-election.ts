import { BehaviorSubject, type Observable } from 'rxjs';

import { ANY_PROCESS } from '../../storage/blocks/block.js';
import { LogMoved } from '../../log/stored/log-moved.js';
import type { BlockLog } from '../../storage/blocks/block-log.js';
import type { SharedLogPlan } from '../../storage/blocks/shared-log.js';
import { SilenceDetector } from '../../storage/blocks/silence-detector.js';
import { detached } from '../../platform/async/async-context.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import type { WriterInfo } from '../types/shared-store.js';

/** Heartbeats that the writer sends within `takeoverMs`. */
const HEARTBEATS = 3;

/** The longest pause after preparing has failed, in ms. */
const RETRY_MS_MAX = 600_000;

/** The pause of a process that lost the writer role while preparing, as a multiple of its attempt's duration. */
const PAUSE_PER_LOST_ATTEMPT = 2;

/** Why this process could not prepare for writing. */
interface Failure {
  readonly error: unknown;
  /** The number of consecutive failures. */
  readonly count: number;
  /** When to try again, by `platform.elapsed`. */
  readonly retryAt: number;
}

export interface WriterElectionParts {
  readonly log: BlockLog;
  readonly plan: Pick<SharedLogPlan, 'writers' | 'takeoverMs'>;
  /** Prepares the store for writing, after this process has become the writer. */
  readonly prepare: () => Promise<void>;
  readonly onError: (error: unknown) => void;
}

/**
 * Decides which process writes to a shared log. The newest block names it. The others watch its heartbeats, and claim
 * the log with a block of their own if it closes or falls silent. A wrong guess does no harm: the old writer cannot
 * append after that block.
 *
 * A process that cannot prepare for writing resigns, and pauses before it tries again: another release may be able to.
 */
export class WriterElection {
  readonly #parts: WriterElectionParts;
  readonly #changes: BehaviorSubject<WriterInfo>;
  readonly #closed = new AbortController();
  #isPrepared = false;
  #hasDeposed = false;
  #preparing: Promise<void> | undefined;
  #failure: Failure | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(parts: WriterElectionParts) {
    this.#parts = parts;
    this.#changes = new BehaviorSubject<WriterInfo>({ role: 'reader', address: parts.log.newest?.address });
  }

  get current(): WriterInfo {
    return this.#changes.value;
  }

  get changes(): Observable<WriterInfo> {
    return this.#changes.asObservable();
  }

  /** True if the last claim of this process has replaced a writer that had not resigned. */
  get hasDeposed(): boolean {
    return this.#hasDeposed;
  }

  /** Defined from a failed attempt to prepare until one succeeds. */
  get failure(): Pick<Failure, 'error'> | undefined {
    return this.#failure;
  }

  /** Ends the pause after a failure. Call it when another process has done the work that has failed here. */
  endPause(): void {
    this.#failure &&= { ...this.#failure, retryAt: 0 };
  }

  /** Becomes the writer if there is none, then goes on watching. */
  async start(): Promise<void> {
    const { log, plan } = this.#parts;
    if (log.writer === '' || (plan.writers === 'one' && log.writer === ANY_PROCESS)) await this.#claim();
    this.update();
    // Start the heartbeats before waiting, since preparing can include a long rebuild.
    this.#running = this.#run();
    await this.#preparing;
  }

  /** Tries to replace the current writer. If that succeeds, waits until the store is prepared. */
  async takeOver(): Promise<void> {
    if (!this.#parts.log.mayWrite) await this.#claim();
    await this.#preparing;
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await this.#running;
    detached(() => this.#changes.complete());
  }

  /** @throws `LogRefused` if another process writes */
  checkWriter(): void {
    const { role, address } = this.current;
    if (role === 'writer') return;
    const { log, plan } = this.#parts;
    if (this.#failure !== undefined && (log.mayWrite || log.writer === '')) throw unpreparedError(this.#failure.error);
    if (plan.writers === 'many' && (log.mayWrite || log.writer === ''))
      throw new MemoirError(
        'LogRefused',
        'the store is not ready for writes: try again, and see `onError` if it lasts',
      );
    const where = address === undefined ? 'the process whose `store.role` is `writer`' : address;
    const message = `another process writes to this log: send the transaction to ${where}`;
    throw new MemoirError('LogRefused', message, { isRetryable: false });
  }

  /** Must be called when the log has lost its end: what `prepare` has appended may be gone. */
  prepareAgain(): void {
    this.#isPrepared = false;
    this.update();
  }

  /** Must be called after each block that may change the writer. */
  update(): void {
    const { log } = this.#parts;
    if (!log.mayWrite) this.#isPrepared = false;
    else if (!this.#isPrepared && !this.#isPaused()) this.#preparing ??= this.#prepare();
    const next: WriterInfo = { role: this.#isPrepared ? 'writer' : 'reader', address: log.newest?.address };
    const { role, address } = this.current;
    if (role !== next.role || address !== next.address) detached(() => this.#changes.next(next));
  }

  async #prepare(): Promise<void> {
    const { log, prepare } = this.#parts;
    const start = platform.elapsed();
    log.isSilent = false;
    try {
      await prepare();
      this.#isPrepared = log.mayWrite;
      this.#failure = undefined;
    } catch (error) {
      await this.#giveWay(platform.elapsed() - start, error);
    } finally {
      this.#preparing = undefined;
    }
    if (this.#isPrepared) this.update();
  }

  async #giveWay(tookMs: number, error: unknown): Promise<void> {
    const { log, plan, onError } = this.#parts;
    const earlier = this.#failure?.count ?? 0;
    const pauseMs = Math.max(
      backoffMs({ firstMs: plan.takeoverMs, maxMs: RETRY_MS_MAX }, earlier),
      // Without this pause, a table swap longer than `takeoverMs` would make two processes depose each other forever.
      log.mayWrite ? 0 : PAUSE_PER_LOST_ATTEMPT * tookMs,
    );
    this.#failure = { error, count: earlier + 1, retryAt: platform.elapsed() + pauseMs };
    // Stop the heartbeats, so that others can take over rebuilt projections, and the log if resigning fails.
    log.isSilent = true;
    onError(error);
    if (!this.#isClosed()) await this.#append(() => log.resign()).catch(log.report);
  }

  #isPaused(): boolean {
    return this.#failure !== undefined && platform.elapsed() < this.#failure.retryAt;
  }

  /** A method, so that the compiler does not assume that it is unchanged after an await. */
  #isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  async #run(): Promise<void> {
    const { log, plan } = this.#parts;
    const { signal } = this.#closed;
    const silence = new SilenceDetector(plan.takeoverMs);
    const heartbeat = () => (this.#isPrepared && log.writer === log.process ? log.nextHeartbeat() : undefined);
    while (!this.#isClosed()) {
      const before = platform.elapsed();
      if (log.mayWrite) await log.tick(plan.takeoverMs / HEARTBEATS, signal, heartbeat);
      else await log.tick(silence.intervalMs, signal);
      if (this.#isClosed()) return;
      try {
        if (log.mayWrite) {
          silence.forget();
          this.update(); // tries again if the store could not be prepared
          if (log.writer === log.process) await log.sendHeartbeat();
          continue;
        }
        // New blocks do not prove that the writer is alive: any process can append a marker in `sync`.
        const sign = log.writer === '' ? '' : `${log.writer} ${await log.readHeartbeat()}`;
        silence.noteRound(platform.elapsed() - before);
        // After a failure, wait for `takeoverMs` even if there is no writer, so that other processes come first.
        const isFree = silence.check('writer', sign) || (log.writer === '' && this.#failure === undefined);
        if (isFree && !this.#isPaused()) await this.#claim();
      } catch (error) {
        silence.forget();
        if (!this.#isClosed()) log.report(error);
      }
    }
  }

  async #claim(): Promise<void> {
    const { log, plan } = this.#parts;
    this.#hasDeposed = log.writer !== '';
    await this.#append(() => log.claim(plan.writers === 'many' ? ANY_PROCESS : log.process));
  }

  /** Appends a block that changes the writer. */
  async #append(append: () => Promise<void>): Promise<void> {
    try {
      await append();
    } catch (error) {
      // `LogMoved` means that another process has claimed the log, or appended to it, first.
      if (!(error instanceof LogMoved)) throw error;
      return;
    }
    this.update();
  }
}

function unpreparedError(cause: unknown): MemoirError {
  const { projection } = cause instanceof MemoirError ? cause : {};
  const message = `the store is not ready for writes, and leaves them to other processes: ${messageOf(cause)}`;
  return new MemoirError('LogRefused', message, { cause, ...(projection !== undefined && { projection }) });
}
