import { currentSchema } from '../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { applyBatch, loadBatch, withReplacedRows } from '../engine/tables/apply-batch.js';
import { trackDuplicates } from '../engine/tables/duplicates-after-load.js';
import { definitionsOf } from '../engine/tables/engine-definitions.js';
import { Engine } from '../engine/tables/engine.js';
import { entryReader, logReadOptions, type LogReadOptions, type StoredBatch } from './encoding/stored-batches.js';
import { StoredMetadata } from './encoding/stored-metadata.js';
import type { LoadedTables } from './loaded-tables.js';
import { loadNewestSnapshot } from './newest-snapshot.js';
import type { AnyBatch } from '../log/batch.js';
import type { LogEntry, ReadableLog } from '../log/byte-log.js';
import { ProjectionPast } from '../projections/past/projection-past.js';
import { settleVersions } from '../projections/building/projection-versions.js';
import { withLeftOverRows } from '../projections/building/whole-rebuild.js';
import { knownChanges } from '../projections/building/stored-projections.js';
import type { ProjectionDefinition } from '../projections/definition/projection.js';
import { assert } from '../platform/assert.js';
import type { EncodingParts } from './encoding/encoding-feature.js';
import { LogTail, MergeFailed } from './merge/log-tail.js';
import { MERGE_THRESHOLD } from './merge/net-rows.js';
import { StoredSchemas } from './stored-schemas.js';

/** Overrides for loading a snapshot: the scheduler for its time slices, and the error handler for a damaged one. */
export type SnapshotReading = Partial<Pick<LogReadOptions, 'scheduler' | 'onError'>>;

type Projections = readonly ProjectionDefinition[];

/** The definitions under which a log is loaded. A running store passes its parts, which may have changed them. */
export interface RecoveryParts {
  readonly settings: EncodingParts['settings'] & { readonly projections: Projections };
  /** Has the tables and indexes to load, and the newest version that is in use. */
  readonly engine?: Engine | undefined;
  readonly projector?: { readonly definitions: Projections } | undefined;
}

/**
 * The rows and the metadata of a log at an offset, without a store around them. Every whole state that comes from a
 * stored log is loaded by this class: call `loadSnapshot`, then `skipTo`, then `apply` for each later batch.
 */
export class RecoveredState {
  /** Set by `loadSnapshot`. It may be empty, and be replaced, until `skipTo` has ended. */
  engine!: Engine;
  readonly metadata: StoredMetadata;
  readonly projectionPast: ProjectionPast;
  readonly schemas: StoredSchemas;
  /** The offset of the newest batch that the rows include, and its commit time. */
  head = 0;
  at = -Infinity;
  /** Undefined if the state was computed from the first batch on. */
  snapshot: { readonly head: number; readonly bytes: number } | undefined;
  /** Prepares to decode an entry under the current definitions. */
  readonly read: (entry: LogEntry) => StoredBatch;
  readonly #projections: Projections;
  readonly #createEngine: () => Engine;
  readonly #reading: LogReadOptions;
  /** The newest batch that `projectionPast` and `schemas` know. */
  #noted = 0;
  #entries = 0;
  #entryBytes = 0;
  readonly #canMerge: boolean;
  /** Set while the rows are not loaded. */
  #tail: LogTail | undefined;

  /**
   * Calls `work` to load a new state. If a merge of the snapshot with the later batches fails, it calls `work` again,
   * with a state that applies the batches one by one.
   */
  static async load<A>(
    parts: RecoveryParts,
    log: ReadableLog,
    work: (state: RecoveredState) => Promise<A>,
  ): Promise<A> {
    try {
      return await work(new RecoveredState(parts, log, true));
    } catch (error) {
      if (!(error instanceof MergeFailed)) throw error;
    }
    return await work(new RecoveredState(parts, log, false));
  }

  private constructor({ settings, engine, projector }: RecoveryParts, log: ReadableLog, canMerge: boolean) {
    this.#canMerge = canMerge;
    const definitions = engine === undefined ? settings.definitions : definitionsOf(engine);
    const version = engine?.version;
    const current = currentSchema({ ...settings, definitions });
    this.#projections = projector?.definitions ?? settings.projections;
    this.#createEngine = () => new Engine(definitions, settings.filterRows, version);
    this.metadata = new StoredMetadata(settings.idWindow, settings.stateHash);
    this.projectionPast = new ProjectionPast(this.#projections);
    this.schemas = new StoredSchemas(current);
    this.#reading = logReadOptions(settings, log, current, this.metadata);
    const read = entryReader({
      ...this.#reading,
      currentRow: (table, row) => this.engine.currentRow(table, row),
      onSchema: (written, from) => this.#noteSchema(written, from),
    });
    this.read = (entry) => {
      this.#entries++;
      this.#entryBytes += entry.body.length;
      return read(entry);
    };
  }

  /** The mean size of the entries that were read; 0 without any. */
  get meanEntryBytes(): number {
    return this.#entryBytes / Math.max(1, this.#entries);
  }

  /** Loads the newest snapshot, if there is one. @param tables its rows, if they are still in memory */
  async loadSnapshot(tables?: LoadedTables, reading?: SnapshotReading): Promise<void> {
    const options = { ...this.#reading, ...reading, onSchema: (written: StoreSchema) => this.schemas.add(written, 0) };
    const loaded = await loadNewestSnapshot(options, this.#createEngine, { tables, canMerge: this.#canMerge });
    this.engine = loaded?.engine ?? this.#createEngine();
    if (loaded !== undefined) {
      settleVersions(loaded, this.#projections);
      this.metadata.reset(loaded);
      this.head = loaded.head;
      this.at = loaded.at;
      this.snapshot = { head: loaded.head, bytes: loaded.snapshotBytes };
    }
    trackDuplicates(this.engine);
    const mergesWholeLog = loaded === undefined && this.#canMerge && options.durableLog.head > MERGE_THRESHOLD.batches;
    const saved = mergesWholeLog ? () => [] : loaded?.savedRows;
    this.#tail = saved && new LogTail(saved, this.engine, options);
  }

  /**
   * Merges or applies the batches up to `last` without row versions, and leaves the later ones in the iterator.
   *
   * @param entries begin after `head`
   * @param read wraps `this.read`
   */
  async skipTo(last: number, entries: AsyncIterator<LogEntry>, read = this.read): Promise<void> {
    const logHead = this.#reading.durableLog.head;
    try {
      while (this.head < last) {
        const next = await entries.next();
        assert(next.done !== true, 'the log has every entry up to its head');
        const stored = read(next.value);
        if (this.#tail?.accepts(stored) === false) await this.#loadRows();
        // The last batch is decoded whole, since the metadata keeps it.
        const withoutChanges = stored.offset < last ? this.#tail?.addKeys(stored) : undefined;
        const batch = withoutChanges ?? stored.decode();
        if (withoutChanges === undefined && this.#tail?.add(batch) === false) await this.#loadRows();
        if (this.#tail === undefined) this.apply(batch, logHead, loadBatch);
        else this.#record(batch, logHead);
      }
      await this.#loadRows();
      this.engine.endTransaction();
    } catch (error) {
      // Closes the file that is being read.
      await entries.return?.();
      throw error;
    }
  }

  /** Ends the merge, if there is one. */
  async #loadRows(): Promise<void> {
    const tail = this.#tail;
    if (tail === undefined) return;
    this.#tail = undefined;
    this.engine = this.#createEngine();
    await tail.load(this.engine, this.metadata.rowsHash());
    trackDuplicates(this.engine);
  }

  /**
   * Applies the next batch.
   *
   * @param logHead the newest batch of the log
   * @param write `loadBatch` is faster, but keeps no row versions, and needs `engine.endTransaction()` afterwards
   */
  apply(batch: AnyBatch, logHead: number, write: typeof loadBatch = applyBatch): void {
    const applied = withLeftOverRows(this.engine, batch);
    const hashed = this.metadata.hash && withReplacedRows(this.engine, applied);
    write(this.engine, applied);
    this.#record(batch, logHead, hashed);
  }

  #record(batch: AnyBatch, logHead: number, hashed?: AnyBatch): void {
    this.metadata.recover(batch, logHead, hashed);
    this.noteBatch(batch, this.engine);
    this.head = batch.offset;
    this.at = batch.at;
  }

  /** Call after the last batch. Marks projections as stale if the state was written with other definitions of them. */
  markChangedProjections(): void {
    const { metadata, schemas, head } = this;
    const written = schemas.newest(head > (this.snapshot?.head ?? 0));
    const { current } = schemas;
    // Before the first batch, there is nothing to rebuild.
    if (written === undefined || head === 0) return;
    this.projectionPast.addRecoveredState({ written, current }, metadata.sequences, head);
    for (const [sequence, value] of knownChanges(this.#projections, metadata.sequences, { written, current }))
      metadata.setSequence(sequence, value);
  }

  /** Records which projections a batch was written without. @param engine given if the batch was applied to it */
  noteBatch(batch: AnyBatch, engine?: Engine): void {
    if (batch.offset <= this.#noted) return;
    this.projectionPast.addBatch(batch, engine);
    this.#noted = batch.offset;
  }

  /** Call before older batches are read again, since `projectionPast` and `schemas` must get them in order. */
  stopNotingPast(): void {
    this.#noted = this.head;
  }

  #noteSchema(written: StoreSchema, from: number): void {
    if (from <= this.#noted) return;
    this.schemas.add(written, from);
    this.projectionPast.addSchema(written, this.schemas.current, from);
  }
}
