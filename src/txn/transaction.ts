import { checkOptions, MemoirError, show } from '../platform/errors.js';
import { stackFull } from '../platform/stack-guard.js';
import type { AnyEvent, Meta } from '../log/batch.js';
import type { Engine } from '../projections/tables/engine.js';
import { UntypedTableReader } from '../projections/queries/table-reader.js';
import {
  checkStream,
  EmittedEvents,
  type EventDefinitions,
  type OpenStream,
  type StreamHeads,
} from '../features/events/emitted-events.js';
import { RESERVED_PREFIX } from './metadata/reserved-sequences.js';
import { seededRandom } from './seeded-random.js';
import type { StreamReader } from '../features/events/stream-state/stream-reader.js';
import type { ReadRow } from '../features/events/stream-state/stream-tables.js';
import { TransactionStream } from '../features/events/stream-state/transaction-stream.js';
import { UntypedTableWriter } from './writes/table-writer.js';
import type { Limits, ReferenceChecks, WriteContext } from './writes/write-context.js';

export interface TransactionStart {
  readonly engine: Engine;
  readonly limits: Limits;
  readonly sequences: ReadonlyMap<string, number>;
  /** Undefined if the transaction emits no events. */
  readonly events: EventContext | undefined;
  readonly development: boolean;
  readonly lineage: string;
  /** The offset that the batch will have. */
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
}

/** What a transaction needs to emit events and to read their streams. */
export interface EventContext {
  readonly definitions: EventDefinitions;
  readonly metadata: { readonly streams: StreamHeads };
  readonly openStream: OpenStream;
  readonly streamState: StreamReader;
  /** Reads the rows of streams that are state. */
  readonly rows: ReadRow;
}

/** A running transaction. It reads the head including its own writes. Its body gets a `PublicTransaction`. */
export class OpenTransaction implements WriteContext {
  readonly version = Infinity;
  /** Set while the body runs, if there are expired rows that it must not read. */
  readSet: WriteContext['readSet'];
  readonly lineage: string;
  readonly offset: number;
  readonly at: number;
  readonly id: string | undefined;
  readonly meta: Meta;
  readonly engine: Engine;
  readonly development: boolean;
  readonly limits: Limits;
  /** The new values of sequences that this transaction has changed. */
  changedSequences: Map<string, number> | undefined;
  indexesRead: WriteContext['indexesRead'];
  /** The streams that this transaction truncates, each with the first position that stays. */
  truncations: Map<string, number> | undefined;
  referenceChecks: ReferenceChecks = 'statements';
  readonly violations: MemoirError[] = [];
  bytes = 0;
  changes = 0;
  statements = 0;
  /** The writes that deleted expired rows before the body ran, and the size of those rows. */
  expired: { readonly writes: number; readonly bytes: number } | undefined;
  #abortReason: MemoirError | undefined;
  readonly #sequences: ReadonlyMap<string, number>;
  readonly #events: EventContext | undefined;
  #emitted: EmittedEvents | undefined;
  /** The writer that was used last. `#writers` is created for the second one: most transactions write one table. */
  #writer: UntypedTableWriter | undefined;
  #writerName: string | undefined;
  #writers: Map<string, UntypedTableWriter> | undefined;
  #readers: Map<string, UntypedTableReader> | undefined;
  #random: (() => number) | undefined;
  #open = true;

  constructor(start: TransactionStart) {
    const { engine, limits, sequences, events, development, lineage, offset, at, id, meta } = start;
    this.engine = engine;
    this.limits = limits;
    this.#sequences = sequences;
    this.#events = events;
    this.meta = meta;
    this.development = development;
    this.lineage = lineage;
    this.offset = offset;
    this.at = at;
    this.id = id;
  }

  get filterRows(): number {
    return this.engine.filterRows;
  }

  snapshotVersion(): number {
    return this.engine.captureVersion();
  }

  assertOpen(): void {
    if (this.#open) return;
    const { abortReason } = this;
    if (abortReason !== undefined) throw abortReason;
    throw new MemoirError('TransactionEnded', 'the transaction has ended: use `tx` only inside its body');
  }

  end(): void {
    this.#open = false;
  }

  abort(cause: unknown): MemoirError {
    this.#open = false;
    return (this.#abortReason ??= stackFull(cause));
  }

  /**
   * Set if a statement overflowed the stack, even if the body caught the error: the transaction must be rolled back. A
   * statement may have had no stack left to report it; then it still counts as running.
   */
  get abortReason(): MemoirError | undefined {
    return this.statements > 0 ? this.abort(undefined) : this.#abortReason;
  }

  writer(name: string): UntypedTableWriter {
    if (this.#writer !== undefined && this.#writerName === name) return this.#writer;
    if (this.#writer !== undefined) (this.#writers ??= new Map()).set(this.#writerName!, this.#writer);
    this.#writerName = name;
    this.#writer = this.#writers?.get(name) ?? new UntypedTableWriter(this.engine.tables.get(name)!, this);
    return this.#writer;
  }

  /** For tables that this transaction cannot write. */
  reader(name: string): UntypedTableReader {
    this.#readers ??= new Map();
    let reader = this.#readers.get(name);
    if (reader === undefined)
      this.#readers.set(name, (reader = new UntypedTableReader(this.engine.tables.get(name)!, this)));
    return reader;
  }

  /** The sequences before this transaction. */
  get storedSequences(): ReadonlyMap<string, number> {
    return this.#sequences;
  }

  /** Sets a reserved sequence, unless it has this value already. */
  setSequence(name: string, value: number): void {
    if (this.#sequences.get(name) !== value) this.recordSequence(name, value);
  }

  /** Adds a reserved sequence to the batch. */
  recordSequence(name: string, value: number): void {
    (this.changedSequences ??= new Map()).set(name, value);
  }

  nextId(name: string, options?: unknown): number {
    this.assertOpen();
    if (typeof name !== 'string' || name === '' || !name.isWellFormed() || name.startsWith(RESERVED_PREFIX)) {
      throw new MemoirError(
        'OptionInvalid',
        `nextId needs the name of a sequence, which must not begin with "${RESERVED_PREFIX}", got ${show(name)}`,
      );
    }
    const last = this.changedSequences?.get(name) ?? this.#sequences.get(name) ?? 0;
    const next = options === undefined ? last + 1 : Math.max(last + 1, lowestId(options));
    if (next > Number.MAX_SAFE_INTEGER)
      throw new MemoirError('OptionInvalid', `the sequence ${name} has no numbers after ${last}`);
    this.recordSequence(name, next);
    return next;
  }

  /** The events emitted so far; undefined if there are none. */
  get events(): readonly AnyEvent[] | undefined {
    const list = this.#emitted?.list;
    return list === undefined || list.length === 0 ? undefined : list;
  }

  /** A stream, including the events that this transaction has emitted so far. */
  stream(name: unknown): TransactionStream {
    checkStream(name);
    const own = this.emitted.inStream(name, this);
    const { openStream, streamState, rows } = this.#events!;
    const logged = openStream(name, this.emitted.headOf(name), own);
    const truncated = (): number => this.truncations?.get(name) ?? 1;
    return new TransactionStream(streamState.openIn(logged, rows, own, truncated), this);
  }

  /** Truncates a stream at the end of the transaction. The caller has checked the position. */
  truncate(stream: string, before: number): void {
    (this.truncations ??= new Map()).set(stream, before);
  }

  get emitted(): EmittedEvents {
    this.assertOpen();
    return (this.#emitted ??= new EmittedEvents(this, this.#events!.definitions, this.#events!.metadata.streams));
  }

  random(): number {
    this.assertOpen();
    this.#random ??= seededRandom(`${this.offset}:${this.at}:${this.id ?? ''}`);
    return this.#random();
  }
}

function lowestId(options: unknown): number {
  checkOptions('nextId', options, ['atLeast']);
  const { atLeast = 1 } = options as { readonly atLeast?: unknown };
  if (typeof atLeast === 'number' && Number.isSafeInteger(atLeast)) return atLeast;
  throw new MemoirError('OptionInvalid', `atLeast must be a whole number, got ${show(atLeast)}`, { path: 'atLeast' });
}

/** The `tx` that a body gets: a getter per table, and what else is public of a transaction. */
export class PublicTransaction {
  readonly #tx: OpenTransaction;

  constructor(tx: OpenTransaction) {
    this.#tx = tx;
  }

  /** The transaction that a body reads and writes through this. */
  static openOf(tx: PublicTransaction): OpenTransaction {
    return tx.#tx;
  }

  get at(): number {
    return this.#tx.at;
  }

  nextId(name: string, options?: unknown): number {
    return this.#tx.nextId(name, options);
  }

  random(): number {
    return this.#tx.random();
  }

  emit(type: unknown, data: unknown, options?: { readonly stream?: unknown }): AnyEvent {
    return this.#tx.emitted.emit(type, data, options);
  }

  stream(name: unknown): TransactionStream {
    return this.#tx.stream(name);
  }

  /**
   * Makes a subclass with these tables.
   *
   * @param names tables that can be written
   * @param derived tables of projections, which can only be read
   */
  static withTables(names: readonly string[], derived: readonly string[]): typeof PublicTransaction {
    class StoreTransaction extends PublicTransaction {}
    const { prototype } = StoreTransaction;
    for (const name of names) {
      Object.defineProperty(prototype, name, {
        get(this: PublicTransaction): UntypedTableWriter {
          return this.#tx.writer(name);
        },
        enumerable: true,
      });
    }
    for (const name of derived) {
      Object.defineProperty(prototype, name, {
        get(this: PublicTransaction): UntypedTableReader {
          return this.#tx.reader(name);
        },
        enumerable: true,
      });
    }
    return StoreTransaction;
  }
}
