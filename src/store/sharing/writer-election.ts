import { BehaviorSubject, type Observable } from 'rxjs';

import { ANY_PROCESS, LogMoved } from '../../log/blocks/block.js';
import type { BlockLog } from '../../log/blocks/block-log.js';
import type { SharedLogPlan } from '../../log/blocks/shared-log.js';
import { SilenceDetector } from '../../log/blocks/silence-detector.js';
import { detached } from '../../platform/async/async-context.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { WriterInfo } from '../types/shared-store.js';

/** Heartbeats that the writer sends within `takeoverMs`. */
const HEARTBEATS = 3;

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
 */
export class WriterElection {
  readonly #parts: WriterElectionParts;
  readonly #changes: BehaviorSubject<WriterInfo>;
  readonly #closed = new AbortController();
  #isPrepared = false;
  #preparing: Promise<void> | undefined;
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

  /** Becomes the writer if there is none, then goes on watching. */
  async start(): Promise<void> {
    const { log, plan } = this.#parts;
    if (log.writer === '' || (plan.writers === 'one' && log.writer === ANY_PROCESS)) await this.#claim();
    this.update();
    await this.#preparing;
    this.#running = this.#run();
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
    if (plan.writers === 'many' && (log.mayWrite || log.writer === ''))
      throw new MemoirError(
        'LogRefused',
        'the store is not ready for writes: try again, and see `onError` if it lasts',
      );
    const where = address === undefined ? 'the process whose `store.role` is `writer`' : address;
    throw new MemoirError('LogRefused', `another process writes to this log: send the transaction to ${where}`);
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
    else if (!this.#isPrepared) this.#preparing ??= this.#prepare();
    const next: WriterInfo = { role: this.#isPrepared ? 'writer' : 'reader', address: log.newest?.address };
    const { role, address } = this.current;
    if (role !== next.role || address !== next.address) detached(() => this.#changes.next(next));
  }

  async #prepare(): Promise<void> {
    const { log, prepare, onError } = this.#parts;
    try {
      await prepare();
      this.#isPrepared = log.mayWrite;
    } catch (error) {
      onError(error);
    } finally {
      this.#preparing = undefined;
    }
    if (this.#isPrepared) this.update();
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
          this.update(); // tries again if the store could not be prepared
          if (log.writer === log.process) await log.sendHeartbeat();
          continue;
        }
        // New blocks do not prove that the writer is alive: any process can append a marker in `sync`.
        const sign = log.writer === '' ? '' : `${log.writer} ${await log.readHeartbeat()}`;
        silence.noteRound(platform.elapsed() - before);
        if (silence.check('writer', sign) || log.writer === '') await this.#claim();
      } catch (error) {
        silence.forget();
        if (!this.#isClosed()) log.report(error);
      }
    }
  }

  async #claim(): Promise<void> {
    const { log, plan } = this.#parts;
    try {
      await log.claim(plan.writers === 'many' ? ANY_PROCESS : log.process);
    } catch (error) {
      // Another process was first, or has appended.
      if (!(error instanceof LogMoved)) throw error;
      return;
    }
    this.update();
  }
}
