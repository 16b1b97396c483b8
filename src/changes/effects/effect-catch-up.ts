import type { AnyBatch } from '../../log/batch.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { firstMissed, hasMissedMark, setFirstMissed } from '../../log/system-catalog/missed-events.js';
import { detached } from '../../platform/async/async-context.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { runSteps, type Steps } from '../../platform/async/steps.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import { TimeSlice } from '../../platform/scheduling/time-slices.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { EffectDefinition } from './effect.js';
import type { EffectParts } from './effects-feature.js';
import { marksOf, type MissedMark } from './missed-events.js';
import type { OutboxWriter } from './outbox-writer.js';
import type { Outbox } from './outbox.js';

/** The maximum number of old batches whose missed deliveries are added in one transaction. */
const PORTION_MAX = 256;

const BACKOFF: Backoff = { firstMs: 100, maxMs: 10_000 };

/** Error codes that mean the log has changed during a read. The read is retried, and the error is not reported. */
const OVERTAKEN = ['Conflict', 'Aborted', 'OffsetCompacted', 'LineageChanged'];

export interface EffectCatchUpParts {
  readonly parts: EffectParts;
  readonly outbox: Outbox;
  readonly definition: EffectDefinition;
  /** Undefined in a state machine, whose nodes all run the same release and so miss no events. */
  readonly writer: OutboxWriter | undefined;
  /** Whether this process may write. */
  readonly isActive: () => boolean;
}

interface OpenMark extends MissedMark {
  /** The first batch whose deliveries are missing. */
  readonly from: number;
}

/** A chunk of the log: the batches before `next` that are marked as having missed events. */
interface Portion {
  readonly marks: readonly OpenMark[];
  readonly batches: AnyBatch[];
  /** The first batch that was not read. */
  next: number;
  readonly stamp: HistoryStamp;
}

/** Adds the deliveries of one effect for the events that older releases have emitted without its handlers. */
export class EffectCatchUp {
  readonly #parts: EffectCatchUpParts;
  readonly #marks: readonly MissedMark[];
  readonly #closed = new AbortController();
  #isRunning = false;
  #portionMax = PORTION_MAX;

  constructor(parts: EffectCatchUpParts) {
    this.#parts = parts;
    this.#marks = marksOf(parts.definition, parts.parts.settings.releases?.of());
  }

  /** The first batch whose deliveries are missing; Infinity if there is none. */
  get missedFrom(): number {
    const { sequences } = this.#parts.parts.metadata;
    let first = Infinity;
    for (const { key } of this.#marks) first = Math.min(first, firstMissed(sequences, key));
    return first;
  }

  /** True if the batch changes a missed-event mark of this effect, by missing events or by catching up on them. */
  concerns({ sequences }: AnyBatch): boolean {
    return sequences !== undefined && this.#marks.some(({ key }) => hasMissedMark(sequences, key));
  }

  /** Starts catching up in a later turn of the event loop, if deliveries are missing. */
  wake(): void {
    if (!this.#isRunning && this.#isDue()) void detached(() => this.#run());
  }

  stop(): void {
    this.#closed.abort();
  }

  #isDue(): boolean {
    return !this.#closed.signal.aborted && this.#parts.isActive() && this.missedFrom < Infinity;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    await platform.pause();
    let failures = 0;
    let isReported = false;
    while (this.#isDue()) {
      try {
        await this.#addPortion();
        failures = 0;
      } catch (error) {
        const code = error instanceof MemoirError ? error.code : '';
        if (code === 'BatchTooLarge' && this.#portionMax > 1) {
          this.#portionMax /= 2;
          continue;
        }
        if (!isReported && !OVERTAKEN.includes(code) && this.#isDue()) {
          isReported = true;
          this.#parts.parts.settings.onError(error);
        }
        await platform.wait(backoffMs(BACKOFF, failures++), this.#closed.signal);
      }
    }
    this.#isRunning = false;
    this.#portionMax = PORTION_MAX;
  }

  async #addPortion(): Promise<void> {
    const { parts, writer, definition } = this.#parts;
    const { retained, metadata, settings } = parts;
    const marks = this.#marks
      .map((mark) => ({ ...mark, from: firstMissed(metadata.sequences, mark.key) }))
      .filter(({ from }) => from < Infinity);
    const from = this.missedFrom;
    const start = Math.max(from, retained.retainedFrom);
    const portion: Portion = { marks, batches: [], next: start, stamp: retained.stamp() };
    await runSteps(this.#read(portion));
    await writer!.write(definition.name, (tx) => this.#write(tx, portion));
    if (start > from) settings.onError(lostError(definition.name, from, start));
  }

  *#read(portion: Portion): Steps<void> {
    const { retained, streams } = this.#parts.parts;
    const reader = retained.reader(new TimeSlice(platform, { check: () => streams.checkOpen() }));
    while (portion.next <= retained.head && portion.batches.length < this.#portionMax)
      this.#take(portion, yield* reader.at(portion.next));
  }

  #take(portion: Portion, batch: AnyBatch): void {
    if (batch.events.length > 0 && this.concerns(batch)) portion.batches.push(batch);
    portion.next = batch.offset + 1;
  }

  /** Adds the deliveries, and moves the marks past them. Runs again if another process has appended first. */
  #write(tx: OpenTransaction, portion: Portion): void {
    const { parts, outbox, definition } = this.#parts;
    const { retained, log } = parts;
    const { marks, batches } = portion;
    // The portion that was read may have values that are erased now.
    const isReplaced = !portion.stamp.isValid || retained.isErasing;
    if (isReplaced || marks.some(({ key, from }) => firstMissed(tx.storedSequences, key) !== from))
      throw new MemoirError('Conflict', `the log has changed while the effect ${definition.name} was catching up`);
    while (portion.next >= log.floor && portion.next <= log.head && batches.length < this.#portionMax)
      this.#take(portion, log.at(portion.next));
    for (const batch of batches) outbox.addMissed(tx, definition.name, batch, missedTypes(batch, marks));
    // Pending batches need no catch-up: this process wrote them, and it has the handlers.
    const isComplete = portion.next > log.head;
    for (const { key, from } of marks) setFirstMissed(tx, key, isComplete ? Infinity : Math.max(from, portion.next));
  }
}

function missedTypes({ offset, sequences = {} }: AnyBatch, marks: readonly OpenMark[]): ReadonlySet<string> {
  const missed = marks.filter(({ key, from }) => offset >= from && hasMissedMark(sequences, key));
  return new Set(missed.map(({ type }) => type));
}

function lostError(effect: string, requested: number, floor: number): MemoirError {
  const message =
    `the effect ${effect} cannot deliver the events that an older release has emitted in the batches ${requested} to ` +
    `${floor - 1}, because the log no longer has them. It goes on with the later ones`;
  return new MemoirError('OffsetCompacted', message, { requested, floor });
}
