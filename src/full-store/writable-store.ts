import type { Table } from '../codecs/definitions/table-types.js';
import { copyGraph } from '../codecs/values/copy-graph.js';
import { offsetOf, type Position } from '../log/position.js';
import { MemoirError } from '../platform/errors.js';
import type { VerifiedSnapshot } from '../features/snapshots/verified-snapshot.js';
import { AsyncTransactionRunner, type AnyAsyncBody } from '../features/async-transactions/async-transaction-runner.js';
import { NO_OPTIONS, type AnyBody, type AnyTransactOptions } from '../txn/transaction-runner.js';
import {
  ChosenBatch,
  undoTransaction,
  type AnyUndoOptions,
  type ReadBatch,
} from '../features/undo/undo-transaction.js';
import type { OutboxProcessor } from '../features/effects/outbox-processor.js';
import { WRITTEN_BATCHES, type WrittenBatches } from '../features/undo/actor-stacks.js';
import { SlicedRead } from '../features/past-states/sliced-read.js';
import { ProjectionRebuilder } from '../features/projections/projection-rebuilder.js';
import { eraseRow } from '../features/erasure/erase-row.js';
import { refusedError } from '../features/erasure/erasure-log.js';
import type { FullParts } from './full-parts.js';
import { ReadableStore, type ReadableStoreParts } from './readable-store.js';
import { SchemaChanges, type AddIndexOptions } from '../features/schema-changes/schema-changes.js';
import { insertStoredRows, storedRows } from '../features/schema-changes/stored-rows.js';
import type { StoreEffects } from '../features/effects/control-types.js';
import type { RestoreOptions } from './types/options.js';
import type { RebuildOptions } from '../features/projections/rebuild-types.js';
import { ExpiryTimer } from '../features/expiry/expiry-timer.js';
import type { FullWriter } from './writers/full-writer.js';

export interface WritableStoreParts extends Omit<ReadableStoreParts, 'close'> {
  /** How the store commits. */
  readonly writer: FullWriter;
  /** Undefined if it has none. */
  readonly effects: OutboxProcessor | undefined;
}

/** A store that transactions can write to, in memory or in a log. */
export class WritableStore extends ReadableStore {
  readonly #parts: FullParts;
  readonly #writer: FullWriter;
  readonly #effects: OutboxProcessor | undefined;
  #asyncTransactions: AsyncTransactionRunner | undefined;
  /** Undefined if no rows expire. */
  #expiryTimer: ExpiryTimer | undefined;

  constructor({ parts, writer, effects, project }: WritableStoreParts) {
    super({ parts, project, close: () => writer.close() });
    this.#parts = parts;
    this.#writer = writer;
    this.#effects = effects;
    this.#startExpiryTimer();
  }

  get effects(): StoreEffects {
    if (this.#effects !== undefined) return this.#effects.control;
    throw new MemoirError('OptionInvalid', 'the store has no effects: create it with { effects: [effects({ … })] }');
  }

  transact(body: AnyBody, options: AnyTransactOptions = NO_OPTIONS): unknown {
    return this.#writer.transact(body, options);
  }

  async transactAsync(body: AnyAsyncBody, options: unknown = NO_OPTIONS): Promise<unknown> {
    this.#asyncTransactions ??= this.#createAsyncTransactions();
    try {
      return await this.#asyncTransactions.run(body, options);
    } catch (error) {
      this.#parts.writes.countError(error);
      throw error;
    }
  }

  undo(point: number | Position | ChosenBatch, options: AnyUndoOptions = {}): unknown {
    const run = (read?: ReadBatch): unknown => {
      const undo = undoTransaction(this.#parts, point, options, read);
      return this.#writer.transact(undo.body, undo.options);
    };
    const { retained } = this.#parts;
    // The stacks choose among the batches that can be read synchronously.
    const offset = point instanceof ChosenBatch ? Infinity : offsetOf(retained, point);
    if (offset >= retained.floor || offset < retained.retainedFrom) return run();
    // Only logs that processes share cannot be read synchronously, and their transactions return promises anyway.
    const readAt = retained.head;
    return new SlicedRead(this.#parts, undefined)
      .run((pacer) => retained.archive!.batchToUndo(offset, pacer))
      .then((read) => run({ ...read, readAt }));
  }

  /** For `undoStacks`. */
  [WRITTEN_BATCHES](): WrittenBatches {
    const { retained: log, committer } = this.#parts;
    return { log, committer, hasQueuedCalls: () => this.#writer.hasQueuedCalls === true };
  }

  with(body: AnyBody, options: AnyTransactOptions = NO_OPTIONS): unknown {
    this.#parts.liveQueries.refuseUntrackedRead();
    return this.#parts.transactions.dryRun(body, options);
  }

  together<A>(work: () => A): A {
    const { streams, transactions, feed, retention } = this.#parts;
    streams.checkOpen();
    transactions.checkNotNested();
    if (feed.draining) return work();
    try {
      return feed.after(work);
    } finally {
      retention.trim();
    }
  }

  async restore(snapshot: Uint8Array | VerifiedSnapshot, options: RestoreOptions = {}): Promise<void> {
    return this.#writer.restore(snapshot, options);
  }

  confirmClock(): void {
    this.#expiryTimer?.confirmClock();
  }

  async erase(target: unknown, options: unknown = {}): Promise<unknown> {
    this.#writer.checkWritable();
    if (this.#writer.erasureLog === undefined) throw refusedError();
    return eraseRow(this.#parts, this.#writer.erasureLog, copyGraph(target), copyGraph(options));
  }

  compact(before: number | Position): void {
    this.#parts.retention.releaseBefore(offsetOf(this.#parts.log, before));
    // Batches that are being delivered must stay; they go when every listener has them.
    if (this.#parts.feed.draining) return;
    this.#parts.retention.trim();
    this.#parts.reconstruction.trim();
  }

  async addIndex(table: string, name: string, spec: unknown, options: AddIndexOptions = {}): Promise<this> {
    await new SchemaChanges(this.#parts).addIndex(table, name, spec, options);
    return this;
  }

  dropIndex(table: string, name: string): this {
    new SchemaChanges(this.#parts).dropIndex(table, name);
    return this;
  }

  addTable(name: string, definition: Table): this {
    const rows = storedRows(this.#parts, name, definition);
    new SchemaChanges(this.#parts).addTable(name, definition, rows);
    insertStoredRows(this.#parts, this.#writer, name, rows);
    this.#startExpiryTimer();
    return this;
  }

  async rebuild(projection: unknown, options: RebuildOptions = {}): Promise<unknown> {
    return new ProjectionRebuilder(this.#parts, this.#writer).rebuild(projection, options);
  }

  #startExpiryTimer(): void {
    const { engine, settings } = this.#parts;
    if (engine.expiring === undefined || settings.expiry !== 'timer') return;
    this.#expiryTimer ??= new ExpiryTimer(this.#parts, this.#writer);
  }

  #createAsyncTransactions(): AsyncTransactionRunner {
    const { transactionParts, transactions, log, feed, settings } = this.#parts;
    const writer = this.#writer;
    return new AsyncTransactionRunner({
      ...{ ...transactionParts, transactions, log, feed },
      pinnedBytesMax: settings.pinnedBytesMax,
      checkWritable: () => writer.checkWritable(),
      readPast: (work) => new SlicedRead(this.#parts, undefined).run(work),
      checkSequences: () => writer.checkSequences?.(),
      transact: (body, options) => writer.transactOnce(body, options),
    });
  }
}
