import { offsetOf, type Position } from '../../log/position.js';
import { OffsetWaiters } from '../../log/streams/offset-waiters.js';
import type { SourceProgress } from '../../log/streams/source-progress.js';
import type { Abort } from '../../platform/async/abort.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { FullParts } from '../full-parts.js';
import { withoutValues, type ParkedEntry } from './parked-entries.js';
import { Restart } from './restart.js';

/** How far a background projection has folded its source. Waits, asynchronous reads and statistics all use this. */
export class Progress implements SourceProgress {
  readonly restart = new Restart();
  parked: readonly ParkedEntry[] = [];
  /** True if it has left out batches until an upstream projection is built: see `awaitsSource`. */
  hasDeferred = false;
  /** True if `replay` has changed the folds, so that earlier batches were processed with different folds. */
  hasMixedFolds = false;
  /** Whether the projection's own code, run on the same input, is known to give its rows. */
  hasReproducibleRows = (): boolean => false;
  #failure: MemoirError | undefined;
  readonly #source: FullParts;
  readonly #parts: FullParts;
  readonly #name: string;
  readonly #waiters: OffsetWaiters;
  readonly #unlist: () => void;

  constructor(name: string, source: FullParts, parts: FullParts) {
    this.#name = name;
    this.#source = source;
    this.#parts = parts;
    this.#waiters = new OffsetWaiters(parts.log, parts.feed);
    this.#unlist = this.#list();
  }

  /** The error that stopped the projection. */
  get failure(): MemoirError | undefined {
    return this.#failure;
  }

  /** Makes all reads and waits fail. Call it before the streams are closed, so that they end with an error. */
  fail(cause: MemoirError): void {
    if (this.#failure !== undefined) return;
    const { feed } = this.#parts;
    const message =
      `the projection ${this.#name} has stopped, so its rows are incomplete. Correct the cause, and call \`project\` ` +
      `again: ${messageOf(cause)}`;
    const refusal = new MemoirError('StoreClosed', message, { reason: 'StoreFailed', projection: this.#name, cause });
    this.#failure = cause;
    feed.failure = feed.refusal = refusal;
  }

  /** True if the rows may rightly differ from a new fold. */
  get mayDiffer(): boolean {
    return this.parked.length > 0 || this.hasMixedFolds || this.hasDeferred || this.restart.isPending;
  }

  /** True if its snapshot may record the `codeVersion`. The rows of a projection that it follows count, too. */
  get isReproducible(): boolean {
    const upstream = this.#upstream;
    return this.hasReproducibleRows() && (!(upstream instanceof Progress) || upstream.isReproducible);
  }

  get lag(): number {
    const { head } = this.#source.log;
    return this.restart.isPending ? Math.max(1, head) : Math.max(0, head - this.#parts.log.head);
  }

  get sourceHead(): number {
    return this.#upstream?.sourceHead ?? this.#source.log.head;
  }

  get isOutdated(): boolean {
    return !this.#isClosed && (this.restart.isPending || this.#upstream?.isOutdated === true);
  }

  get isBehind(): boolean {
    return !this.#isClosed && (this.lag > 0 || this.#upstream?.isBehind === true);
  }

  /** The progress of the source, if the source is itself a projection. */
  get #upstream(): SourceProgress | undefined {
    return this.#source.logKind.progress?.();
  }

  /** True once the projection is closed, unless a failure has stopped it. */
  get #isClosed(): boolean {
    return !this.#parts.streams.isOpen && this.failure === undefined;
  }

  async whenRebuilt(signal: Abort | undefined): Promise<void> {
    await this.#upstream?.whenRebuilt(signal);
    await this.waitFor(0, { ...(signal && { signal }) });
  }

  async whenFolded(signal: Abort | undefined): Promise<void> {
    // Read the source's head only after the rebuilds, since a second restore can lower it.
    while (this.isOutdated) await this.whenRebuilt(signal);
    await this.waitFor(this.sourceHead, { ...(signal && { signal }) });
    await this.#parts.erasures.whenIdle();
  }

  async catchUp(pacer: Pacer): Promise<void> {
    const { views, logKind, log } = this.#source;
    const { signal } = pacer;
    if (views.mayBeBehind(Infinity)) await logKind.catchUp!(pacer);
    await this.waitFor(log.head, { ...(signal && { signal }) });
  }

  async waitFor(point: number | Position, options: { readonly signal?: Abort }): Promise<void> {
    const { log, streams, feed } = this.#parts;
    try {
      if (feed.refusal !== undefined) throw feed.refusal;
      if (this.restart.isPending) await this.restart.ended(options.signal);
      const offset = offsetOf(log, point);
      if (log.head >= offset) return;
      streams.checkOpen();
      await this.#waiters.wait(offset, options.signal);
    } catch (error) {
      throw error instanceof MemoirError && error.code === 'StoreClosed' ? (feed.refusal ?? error) : error;
    }
  }

  eraseParked(): void {
    this.parked = this.parked.map((entry) => withoutValues(entry, this.#name));
  }

  /** Removes the projection from the statistics of its source. */
  close(): void {
    this.#unlist();
  }

  #list(): () => void {
    const offset = (): number => (this.restart.isPending ? 0 : this.#parts.log.head);
    return this.#source.subscribers.add('project', this.#name, offset, () => ({
      ...(this.failure !== undefined && { isStopped: true }),
      ...(this.parked.length > 0 && { parked: this.parked.length }),
    }));
  }

  /** True if the source may have a batch at or before this time that is not folded yet. */
  lacksBatches(time: number): boolean {
    const { log, views, retention } = this.#source;
    if (this.restart.isPending) return true;
    if (this.lag === 0) return views.mayBeBehind(time);
    const next = this.#parts.log.head + 1;
    if (next < log.floor) return time >= this.#parts.retention.times.newest;
    return time >= (retention.times.correctionOf(next) ?? log.timeOf(next));
  }
}
