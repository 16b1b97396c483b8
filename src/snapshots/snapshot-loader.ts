import { toMemoirError } from '../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import { guardRow, type RowGuards } from '../codecs/values/row-guards.js';
import { compareKeys, type Key } from '../codecs/keys/key.js';
import { tableLabel, StateHash } from '../codecs/values/state-hash.js';
import { isCurrentSchema, type TableReader } from '../codecs/evolution/schema-readers.js';
import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { MemoirError, show } from '../platform/errors.js';
import { errorWithHint } from '../platform/hints.js';
import { nullHint } from '../txn/writes/write-row.js';
import type { AnyBatch, RememberedId } from '../log/batch.js';
import { guardBatch } from '../log/batches/defensive-copies.js';
import { duplicateKeyError } from '../log/format/primary-key-migration.js';
import type { VerifyingSink } from '../log/format/snapshot-verifier.js';
import {
  findDuplicate,
  stopTrackingDuplicates,
  trackDuplicates,
  type DuplicateKey,
} from '../engine/tables/duplicates-after-load.js';
import type { Engine } from '../engine/tables/engine.js';
import { inSlices, type Scheduler } from '../platform/scheduling/time-slices.js';
import type { SnapshotSink, SnapshotMetadata } from '../log/format/snapshot-decoder.js';
import type { SnapshotLayout } from '../log/format/snapshot-layout.js';
import { areAsDecoded, moveTables, type LoadedTables } from './loaded-tables.js';
import { OrderedRows } from './ordered-rows.js';
import { decodedRows, type EncodedState, type RowSource } from './row-sources.js';
import { Snapshot } from './snapshot.js';
import type { TableState } from '../engine/tables/table-state.js';
import { UnknownTables } from '../log/format/unknown-tables.js';
import { verifySnapshot, type ReadSnapshotOptions, type VerifiedSnapshotFile } from './verified-snapshot.js';
import { PinnedView } from '../engine/views/view.js';

type Row = Readonly<Record<string, unknown>>;

export interface LoadOptions {
  /** The current tables, to which rows are converted. */
  readonly current: CurrentSchema;
  readonly guards: RowGuards;
  /** True to compute the hash of the rows. */
  readonly stateHash: boolean;
  /** True for a past state, whose rows may share a key of an index that has become unique since. */
  readonly allowsDuplicates?: boolean;
}

export interface SlicedLoadOptions extends LoadOptions {
  readonly sliceMs: number;
  readonly scheduler: Scheduler;
  /** True for a snapshot of the store's own log: no one else can change its bytes, and their checksum is enough. */
  readonly isOwn?: boolean;
  /** Called with the schema of a snapshot that is verified, before any of its rows is read. */
  readonly beforeRows?: (schema: StoreSchema) => void;
  /** True to leave rows that need no conversion to `savedRows`. The caller must then verify their state hash. */
  readonly defersRows?: boolean;
}

const ignore = (): void => undefined;

/** Without `newestBatch`, decoding also ends before that batch and the ids. */
const NO_CONTENT: VerifyingSink = {
  wants: () => false,
  state: ignore,
  row: ignore,
  rememberedId: ignore,
  verified: ignore,
};

/** With this sink, a snapshot whose checksum is trusted is verified without decoding its rows. */
export const NO_ROWS: VerifyingSink = { ...NO_CONTENT, newestBatch: ignore };

/** Verifies only the checksum of a snapshot that this process has just encoded. */
export function verifyOwnSnapshot(
  bytes: Uint8Array,
  reading: ReadSnapshotOptions,
  scheduler: Scheduler,
): Promise<VerifiedSnapshotFile> {
  return verifySnapshot(bytes, reading, scheduler, { sinkFor: () => NO_ROWS, ownsBytes: true, trustsChecksum: true });
}

/** The state of a snapshot, loaded into an engine of its own. */
export class LoadedState implements VerifyingSink {
  readonly engine: Engine;
  /** The schema history that was used to convert the rows. */
  readonly releases: CurrentSchema['releases'];
  /** The offset of the last batch in this state. */
  head = 0;
  readonly #guards: RowGuards;
  /** The table of the last row, and the greatest key of its rows so far. */
  #table: TableState | undefined;
  #greatestKey: Key = [];
  /** The tables whose rows have all arrived in order, and are not indexed yet. */
  readonly #ordered = new Map<TableState, OrderedRows | undefined>();
  at = -Infinity;
  sequences: ReadonlyMap<string, number> = new Map();
  streams: ReadonlyMap<string, number> = new Map();
  tables: ReadonlySet<string> = new Set();
  readonly unknown = new UnknownTables();
  /** The caller-supplied transaction ids that are remembered for deduplication, oldest first. */
  readonly ids: RememberedId[] = [];
  /** The newest batch, if it is known. */
  newest: AnyBatch | undefined;
  /** The size of the snapshot, if it is beside a log. */
  snapshotBytes = 0;
  readonly #wantsHash: boolean;
  /** Undefined if no hash is wanted, or if verification computes it. */
  readonly #hash: StateHash | undefined;
  /** The hash of the rows, if wanted. Set when all rows are loaded. */
  rows: StateHash | undefined;
  /** Set if `defersRows` has left the engine empty: the rows that are still to be loaded. */
  savedRows: RowSource | undefined;

  private constructor(engine: Engine, { current, guards, stateHash }: LoadOptions, isVerified = false) {
    this.releases = current.releases;
    this.engine = engine;
    this.#guards = guards;
    this.#wantsHash = stateHash;
    this.#hash = stateHash && !isVerified ? new StateHash() : undefined;
    engine.begin();
    trackDuplicates(engine);
  }

  /** Loads a state into an empty engine step by step, and yields the result in the last step. */
  static *load(encoded: EncodedState, engine: Engine, options: LoadOptions): Generator<LoadedState | undefined> {
    const loaded = new LoadedState(engine, options);
    yield* encoded.decode(options.current, loaded);
    yield* loaded.#finish(encoded.offset, options.allowsDuplicates);
    yield loaded;
  }

  /** Like `load`, for only the rows of a state. */
  static *ofRows(rows: RowSource, engine: Engine, options: LoadOptions): Generator<LoadedState | undefined> {
    const loaded = new LoadedState(engine, options);
    yield* rows((table, row, isMigrated) => loaded.#put(table, row, isMigrated));
    yield* loaded.#finish(0, options.allowsDuplicates);
    yield loaded;
  }

  static async loadInSlices(encoded: EncodedState, engine: Engine, options: SlicedLoadOptions): Promise<LoadedState> {
    let loaded: LoadedState | undefined;
    for await (const step of inSlices(LoadedState.load(encoded, engine, options), options.sliceMs, options.scheduler))
      loaded = step;
    return loaded!;
  }

  /** Verifies and loads a snapshot, in one pass if its schema is current. After an error, discard `engine`. */
  static async verified(
    bytes: Uint8Array,
    reading: ReadSnapshotOptions,
    engine: Engine,
    options: SlicedLoadOptions,
  ): Promise<{ readonly snapshot: VerifiedSnapshotFile; readonly loaded: LoadedState }> {
    const { current, sliceMs, scheduler, stateHash, isOwn = false } = options;
    const loaded = new LoadedState(engine, options, true);
    const isWhole = current.loadedTables === undefined;
    const defersRows = isWhole && options.defersRows === true;
    const isCurrent = (schema: StoreSchema): boolean => isWhole && isCurrentSchema(schema, current);
    const sinkFor = (schema: StoreSchema): VerifyingSink | undefined => {
      options.beforeRows?.(schema);
      if (!isWhole) return NO_ROWS;
      if (!isCurrent(schema)) return undefined;
      return defersRows ? NO_CONTENT : loaded;
    };
    const snapshot = await verifySnapshot(bytes, reading, scheduler, {
      sinkFor,
      ownsBytes: isOwn,
      trustsChecksum: isOwn && (defersRows || !stateHash),
    });
    if (!isCurrent(snapshot.schema))
      return { snapshot, loaded: await LoadedState.loadInSlices(snapshot, engine, options) };
    if (defersRows) {
      await loaded.#loadMetadata(snapshot, options);
      loaded.savedRows = decodedRows(snapshot, current);
    }
    for await (const _ of inSlices(loaded.#finish(snapshot.offset, options.allowsDuplicates), sliceMs, scheduler));
    return { snapshot, loaded };
  }

  /** Like `verified`, but reuses the tables from which the snapshot was taken, unless decoding would change rows. */
  static async around(
    tables: LoadedTables,
    ...[bytes, reading, engine, options]: Parameters<typeof LoadedState.verified>
  ): ReturnType<typeof LoadedState.verified> {
    const { current, sliceMs, scheduler } = options;
    const snapshot = await verifyOwnSnapshot(bytes, reading, scheduler);
    if (!isCurrentSchema(snapshot.schema, current) || !areAsDecoded(tables))
      return LoadedState.verified(bytes, reading, engine, options);
    moveTables(tables, engine);
    const loaded = new LoadedState(engine, options, true);
    await loaded.#loadMetadata(snapshot, options);
    for await (const _ of inSlices(loaded.#finish(snapshot.offset), sliceMs, scheduler));
    return { snapshot, loaded };
  }

  /** Loads all but the rows of a snapshot that needs no conversion. */
  async #loadMetadata(snapshot: VerifiedSnapshotFile, { sliceMs, scheduler }: SlicedLoadOptions): Promise<void> {
    try {
      for await (const _ of inSlices(snapshot.decodeWithoutRows(this, this.#wantsHash), sliceMs, scheduler));
    } catch (error) {
      throw toMemoirError(error, 'the snapshot');
    }
  }

  /** Sorts the entries of one computed index per step: the longest part of a load that cannot be interrupted. */
  *#finish(head: number, allowsDuplicates = false): Generator<undefined> {
    yield* this.endRows();
    this.head = head;
    this.rows ??= this.#hash;
    for (const { indexes } of this.engine.tables.values()) {
      for (const index of indexes) {
        index.endTransaction();
        yield undefined;
      }
    }
    this.engine.endTransaction();
    if (allowsDuplicates) return;
    const duplicate = findDuplicate(this.engine);
    if (duplicate !== undefined) throw this.#violation(duplicate);
    stopTrackingDuplicates(this.engine);
  }

  /** A snapshot of this state in the current format. The engine must not be written to while it is encoded. */
  snapshot(layout: SnapshotLayout, lineage: string, scheduler: Scheduler): Snapshot {
    const { engine, head: offset, at, sequences, streams, unknown, ids, newest } = this;
    const state = { version: engine.version, offset, tables: engine.tables, release: () => {} };
    const view = new PinnedView(engine, state, lineage);
    return new Snapshot(layout, { view, at, sequences, streams, unknown, ids, newest }, scheduler);
  }

  state({ at, sequences, streams, tables }: SnapshotMetadata): void {
    this.at = at;
    this.sequences = sequences;
    this.streams = new Map(streams);
    this.tables = tables;
  }

  wants({ table, unknown }: TableReader): boolean {
    return table !== undefined || unknown !== undefined;
  }

  row(row: Row, reading: TableReader): void {
    const { table: name, isMigrated } = reading;
    if (name === undefined) this.#unknownRow(row, reading);
    else this.#put(name, row, isMigrated);
  }

  #put(name: string, row: Row, isMigrated: boolean): void {
    const table = this.engine.tables.get(name)!;
    if (!this.#addOrdered(table, row, isMigrated)) this.#add(table, row, isMigrated);
    this.#hash?.add(tableLabel(name), row);
  }

  /** Returns false if the row must be added by `#add`, which the table is then ready for. */
  #addOrdered(table: TableState, row: Row, isMigrated: boolean): boolean {
    if (table.rows.length === 0 && !isMigrated) this.#ordered.set(table, OrderedRows.of(table));
    const ordered = this.#ordered.get(table);
    if (ordered === undefined) return false;
    // Until `endRows`, the hash tables and indexes lack the rows.
    this.engine.isIntact = false;
    if (!ordered.isNext(row)) {
      this.#ordered.delete(table);
      for (const _ of ordered.finish(this.engine.version));
      return false;
    }
    guardRow(row, this.#guards);
    table.prepare(row);
    ordered.add(row);
    return true;
  }

  *endRows(): Generator<undefined> {
    for (const ordered of this.#ordered.values()) yield* ordered?.finish(this.engine.version) ?? [];
    this.#ordered.clear();
    this.engine.isIntact = true;
  }

  #add(table: TableState, row: Row, isMigrated: boolean): void {
    const { engine } = this;
    const { name } = table;
    const key = table.keyOf(row);
    // Rows arrive in the order of their keys, unless a migration has changed the keys.
    const isNext = table === this.#table && compareKeys(this.#greatestKey, key) < 0;
    if (!isNext && table.slotOf(key) >= 0) {
      const { bare, aliases, isMigrated: hasSteps = false } = table.definition;
      if (isMigrated) throw duplicateKeyError(name, bare ? key[0] : key, undefined, hasSteps ? [] : aliases);
      throw new MemoirError('Damaged', `${name} has two rows with the same key`, { table: name, key });
    }
    // If keys have changed, only a key greater than all earlier ones is certainly new.
    if (isNext || table.rows.length === 0) {
      this.#greatestKey = key;
      this.#table = table;
    }
    guardRow(row, this.#guards);
    table.prepare(row);
    table.checkKeyLength(row);
    const slot = table.ensureSlot(key, -1);
    engine.load(table, slot, row);
    if (slot === table.orderedSlots && (isNext || slot === 0)) table.orderedSlots++;
  }

  #unknownRow(row: Row, { unknown, keyOf }: TableReader): void {
    if (unknown === undefined) return;
    this.unknown.put(unknown, keyOf(row), row);
    this.#hash?.add(tableLabel(unknown.general.schema.name), row);
  }

  verified(rows: StateHash): void {
    if (this.#wantsHash) this.rows = rows;
  }

  /** The newest batch, if its id is remembered. */
  get newestWithId(): AnyBatch | undefined {
    return this.ids.at(-1)?.offset === this.newest?.offset ? this.newest : undefined;
  }

  get currentRow(): SnapshotSink['currentRow'] {
    return this.engine.currentRow;
  }

  newestBatch(batch: AnyBatch): void {
    guardBatch(batch, this.#guards);
    this.newest = batch;
  }

  rememberedId(id: RememberedId): void {
    this.ids.push(id);
  }

  /** The error for duplicates in an index that has become unique since the snapshot was made. */
  #violation({ table: { name: table, rows }, index, key, slot }: DuplicateKey): MemoirError {
    const { name } = index.plan;
    return errorWithHint(
      'UniqueViolation',
      `the snapshot has two rows of ${table} with ${name} ${key.map(show).join(', ')}. ` +
        'Load it without `unique`, and correct the rows',
      { table, index: name, key, row: rows.at(slot) },
      nullHint(name, key),
    );
  }
}
