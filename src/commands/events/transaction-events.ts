import { STREAMS_TABLE } from '../../codecs/schema/table-roles.js';
import type { AnyEvent } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import { readAfterWriteError } from '../../txn/reads/read-after-write.js';
import type { BatchEvents } from '../../txn/transaction-hooks.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import { CachedFolds } from './decider-states/cached-fold.js';
import type { StateCache } from './decider-states/state-cache.js';
import {
  checkStream,
  EmittedEvents,
  type EventDefinitions,
  type OpenStream,
  type StreamHeads,
} from './emitted-events.js';
import { LoggedStream } from './event-stream.js';
import type { StreamReader } from './stream-state/stream-reader.js';
import type { ReadRow } from './stream-state/stream-tables.js';
import { TransactionStream } from './stream-state/transaction-stream.js';
import type { CheckSkipped } from './skipped-check.js';

/** What a transaction needs to emit events and to read their streams. */
export interface EventContext {
  readonly definitions: EventDefinitions;
  readonly heads: StreamHeads;
  readonly openStream: OpenStream;
  readonly streamState: StreamReader;
  readonly checkSkipped: CheckSkipped;
  /** Reads the rows of the `streamsAsState` tables. */
  readonly rows: ReadRow;
  readonly deciderStates: StateCache;
  /** True if the history has changed since the transaction began, other than by appends. */
  readonly isOutdated?: () => boolean;
}

/** The events that a transaction emits, and the streams that it reads and truncates. */
export class TransactionEvents implements BatchEvents {
  /** The streams that it truncates, each with the first position that stays. */
  truncations: Map<string, number> | undefined;
  /** The truncated streams that the transaction forgets, unless events follow the truncation. */
  forgotten: Set<string> | undefined;
  readonly #tx: OpenTransaction;
  readonly #context: EventContext;
  readonly #emitted: EmittedEvents;
  #folds: CachedFolds | undefined;

  constructor(tx: OpenTransaction, context: EventContext) {
    this.#tx = tx;
    this.#context = context;
    this.#emitted = new EmittedEvents(tx, context.definitions, context.heads);
  }

  get list(): readonly AnyEvent[] {
    return this.#emitted.list;
  }

  get isEmpty(): boolean {
    return this.list.length === 0 && this.truncations === undefined;
  }

  get checkSkipped(): CheckSkipped {
    return this.#context.checkSkipped;
  }

  get rulesVersion(): number {
    return this.#tx.rulesVersion;
  }

  get folds(): CachedFolds | undefined {
    const { deciderStates, isOutdated } = this.#context;
    // Entries under rules version 0 keep their outcomes, even if their `evolve` is not pure.
    if (this.#tx.rulesVersion < 1 || isOutdated?.() === true) return undefined;
    this.#folds ??= new CachedFolds(deciderStates, this.#tx.offset, this.#tx.rulesVersion);
    return this.#folds;
  }

  /** @throws `TransactionEnded` */
  get emitted(): EmittedEvents {
    this.#tx.assertOpen();
    return this.#emitted;
  }

  /** A stream, including the events that the transaction has emitted so far. */
  stream(name: unknown): TransactionStream {
    checkStream(name);
    const own = this.emitted.inStream(name, this.#tx);
    const { openStream, streamState, rows } = this.#context;
    const logged = openStream(name, this.emitted.headOf(name), own);
    const scan = this.#tx.streamLoader?.scanOf(this.#tx, name);
    if (scan !== undefined) LoggedStream.useScan(logged, scan);
    const truncated = (): number => this.truncations?.get(name) ?? 1;
    return new TransactionStream(streamState.openIn(logged, rows, own, truncated), logged, this);
  }

  /** Truncates a stream at the end of the transaction. The caller has checked the position. */
  truncate(stream: string, before: number): void {
    this.truncations ??= new Map();
    this.truncations.set(stream, before);
  }

  /** Forgets a stream of the state at the end of the transaction. @throws `OptionInvalid` */
  forget(stream: string): void {
    const { heads, rows } = this.#context;
    const head = this.emitted.headOf(stream);
    if (head === 0) return;
    // Refuse a stream without a row: no change in the batch would record which stream was forgotten.
    if (rows(STREAMS_TABLE, [stream]) === undefined && (heads.get(stream) ?? 0) > 0) {
      const problem = `the stream ${show(stream)} has not been written to since \`streamsAsState\` was set`;
      throw new MemoirError('OptionInvalid', `${problem}: delete it, and forget it in a later transaction`, { stream });
    }
    this.truncate(stream, head + 1);
    (this.forgotten ??= new Set()).add(stream);
  }
}

export function eventsOf(tx: OpenTransaction): TransactionEvents {
  return tx.openEvents() as TransactionEvents;
}

/** Refuses to open a stream through the store after the running body has emitted into it or truncated it. */
export function refuseWrittenStream(tx: OpenTransaction | undefined, stream: unknown): void {
  if (tx?.batchEvents === undefined || tx.rulesVersion < 1 || tx.allowsStaleReads) return;
  checkStream(stream);
  const { emitted, truncations } = eventsOf(tx);
  if (emitted.inStream(stream, tx).length === 0 && truncations?.has(stream) !== true) return;
  const message =
    `a transaction reads the stream ${show(stream)} through the store, which does not show its writes to that ` +
    'stream. Use `tx.stream`. For the events from before, use `readStale`';
  throw readAfterWriteError(tx.rulesVersion, message, { stream });
}

/** The streams that a transaction truncates, each with the first position that stays. */
export function truncationsOf(tx: OpenTransaction): Iterable<readonly [string, number]> {
  return (tx.batchEvents as TransactionEvents | undefined)?.truncations ?? [];
}

/** The streams that a transaction forgets. */
export function forgottenBy(tx: OpenTransaction): readonly string[] {
  const events = tx.batchEvents as TransactionEvents | undefined;
  if (events?.forgotten === undefined) return [];
  return [...events.forgotten].filter((stream) => events.truncations!.get(stream)! > events.emitted.headOf(stream));
}

/** The `tx` that a body gets in a store with events. `Emitter` is the public type of these methods. */
export class EmittingTransaction extends PublicTransaction {
  emit(type: unknown, data: unknown, options?: { readonly stream?: unknown }): AnyEvent {
    return eventsOf(PublicTransaction.openOf(this, 'indirect')).emitted.emit(type, data, options);
  }

  stream(name: unknown): TransactionStream {
    return eventsOf(PublicTransaction.openOf(this, 'indirect')).stream(name);
  }
}
