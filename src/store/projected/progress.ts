import type { Position } from '../../log/position.js';
import type { SourceProgress } from '../../log/streams/source-progress.js';
import type { Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import type { FullParts } from '../full-parts.js';
import { withoutValues, type ParkedEntry } from './parked-entries.js';
import { Restart } from './restart.js';

type WaitFor = (point: number | Position, options: { readonly signal?: Abort }) => Promise<void>;

/** How far a background projection has folded its source. Waits, asynchronous reads and statistics all use this. */
export class Progress implements SourceProgress {
  readonly restart = new Restart();
  parked: readonly ParkedEntry[] = [];
  /** The error that stopped the projection. */
  failure: MemoirError | undefined;
  #source: FullParts;
  readonly #parts: FullParts;
  readonly #name: string;
  readonly #waitForBatch: WaitFor;
  #unlist: () => void;

  /** @param waitForBatch waits for a batch in the projection's own log */
  constructor(name: string, source: FullParts, parts: FullParts, waitForBatch: WaitFor) {
    this.#name = name;
    this.#source = source;
    this.#parts = parts;
    this.#waitForBatch = waitForBatch;
    this.#unlist = this.#list();
    parts.streams.progress = this;
    parts.views.lacksBatches = (time) => this.#lacksBatches(time);
    parts.views.catchUp = async (pacer) => {
      const { views, log } = this.#source;
      const { signal } = pacer;
      if (views.mayBeBehind(Infinity)) await views.catchUp!(pacer);
      await this.waitFor(log.head, { ...(signal && { signal }) });
    };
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
    return this.#source.streams.progress;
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

  readonly waitFor: WaitFor = async (point, options) => {
    try {
      if (this.restart.isPending) await this.restart.ended(options.signal);
      await this.#waitForBatch(point, options);
    } catch (error) {
      const cause = this.failure;
      if (cause === undefined || !(error instanceof MemoirError) || error.code !== 'StoreClosed') throw error;
      const { offset } = error;
      const fields = { reason: 'StoreFailed', cause, ...(offset !== undefined && { offset }) } as const;
      throw new MemoirError('StoreClosed', `${this.#name} has stopped: ${cause.message}`, fields);
    }
  };

  eraseParked(): void {
    this.parked = this.parked.map((entry) => withoutValues(entry, this.#name));
  }

  /** Measures a stopped projection against the store that has replaced its source. */
  moveTo(source: FullParts, failure: MemoirError | undefined): void {
    this.#unlist();
    this.failure ??= failure;
    this.#source = source;
    if (source.log.lineage !== this.#parts.log.lineage) this.restart.begin();
    this.#unlist = this.#list();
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
  #lacksBatches(time: number): boolean {
    const { log, views, retention } = this.#source;
    if (this.restart.isPending) return true;
    if (this.lag === 0) return views.mayBeBehind(time);
    const next = this.#parts.log.head + 1;
    if (next < log.floor) return time >= this.#parts.retention.times.newest;
    return time >= (retention.times.correctionOf(next) ?? log.timeOf(next));
  }
}
