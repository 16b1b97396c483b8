import { NO_META, type AnyBatch } from '../../../log/batch.js';
import type { SafeSink } from '../../../log/streams/safe-sink.js';
import { onAbort } from '../../../platform/async/abort.js';
import { settlesWithin } from '../../../platform/async/settles-within.js';
import type { Steps } from '../../../platform/async/steps.js';
import { platform } from '../../../platform/platform.js';
import { heap } from '../../../platform/runtime/heap.js';
import { HangWatch } from '../../../platform/scheduling/hang-watch.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import { approximateBytes } from '../../../snapshots/encoding/stored-batches.js';
import { AckWindow, type Content, type Mark } from './ack-window.js';
import { tagged } from '../positions/checkpoint.js';
import { firstStale } from '../positions/copy-validity.js';
import type { AnyMessage, Extra } from '../subscription-types.js';
import { WaitingMessages, type TermParts } from '../handlers/waiting-messages.js';

export interface EmitterParts extends TermParts {
  readonly sink: SafeSink<AnyMessage>;
  /** Gets the position whenever acknowledgements or skipped batches move it. */
  readonly onProgress: (mark: Mark) => void;
  /** Called for an acknowledgement that arrives after another subscriber may have taken over. */
  readonly onLateAck: (content: Content) => void;
  /** Called when another process may have taken over while messages are still unacknowledged. */
  readonly onLeaseLost: () => void;
}

/** The time limits of `drain`, in ms: between two acknowledgements, and in total. */
const DRAIN_PAUSE_MS = 1000;
const DRAIN_MS_MAX = 10_000;

/** How long `handOver` lets the queue run, in ms. Finishing a short queue is faster than the pause after a drop. */
const QUEUE_MS_MAX = 250;
/** How long `handOver` then waits for the running handler, in ms. */
const HANDLER_MS_MAX = 5000;

/** Limits the size of unacknowledged batches. The first `UNMEASURED` batches are not counted. */
const UNACKED_BYTES_MAX = 16 * 2 ** 20;
const UNMEASURED = 8;

/** Replaces `UNACKED_BYTES_MAX` while the heap is nearly full. */
const UNACKED_BYTES_MIN = 2 ** 18;

const NOTHING = Object.freeze([]);

/** Emits the messages of one term, and applies backpressure. */
export class Emitter {
  /** The position of the last message, or the one that the subscriber has saved. */
  previous: string | undefined;
  /** True if `handleMessages` has dropped the unacknowledged messages. */
  #isWithdrawn = false;
  readonly waiting: WaitingMessages;
  readonly #parts: EmitterParts;
  readonly #window: AckWindow;
  readonly #slice = new TimeSlice(platform);
  readonly #acks: HangWatch<unknown>;
  readonly #ends: (() => void)[];
  /** Numbers the messages of loads, to give each a distinct position. */
  #count = 0;
  #change: Promise<void> | undefined;
  #resolve: (() => void) | undefined;
  /** True once no more messages are to be emitted. Acknowledgements still count. */
  #isStopped = false;
  /** The time of `stop`, or of the last acknowledgement after it. */
  #activeAt = Infinity;
  /** Set while `handOver` waits for the running handler. */
  #onNextAck: (() => void) | undefined;

  constructor(parts: EmitterParts) {
    const { term, settings, onLeaseLost } = parts;
    this.#parts = parts;
    this.#window = new AckWindow({
      onAck: (content, mark) => this.#onAck(content, mark),
      onRepeated({ changes }) {
        const stale = settings.needsOrder ? firstStale(parts.parts, changes) : undefined;
        if (stale !== undefined) parts.reports.onAckRepeated(stale.table);
      },
      onOvertaken: settings.needsOrder ? ({ table }) => parts.reports.onOvertaken(table) : undefined,
    });
    const waiting = (this.waiting = new WaitingMessages(parts, (first) => this.#withdraw(first)));
    this.#acks = new HangWatch(settings.ackWaitMs, (_, ms) => {
      if (waiting.isManaged) parts.reports.onHandlerStuck(ms, this.oldestUnacked, waiting.hasFailed);
      else parts.reports.onAckMissing(ms, this.oldestUnacked);
    });
    const onTermEnded = (): void => {
      if (this.unacked > 0) onLeaseLost();
      this.stop();
    };
    const { wake } = this;
    term.watchLateAcks(wake);
    const deliver = (batch: AnyBatch): void => {
      waiting.onBatch(batch);
      wake();
    };
    const end = (): void => {
      waiting.onClosing(false);
      wake();
    };
    this.#ends = [parts.parts.feed.add({ deliver, reset: wake, end }), onAbort(term.ending, onTermEnded)];
  }

  /** True while this emitter runs and its lease on the name is certainly valid. */
  get isOwning(): boolean {
    return !this.#isStopped && this.#parts.term.isFresh;
  }

  get unacked(): number {
    return this.#window.size;
  }

  /** True if the subscriber has unacknowledged messages that an erasure cannot change. */
  get holdsMessages(): boolean {
    return !this.waiting.isManaged && this.unacked > 0;
  }

  get oldestUnacked(): Content | undefined {
    return this.#window.oldest;
  }

  /**
   * Runs the steps until they finish or the emitter stops. An error is thrown only after all messages are
   * acknowledged, so that the subscriber's handler does not run concurrently with the handler of a retry.
   */
  async drive(steps: Steps<void>): Promise<void> {
    try {
      for (let result: unknown; !this.#isStopped;) {
        const step = steps.next(result);
        if (step.done === true) return;
        result = await step.value;
      }
    } catch (error) {
      while (!this.#isStopped && this.unacked > 0) await this.nextChange();
      if (!this.#isStopped) throw error;
    } finally {
      steps.return();
    }
  }

  /** What the caller must wait for before it reads and emits a message; undefined if it need not wait. */
  obstacle(maxUnacked = this.#parts.settings.maxUnacked): Promise<unknown> | undefined {
    const { parts, term } = this.#parts;
    if (this.#isStopped) return Promise.resolve();
    if (this.unacked >= maxUnacked || this.#window.bytes >= UNACKED_BYTES_MAX) return this.nextChange();
    if (this.#window.bytes >= UNACKED_BYTES_MIN && heap.read().nearlyFull !== undefined) return this.nextChange();
    if (this.#slice.isDue()) return this.#slice.pause();
    // Batches and open views still contain erased values until the erasure finishes.
    if (parts.erasures.isRunning) return parts.erasures.whenIdle();
    return term.isFresh ? undefined : term.renew();
  }

  /** Waits until there is no obstacle. With a limit of 1, until all messages are acknowledged. */
  *whenReady(maxUnacked: number): Steps<void> {
    for (let wait = this.obstacle(maxUnacked); wait !== undefined; wait = this.obstacle(maxUnacked)) yield wait;
  }

  /** Resolves after the next acknowledgement, batch, restore or stop. */
  nextChange(): Promise<void> {
    return (this.#change ??= new Promise((resolve) => (this.#resolve = resolve)));
  }

  /** False if all messages are acknowledged, or if acknowledgements have stalled since `stop`. */
  get isWorking(): boolean {
    return this.unacked > 0 && platform.elapsed() - this.#activeAt < DRAIN_PAUSE_MS;
  }

  /** Stops emitting, and waits for the outstanding acknowledgements. */
  async drain(pauseMs = DRAIN_PAUSE_MS): Promise<void> {
    this.stop();
    await this.#waitForAcks(pauseMs, platform.elapsed() + DRAIN_MS_MAX);
  }

  /**
   * Like `drain`, but has the subscriber drop a long queue. Only acknowledgements show whether handlers still run
   * afterwards, concurrently or from a queue outside RxJS, so it also waits until those pause.
   *
   * @param dropQueue is called inside an `ack`, before the RxJS operator starts on the next message
   */
  async handOver(dropQueue: () => void, pauseMs = DRAIN_PAUSE_MS): Promise<void> {
    this.stop();
    const start = platform.elapsed();
    await settlesWithin(QUEUE_MS_MAX, this.#waitForAcks(QUEUE_MS_MAX, start + QUEUE_MS_MAX));
    if (this.unacked === 0) return;
    const acked = new Promise<void>((resolve) => {
      this.#onNextAck = () => {
        this.#onNextAck = undefined;
        if (this.unacked > 0) dropQueue();
        resolve();
      };
    });
    if (await settlesWithin(HANDLER_MS_MAX, acked)) await this.#waitForAcks(pauseMs, start + DRAIN_MS_MAX);
    else this.#onNextAck = undefined;
  }

  async #waitForAcks(pauseMs: number, end: number): Promise<void> {
    while (this.unacked > 0 && platform.elapsed() < end) if (!(await settlesWithin(pauseMs, this.nextChange()))) return;
  }

  /**
   * @param mark where the subscription continues after this message
   * @param shown replaces `extra` in the message
   */
  emit(batch: AnyBatch, mark: Readonly<Mark>, extra?: Extra, shown = extra): void {
    const { offset, at, id, hasGeneratedId, meta, changes, events, sequences } = batch;
    const { lineage } = this.#parts.parts.log;
    const idLineage = this.#parts.parts.logKind.erasedLineages?.idLineageOf(offset);
    const previous = this.previous;
    const position =
      extra?.load === undefined ? mark.position : tagged(mark.position, `${extra.load} ${this.#count++}`);
    // `caughtUp` needs no ack: it does not move the position, and subscribers often unsubscribe on it.
    const ack = extra?.marker === 'caughtUp' ? () => undefined : this.#await(batch, mark, extra);
    const message: Record<string, unknown> = {
      offset,
      at,
      id,
      meta,
      changes,
      events,
      lineage,
      position,
      previous,
      ack,
    };
    if (hasGeneratedId === true) message['hasGeneratedId'] = true;
    if (sequences !== undefined) message['sequences'] = sequences;
    if (batch.isFiltered === true) message['isFiltered'] = true;
    if (idLineage !== undefined) message['idLineage'] = idLineage;
    if (shown !== undefined) Object.defineProperties(message, Object.getOwnPropertyDescriptors(shown));
    this.previous = position;
    this.waiting.add(message as unknown as AnyMessage);
    this.#parts.sink.next(message as unknown as AnyMessage);
  }

  /** Moves the position past a filtered-out batch, as soon as all earlier messages are acknowledged. */
  skip(mark: Readonly<Mark>): void {
    if (!this.#window.extend(mark)) this.#parts.onProgress(mark);
  }

  stop(): void {
    this.#isStopped = true;
    this.#activeAt = Math.min(this.#activeAt, platform.elapsed());
    this.#acks.stop();
    this.waiting.onStopped();
    for (const end of this.#ends.splice(0)) end();
    this.wake();
  }

  readonly wake = (): void => {
    this.#resolve?.();
    this.#resolve = this.#change = undefined;
  };

  #withdraw(first: AnyMessage): void {
    if (this.#isWithdrawn) return;
    this.#isWithdrawn = true;
    this.previous = first.previous;
    this.#window.clear();
    this.#onNextAck?.();
    this.stop();
  }

  #await(batch: AnyBatch, mark: Mark, extra: Extra | undefined): () => void {
    if (this.unacked === 0) this.#acks.begin(this);
    if (extra !== undefined)
      return this.#window.add(mark, { ...extra, offset: batch.offset, changes: batch.changes }, 0);
    // Batches are measured because this subscriber alone may keep them in memory. A short queue skips that cost.
    return this.#window.add(mark, batch, this.unacked < UNMEASURED ? 0 : approximateBytes(batch));
  }

  #onAck(content: Content, mark: Mark | undefined): void {
    const { term, reports, onProgress, onLateAck, onLeaseLost } = this.#parts;
    const { isFresh } = term;
    if (mark !== undefined) {
      onProgress(mark);
      reports.onAcknowledged(content);
    }
    if (term.ending.aborted || !isFresh) onLateAck(content);
    this.wake();
    this.#onNextAck?.();
    if (this.#isStopped) return void (this.#activeAt = platform.elapsed());
    if (this.unacked === 0) return this.#acks.end(this);
    if (mark !== undefined) this.#acks.begin(this);
    // The loss is reported synchronously, because the RxJS operator is about to start on the next message.
    if (!isFresh) onLeaseLost();
  }
}

/** Creates the batch fields for a marker or a chunk of rows. */
export function batchAt(offset: number, at: number, changes: AnyBatch['changes'] = NOTHING): AnyBatch {
  // An empty log has no time.
  return { offset, at: Number.isFinite(at) ? at : 0, id: undefined, meta: NO_META, changes, events: NOTHING };
}
