import { STREAMS_TABLE } from '../../codecs/schema/table-roles.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { ReadSet } from '../../engine/views/read-set.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { AnyChange, AnyEvent, Meta } from '../../log/batch.js';
import type { ScannedStream } from '../../log/history/archive.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { CheckedReader } from '../../txn/reads/checked-reader.js';
import { seededRandom } from '../../txn/seeded-random.js';
import type { EarlyFolds, FoldingBody } from '../../txn/transaction-hooks.js';
import { OpenTransaction, PublicTransaction } from '../../txn/transaction.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';
import { deleteRows } from '../../txn/writes/write-row.js';
import type { OpenStream } from '../events/emitted-events.js';
import { LoggedStream } from '../events/event-stream.js';
import type { EventParts } from '../events/events-feature.js';
import type { ReadRow } from '../events/stream-state/stream-tables.js';
import type { TransactionStream } from '../events/stream-state/transaction-stream.js';
import { eventsOf, forgottenBy, TransactionEvents, truncationsOf } from '../events/transaction-events.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import type { ReferenceParts } from '../../constraints/references/references-feature.js';
import { timerTableIn } from '../timers/timer-table.js';
import { TimerWriter, type Schedulable, type TimerWrite } from '../timers/timer-writer.js';
import type { AsyncTransactionMembers } from './async-facade.js';
import { AsyncTable, type AsyncTableContext } from './async-table.js';
import { OwnWrites, type OwnTable } from './own-writes.js';
import { PrivateEngine } from './private-engine.js';
import { indexesOf, ReadCheck } from './read-check.js';
import type { ReadConflict } from './read-conflict.js';
import { StreamReads } from './stream-reads.js';

export type OpenAsyncParts = EventParts & ReferenceParts & ExpiryParts & { readonly settings: Schedulable };

export interface AsyncTransactionStart {
  readonly parts: OpenAsyncParts;
  readonly id: string | undefined;
  readonly meta: Meta;
  /** Undefined unless the caller has given the time. */
  readonly at: number | undefined;
  /** The old events that earlier runs have asked for, by stream, if the log cannot be read synchronously. */
  readonly scanned: ReadonlyMap<string, ScannedStream>;
  /** Takes the next number of a sequence, immediately and without rollback. */
  readonly takeId: (name: string, options: unknown) => number;
}

/**
 * One run of the body of `transactAsync`. It reads the state at its start, records what it reads, and buffers its
 * writes. Its body gets an `AsyncFacade`.
 */
export class OpenAsyncTransaction implements AsyncTableContext, AsyncTransactionMembers, FoldingBody<OpenTransaction> {
  readonly version: number;
  readonly offset: number;
  readonly lineage: string;
  readonly filterRows: number;
  readonly readSet: ReadSet;
  readonly isProvisional = true;
  readonly #start: AsyncTransactionStart;
  readonly #state: Engine['tables'];
  readonly #indexes: readonly TableIndex[];
  readonly #streams: StreamReads;
  /** The revert count at the start. Undefined if the transaction reads only durable data, which cannot be reverted. */
  readonly #reverts: number | undefined;
  readonly #isOutdated: () => boolean;
  readonly #tables = new Map<string, UntypedTableReader>();
  readonly #timerWrites: TimerWrite[] = [];
  #own: OwnWrites | undefined;
  #earlyFolds: EarlyFolds | undefined;
  /** The writes of those folds, which the commit does not repeat. */
  #folded: OwnWrites | undefined;
  readonly #foldedTables = new Map<string, AsyncTable>();
  #random: (() => number) | undefined;
  /** True while the body can use the transaction. */
  #isOpen = true;
  #hasEnded = false;
  /** Ends the wait of `run`. */
  #fail: ((error: MemoirError) => void) | undefined;
  hasReadStream = false;
  allowsStaleReads = false;
  failure: MemoirError | undefined;
  /** The data that has changed since it was read, if that is known before the commit. */
  conflict: ReadConflict | undefined;

  constructor(start: AsyncTransactionStart) {
    const { engine, log, committer, pending, pendingEvents } = start.parts;
    this.#start = start;
    this.version = committer.version;
    this.offset = committer.head;
    this.readSet = start.parts.expirer.guard(this.version) ?? new ReadSet();
    this.lineage = log.lineage;
    this.filterRows = engine.filterRows;
    this.#state = engine.tables;
    this.#indexes = indexesOf(engine);
    this.#reverts = committer.head > log.head ? committer.reverts : undefined;
    const isCurrent = start.parts.deciderStates.watchHistory();
    this.#isOutdated = () => !isCurrent() || committer.reverts !== (this.#reverts ?? committer.reverts);
    // Looked up each time: after a snapshot, the next event replaces the map.
    this.#streams = new StreamReads(log, pendingEvents, pending.heads, this.offset, (conflict) => {
      throw this.giveUp(conflict);
    });
  }

  /** As in `OpenTransaction`. */
  get hasUsedState(): boolean {
    return this.#tables.size > 0 || this.#own !== undefined;
  }

  snapshotVersion(): number {
    return this.version;
  }

  assertOpen(): void {
    if (this.#isOpen) return;
    throw (
      this.failure ?? new MemoirError('TransactionEnded', 'the transaction has ended: use `tx` only inside its body')
    );
  }

  /** Ends the transaction with an error, even while its body waits. Returns the error. */
  fail(error: MemoirError): MemoirError {
    if (this.#hasEnded || this.failure !== undefined) return error;
    this.#isOpen = false;
    this.failure = error;
    this.#fail?.(error);
    return error;
  }

  /** Ends this run, because its commit would fail. Returns the error that its body gets. */
  giveUp(conflict: ReadConflict): MemoirError {
    this.conflict ??= conflict;
    const message = `${conflict.what} after the body had begun, so this run ends, and the body runs again`;
    const code = conflict.missingStream === undefined ? 'Conflict' : 'Aborted';
    return this.fail(new MemoirError(code, message, conflict.fields));
  }

  /** Waits for the body, or for the end of the transaction if that comes first. */
  async run(body: () => unknown): Promise<unknown> {
    const result = await new Promise((resolve, reject) => {
      this.#fail = reject;
      if (this.failure !== undefined) reject(this.failure);
      Promise.resolve(body()).then(resolve, reject);
    });
    this.#isOpen = false;
    const aborted = this.#own?.tx.abortReason;
    if (aborted !== undefined) throw aborted;
    this.#earlyFolds?.checkSources();
    return result;
  }

  check(): ReadCheck {
    const { engine, committer, changedKeys } = this.#start.parts;
    const { readSet: reads, offset } = this;
    const reverts = this.#reverts ?? committer.reverts;
    return new ReadCheck({
      engine,
      committer,
      changedKeys,
      reads,
      offset,
      reverts,
      streams: this.#streams,
      indexes: this.#indexes,
    });
  }

  /** Replays all writes of this transaction in `target`. */
  repeat(target: PublicTransaction): void {
    if (this.#own === undefined) return;
    const open = PublicTransaction.openOf(target);
    const tables = target as unknown as Readonly<Record<string, UntypedTableWriter>>;
    for (const write of this.#own.list) {
      if (write.table === this.#timerTable) continue;
      const table = tables[write.table]!;
      if (write.row !== undefined) table.put(write.row);
      else deleteRows(open, open.engine.tables.get(write.table)!, write.keys);
    }
    // Replay the timer calls, not their rows: the committing transaction assigns offsets and serial numbers.
    for (const write of this.#timerWrites) write(open, open.writer(this.#timerTable!));
    for (const { type, data, stream } of this.#own.tx.events ?? [])
      eventsOf(open).emitted.emit(type, data, { stream }, 'normalize');
    for (const [stream, before] of truncationsOf(this.#own.tx)) eventsOf(open).stream(stream).truncate(before);
    for (const stream of forgottenBy(this.#own.tx)) eventsOf(open).forget(stream);
  }

  end(): void {
    this.#hasEnded = true;
    this.#isOpen = false;
    this.#earlyFolds?.end();
    this.#folded?.end();
    this.#own?.end();
  }

  table(name: string, isDerived: boolean): UntypedTableReader {
    let table = this.#tables.get(name);
    if (table === undefined) {
      if (isDerived) this.#start.parts.past.tableCheck?.()(name, this.offset);
      const state = this.#state.get(name)!;
      table = isDerived && name !== this.#timerTable ? new CheckedReader(state, this) : new AsyncTable(state, this);
      this.#tables.set(name, table);
    }
    return table;
  }

  checkRead(table: string): UntypedTableReader | undefined {
    if (this.#own === undefined || this.allowsStaleReads) return undefined;
    const { hooks } = this.#start.parts.transactions;
    this.#earlyFolds ??= hooks.openEarlyFolds?.(this);
    if (this.#earlyFolds?.catchUp(table) !== true) hooks.checkDerivedRead?.(table, this.#own);
    return this.#foldedTables.get(table);
  }

  get events(): readonly AnyEvent[] | undefined {
    return this.#own?.tx.events;
  }

  hasEmitted(type: string): boolean {
    return this.#own?.hasEmitted(type) === true;
  }

  hasWritten(table: string): boolean {
    return this.#own?.hasWritten(table) === true;
  }

  /** Expired rows are deleted in batches of their own before the body runs. */
  earlierChanges(): readonly AnyChange[] {
    return [];
  }

  foldEarly(fold: (tx: OpenTransaction) => void): void {
    this.#folded ??= this.#createOwnWrites(this.#own!.tx.at);
    fold(this.#folded.tx);
  }

  foldedTable(name: string): UntypedTableReader {
    return this.#foldedTables.getOrInsertComputed(name, () => new AsyncTable(this.viewedTable(name), this));
  }

  sourceTable(name: string): UntypedTableReader {
    return new UntypedTableReader(this.viewedTable(name), this);
  }

  viewedTable(name: string): TableState {
    return this.#state.get(name)!;
  }

  writtenTable(name: string): OwnTable | undefined {
    return (this.#foldedTables.has(name) ? this.#folded : this.#own)?.find(name);
  }

  ownTable(name: string): OwnTable {
    return (this.#foldedTables.has(name) ? this.#folded! : this.#ownWrites()).table(name);
  }

  nextId(name: string, options?: unknown): number {
    this.assertOpen();
    return this.#start.takeId(name, options);
  }

  random(): number {
    this.assertOpen();
    this.#random ??= seededRandom(platform.lineage());
    return this.#random();
  }

  emit(type: unknown, data: unknown, options?: { readonly stream?: unknown }): AnyEvent {
    this.assertOpen();
    return eventsOf(this.#ownWrites().tx).emitted.emit(type, data, options);
  }

  stream(name: unknown): TransactionStream {
    this.assertOpen();
    this.hasReadStream = true;
    return eventsOf(this.#ownWrites().tx).stream(name);
  }

  timers(): TimerWriter {
    this.assertOpen();
    const table = this.#timerTable === undefined ? undefined : (this.table(this.#timerTable, false) as AsyncTable);
    return new TimerWriter(this.#ownWrites().tx, this.#start.parts.settings, table, this.#timerWrites);
  }

  get #timerTable(): string | undefined {
    return timerTableIn(this.#state)?.name;
  }

  /** If the log cannot be read synchronously, a run that needs old events ends, and the next one gets them. */
  #withOldEvents(stream: LoggedStream): LoggedStream {
    const { name } = stream;
    const onMissing = (): never => {
      const what = `old events of the stream ${show(name)} were needed`;
      throw this.giveUp({ what, fields: { stream: name }, missingStream: name });
    };
    LoggedStream.useScan(stream, { found: this.#start.scanned.get(name), onMissing });
    return stream;
  }

  #ownWrites(): OwnWrites {
    this.#own ??= this.#createOwnWrites(this.#start.at);
    return this.#own;
  }

  #createOwnWrites(time: number | undefined): OwnWrites {
    const { parts, id, meta } = this.#start;
    const { engine, settings, streamState, checkSkipped, deciderStates, committer } = parts;
    const { events: definitions, clock } = settings;
    const own = PrivateEngine.begin(engine, this.offset);
    const rows: ReadRow = (name, key) => this.table(name, true).get(name === STREAMS_TABLE ? key[0] : key);
    const openStream: OpenStream = (...given) => this.#withOldEvents(parts.openStream(...given));
    const heads = this.#streams;
    const isOutdated = this.#isOutdated;
    const events = { definitions, openStream, streamState, checkSkipped, deciderStates, rows, heads, isOutdated };
    const at = time ?? Math.max(Math.trunc(clock()), committer.lastAt);
    // No row hooks: `AsyncTable` enforces foreign keys itself, because it must first load the rows involved.
    const hooks = { openEvents: (open: OpenTransaction) => new TransactionEvents(open, events) };
    const tx = new OpenTransaction({
      engine: own.engine,
      settings,
      sequences: parts.pending.sequences,
      hooks,
      lineage: this.lineage,
      offset: this.offset + 1,
      at,
      id,
      meta,
    });
    const references = settings.references.isEmpty ? undefined : settings.references;
    return new OwnWrites(own, tx, references);
  }
}
