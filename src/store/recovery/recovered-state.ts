import { currentSchema } from '../../codecs/evolution/current-schema.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { applyBatch, type loadBatch, withReplacedRows } from '../../engine/tables/apply-batch.js';
import { trackDuplicates } from '../../engine/tables/duplicates-after-load.js';
import { Engine } from '../../engine/tables/engine.js';
import {
  entryReader,
  logReadOptions,
  type LogReadOptions,
  type StoredBatch,
} from '../../features/encoding/stored-batches.js';
import { StoredMetadata } from '../../features/encoding/stored-metadata.js';
import type { LoadedTables } from '../../features/snapshots/loaded-tables.js';
import { loadNewestSnapshot } from '../../features/snapshots/newest-snapshot.js';
import type { AnyBatch } from '../../log/batch.js';
import type { LogEntry, ReadableLog } from '../../log/byte-log.js';
import { ProjectionPast } from '../../projections/past/projection-past.js';
import { settleVersions } from '../../projections/building/projection-versions.js';
import { withLeftOverRows } from '../../projections/building/whole-rebuild.js';
import type { FullSettings } from '../full-settings.js';
import { StoredSchemas } from './stored-schemas.js';

/** Overrides for loading a snapshot: the scheduler for its time slices, and the error handler for a damaged one. */
export type SnapshotReading = Partial<Pick<LogReadOptions, 'scheduler' | 'onError'>>;

/** The rows and the metadata of a log at an offset, without a store around them. */
export class RecoveredState {
  /** Set by `loadSnapshot`. */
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
  readonly #settings: FullSettings;
  readonly #reading: LogReadOptions;
  /** The newest batch that `projectionPast` and `schemas` know. */
  #noted = 0;
  #entries = 0;
  #entryBytes = 0;

  constructor(settings: FullSettings, log: ReadableLog) {
    const current = currentSchema(settings);
    this.#settings = settings;
    this.metadata = new StoredMetadata(settings.idWindow, settings.stateHash);
    this.projectionPast = new ProjectionPast(settings.projections);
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

  /** Loads the newest snapshot, if there is one. Call it first. @param tables its rows, if they are still in memory */
  async loadSnapshot(tables?: LoadedTables, reading?: SnapshotReading): Promise<void> {
    const options = { ...this.#reading, ...reading, onSchema: (written: StoreSchema) => this.schemas.add(written, 0) };
    const emptyEngine = (): Engine => new Engine(this.#settings.definitions, this.#settings.filterRows);
    const loaded = await loadNewestSnapshot(options, emptyEngine, tables);
    this.engine = loaded?.engine ?? emptyEngine();
    if (loaded !== undefined) {
      settleVersions(loaded, this.#settings.projections);
      this.metadata.reset(loaded);
      this.head = loaded.head;
      this.at = loaded.at;
      this.snapshot = { head: loaded.head, bytes: loaded.snapshotBytes };
    }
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
    this.metadata.recover(batch, logHead, hashed);
    this.noteBatch(batch, this.engine);
    this.head = batch.offset;
    this.at = batch.at;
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
