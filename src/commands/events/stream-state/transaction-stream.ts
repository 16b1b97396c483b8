import { LazyItems } from '../../../engine/views/lazy-json.js';
import type { AnyStreamEvent, StreamRange } from '../../../log/events/event-stream-types.js';
import { MemoirError, show } from '../../../platform/errors.js';
import { foldEvents, type CachedFolds, type Readable } from '../decider-states/cached-fold.js';
import { initialStateOf } from '../decider-states/evolve.js';
import type { Evolver } from '../decider-states/state-cache.js';
import type { LoggedStream } from '../event-stream.js';
import { FORGET_STREAM } from './forget-stream.js';
import { StateStream, type AnyStream } from './state-stream.js';
import type { CheckSkipped } from '../skipped-check.js';

/** What a stream needs of its transaction. */
export interface StreamOwner {
  readonly emitted: { headOf(stream: string): number; allOrNone(work: () => void): void };
  readonly checkSkipped: CheckSkipped;
  readonly rulesVersion: number;
  /** Undefined if the transaction must not use kept states. */
  readonly folds: CachedFolds | undefined;
  truncate(stream: string, before: number): void;
  forget(stream: string): void;
}

/** The result of `tx.stream`. `WritableEventStream` is its public type. */
export class TransactionStream implements AnyStream {
  readonly name: string;
  readonly head: number;
  readonly #stream: AnyStream;
  readonly #logged: LoggedStream;
  readonly #tx: StreamOwner;

  /** @param logged the same stream, read from the log */
  constructor(stream: AnyStream, logged: LoggedStream, tx: StreamOwner) {
    ({ name: this.name, head: this.head } = stream);
    this.#stream = stream;
    this.#logged = logged;
    this.#tx = tx;
  }

  /** A decider's state after all events of a stream. The caller may modify it. */
  static stateOf(stream: Readable, by: Evolver): unknown {
    if (stream instanceof TransactionStream) {
      const { folds } = stream.#tx;
      if (folds !== undefined)
        return folds.stateOf({ stream: stream.#stream, logged: stream.#logged, start: stream.start }, by);
    }
    return foldEvents(stream, by, initialStateOf(by));
  }

  /** Checks that a decider's read skipped no events. Static, so that users do not see it on their stream objects. */
  static checkSkipped(stream: unknown, from: number): void {
    if (stream instanceof TransactionStream) stream.#tx.checkSkipped(stream.name, Math.max(from, stream.start));
  }

  /** Runs work that emits in the stream's transaction, and takes its events back if it throws. */
  static emitAllOrNone(stream: unknown, work: () => void): void {
    if (stream instanceof TransactionStream) stream.#tx.emitted.allOrNone(work);
    else work();
  }

  get start(): number {
    return this.#stream instanceof StateStream ? this.#stream.start : 1;
  }

  get floor(): number {
    return this.#stream.floor;
  }

  read(range?: StreamRange): Iterable<AnyStreamEvent> {
    return new LazyItems(this.#stream.read(range), this.#tx.rulesVersion);
  }

  truncate(before: unknown): void {
    const { name } = this;
    const head = this.#tx.emitted.headOf(name);
    if (!(this.#stream instanceof StateStream)) {
      const problem = `the stream ${show(name)} cannot be truncated or deleted, because it is not part of the state`;
      const advice = 'add it to `streamsAsState`; in a state machine, also propose its `setupEntries()`';
      throw new MemoirError('OptionInvalid', `${problem}: ${advice}`, { stream: name });
    }
    if (typeof before !== 'number' || !Number.isInteger(before) || before < 0 || before > head + 1) {
      const problem = `the stream ${show(name)} can be truncated before a position up to ${head + 1}`;
      throw new MemoirError('RangeInvalid', `${problem}, got ${show(before)}`, { stream: name, head });
    }
    if (before > this.start) this.#tx.truncate(name, before);
  }

  delete(): void {
    this.truncate(this.#tx.emitted.headOf(this.name) + 1);
  }

  [FORGET_STREAM](): void {
    if (this.#stream instanceof StateStream) this.#tx.forget(this.name);
    this.delete();
  }
}
