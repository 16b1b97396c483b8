import { ValueError } from '../../codecs/bytes/value-error.js';
import { keySize } from '../../codecs/shapes/key-order.js';
import { refuseHiddenData } from '../../codecs/values/hidden-data.js';
import { ownText, ownTexts } from '../../codecs/values/own-text.js';
import { lockDates } from '../../codecs/values/read-only-dates.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import { blameDepth, TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { blameDefault } from '../../codecs/standard-schema/schema-defaults.js';
import type { AnyEvent } from '../../log/batch.js';
import type { Erasures } from '../../log/erasure/erasures.js';
import type { AnyStreamEvent } from '../../log/events/event-stream-types.js';
import { eventForCaller, type CallerSettings } from '../../log/batches/defensive-copies.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import { messageOf } from '../../platform/error-message.js';
import { checkOptions, MemoirError, show, showOutline, type ErrorFields } from '../../platform/errors.js';
import { errorWithHint } from '../../platform/hints.js';
import { checkStack, isStackFull } from '../../platform/runtime/stack-guard.js';
import type { Committer } from '../../txn/commit/committer.js';
import { batchTooLarge, sizeLimitOf, type WriteContext } from '../../txn/writes/write-context.js';
import { LoggedStream, streamEvent } from './event-stream.js';
import type { EventDefinition } from '../../codecs/definitions/event.js';
import type { PendingEvents } from './pending-events.js';
import { isLongName, nameTooLong, valueBytesMax } from '../../codecs/values/input-limits.js';

/** The event types of a store, by name. */
export type EventDefinitions = ReadonlyMap<string, EventDefinition>;

type Check = 'validate' | 'normalize';

const NO_OPTIONS = Object.freeze({});

/** The last position of each stream. */
export type StreamHeads = Pick<ReadonlyMap<string, number>, 'get'>;

/** The events that a transaction has emitted so far, with their positions in their streams. */
export class EmittedEvents {
  readonly list: AnyEvent[] = [];
  readonly #tx: WriteContext;
  readonly #definitions: EventDefinitions;
  readonly #heads: StreamHeads;
  /** The last positions of the streams that this transaction has added to. */
  readonly #newHeads = new Map<string, number>();
  /** The first `#indexed` events by stream; made when a stream is read. */
  #byStream: Map<string, AnyStreamEvent[]> | undefined;
  #indexed = 0;

  /** @param heads the last position of each stream before the transaction */
  constructor(tx: WriteContext, definitions: EventDefinitions, heads: StreamHeads) {
    this.#tx = tx;
    this.#definitions = definitions;
    this.#heads = heads;
  }

  /** The last position of a stream, including the events of this transaction. */
  headOf(stream: string): number {
    return this.#newHeads.get(stream) ?? this.#heads.get(stream) ?? 0;
  }

  /** The events of a stream, as they will be in a batch. Later ones may be added to the result. */
  inStream(stream: string, batch: Parameters<typeof streamEvent>[0]): readonly AnyStreamEvent[] {
    for (; this.#indexed < this.list.length; this.#indexed++) {
      const event = this.list[this.#indexed]!;
      if (event.stream === undefined) continue;
      this.#byStream ??= new Map();
      this.#byStream.getOrInsertComputed(event.stream, () => []).push(streamEvent(batch, event));
    }
    return this.#byStream?.get(stream) ?? [];
  }

  /**
   * Adds an event. If it is refused, the transaction is unchanged and can continue.
   *
   * @param check `normalize` for the output of a Standard Schema, which that schema may reject as input
   */
  emit(
    type: unknown,
    given: unknown,
    options: { readonly stream?: unknown } = NO_OPTIONS,
    check: Check = 'validate',
  ): AnyEvent {
    const tx = this.#tx;
    tx.statements++;
    try {
      const event = this.#add(type, given, options, check);
      tx.statements--;
      return event;
    } catch (error) {
      if (isStackFull(error)) throw tx.abort(error);
      tx.statements--;
      const { violations } = tx;
      if (error instanceof MemoirError && violations.at(-1) !== error) violations.push(error);
      throw error;
    }
  }

  /** Runs work that only emits, and takes its events back if it throws. Under rules version 0, they stay. */
  allOrNone(work: () => void): void {
    const tx = this.#tx;
    const { bytes, changes } = tx;
    const { length } = this.list;
    try {
      work();
    } catch (error) {
      if (tx.rulesVersion < 1) throw error;
      while (this.list.length > length) this.#removeLast();
      Object.assign(tx, { bytes, changes });
      throw error;
    }
  }

  #removeLast(): void {
    const { stream, position } = this.list.pop()!;
    const wasIndexed = this.#indexed > this.list.length;
    if (wasIndexed) this.#indexed--;
    if (stream === undefined) return;
    this.#newHeads.set(stream, position! - 1);
    if (wasIndexed) this.#byStream!.get(stream)!.pop();
  }

  /** Checks and copies the data of an event that a later transaction will emit. */
  check(type: unknown, given: unknown): Pick<AnyEvent, 'type' | 'data'> & { readonly version: number } {
    const definition = this.#definitionOf(type);
    const data = this.#normalize(type as string, definition, 'validate', given);
    return { type: type as string, data, version: definition.migrations.length + 1 };
  }

  #add(type: unknown, given: unknown, options: { readonly stream?: unknown }, check: Check): AnyEvent {
    const { readOnlyDates, guards } = this.#tx;
    const definition = this.#definitionOf(type);
    checkOptions('emit', options, ['stream']);
    const { stream: name } = options;
    if (name !== undefined) checkStream(name);
    const stream = name && ownText(name);
    // Only the name of a new stream has a limit. An event that is emitted again has passed this check, or is older.
    if (stream !== undefined && check === 'validate' && guards.version >= 1)
      if (isLongName(stream) && this.headOf(stream) === 0) throw nameTooLong('stream', stream);
    const data = this.#normalize(type as string, definition, check, given);
    checkStack(data);
    ownTexts(data);
    this.#charge(type as string, data, check === 'validate' ? keySize(data, definition.sortKeys) : 0);
    // Assign the position after copying the data: a getter in the data may itself have emitted an event.
    const position = stream === undefined ? undefined : this.headOf(stream) + 1;
    const event: AnyEvent = { type: type as string, data, stream, position };
    if (readOnlyDates) lockDates(data);
    if (stream !== undefined) this.#newHeads.set(stream, position!);
    this.list.push(event);
    return eventForCaller(event, this.#tx.settings);
  }

  #definitionOf(type: unknown): EventDefinition {
    const definition = typeof type === 'string' ? this.#definitions.get(type) : undefined;
    if (definition !== undefined) return definition;
    const known = [...this.#definitions.keys()];
    const advice =
      known.length === 0 ? 'define it in createStore({ tables, events: { … } })' : `use ${known.join(', ')}`;
    throw new MemoirError('EventUnknown', `the store has no event type ${show(type)}: ${advice}`, {
      ...(typeof type === 'string' && { event: type }),
    });
  }

  #normalize(event: string, definition: EventDefinition, check: Check, given: unknown): AnyEvent['data'] {
    const { guards, limits } = this.#tx;
    // The smallest object counts as 8 bytes, so data with more objects than this are too large.
    const traversal = new TraversalLimits('EventInvalid', 'BatchTooLarge', limits.batchBytesMax / 8);
    traversal.sizeLimit = sizeLimitOf(this.#tx);
    traversal.rulesVersion = this.#tx.rules.version;
    traversal.isNewInput = check === 'validate' && this.#tx.rules.version >= 1;
    try {
      if (guards.mode !== 'production') refuseHiddenData(given, 'EventInvalid', traversal.sizeLimit);
      return definition[check](given, traversal) as AnyEvent['data'];
    } catch (error) {
      const schema = check === 'validate' ? definition.schema : undefined;
      throw refusal(event, blameDepth(blameDefault(error, schema, given), given, 'EventInvalid'));
    }
  }

  /** Counts an event against the limits before it is added. */
  #charge(event: string, data: AnyEvent['data'], keyBytes = 0): void {
    const tx = this.#tx;
    const { rowBytesMax, batchChangesMax, batchBytesMax } = tx.limits;
    const size = sizeOf(data);
    const actual = size + keyBytes;
    const limit = valueBytesMax(rowBytesMax);
    if (actual > limit && tx.guards.version >= 1) {
      const problem = `the data of ${event} have ${actual} bytes, and the limit is ${limit}`;
      throw new MemoirError('RowTooLarge', `${problem}: emit less, or raise rowBytesMax`, { event, limit, actual });
    }
    const bytes = tx.bytes + size;
    if (tx.changes >= batchChangesMax) throw batchTooLarge(tx, 'batchChangesMax', tx.changes + 1);
    if (bytes > batchBytesMax) throw batchTooLarge(tx, 'batchBytesMax', bytes);
    tx.chargeHeap(size);
    tx.changes++;
    tx.bytes = bytes;
  }
}

/** Checks the name of an event stream. @throws `OptionInvalid` */
export function checkStream(stream: unknown): asserts stream is string {
  if (typeof stream === 'string' && stream !== '' && stream.isWellFormed()) return;
  throw new MemoirError('OptionInvalid', `stream must be a non-empty, well-formed string, got ${showOutline(stream)}`);
}

/** The error for an event whose data could not be read. Getters and proxies can throw anything. */
export function refusal(event: string, error: unknown): MemoirError {
  if (error instanceof MemoirError) return error;
  if (!(error instanceof ValueError)) {
    const message = show(messageOf(error));
    return new MemoirError('EventInvalid', `the data of ${event} cannot be read: ${message}`, { event, cause: error });
  }
  const path = error.path.join('.');
  const code = error.code === 'BatchTooLarge' || error.code === 'RowTooLarge' ? error.code : 'EventInvalid';
  const { cause } = error;
  const fields: ErrorFields = { event, path, ...(cause !== undefined && { cause }) };
  return errorWithHint(code, `the data of ${event}: ${path === '' ? 'it' : path} ${error.message}`, fields, error.hint);
}

/** Opens a stream. @param head its last position @param own the events that the calling transaction has emitted */
export type OpenStream = (name: string, head: number, own: readonly AnyStreamEvent[]) => LoggedStream;

/** Opens streams for transactions, which also see the events of pending batches. */
export function streamOpener(
  log: RetainedLog,
  committer: Committer,
  pendingEvents: PendingEvents,
  erasures: Erasures,
  settings: CallerSettings,
): OpenStream {
  return (name, head, own) => {
    const pending = erasures.isRunning ? redactedEvents(name, committer, erasures) : pendingEvents.of(name);
    // A stream reads up to its head, so it need not copy a list that may grow.
    const { length } = pending;
    const tail = { at: (index: number) => (index < length ? pending[index] : own[index - length]) };
    return new LoggedStream({ log, name, head, tail, settings, redacted: erasures.redacted });
  };
}

/** The pending events of a stream, without what the running erasure removes from them. */
function redactedEvents(name: string, committer: Committer, { redacted }: Erasures): readonly AnyStreamEvent[] {
  return Array.from(committer.pendingBatches, redacted).flatMap((batch) =>
    batch.events.filter(({ stream }) => stream === name).map((event) => streamEvent(batch, event)),
  );
}
