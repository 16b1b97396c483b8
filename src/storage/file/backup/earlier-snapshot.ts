// A compacted log can retain batches older than its oldest snapshot. To get the state at such an offset, this reverts
// batches from that snapshot. No table definitions are available here, so every table is handled as an `UnknownTable`.
import { avro } from '../../../codecs/avro/avro-codec.js';
import { concatBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { byName, type CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import { unconvertedReaders } from '../../../codecs/evolution/schema-readers.js';
import { unknownTable, type UnknownTable } from '../../../codecs/evolution/unknown-table.js';
import { json } from '../../../codecs/json/json-codec.js';
import { Releases } from '../../../codecs/schema-history/releases.js';
import { idsOf } from '../../../codecs/schema-history/schema-history.js';
import { schemaText, type StoreSchema, type TableSchema } from '../../../codecs/schema/store-schema.js';
import type { AnyBatch, RememberedId } from '../../../log/batch.js';
import type { LogEntry, ReadableLog } from '../../../log/byte-log.js';
import { BatchDecoder, readBatchHead } from '../../../log/format/batch-coder.js';
import { revertStreams } from '../../../log/events/forgotten-streams.js';
import { codecOf, schemaInNotes } from '../../../log/format/schema-notes.js';
import { decodeSnapshot, readSnapshotHeader, type SnapshotFile } from '../../../log/format/snapshot-decoder.js';
import { encodeSnapshot } from '../../../log/format/snapshot-encoder.js';
import { SnapshotLayout } from '../../../log/format/snapshot-layout.js';
import { UnknownTables } from '../../../log/format/unknown-tables.js';
import { replacedEntry } from '../../../log/system-catalog/projection-dependencies.js';
import {
  currentProjections,
  forgetVersion,
  projectionsIn,
  projectionStatus,
  storedVersion,
  versionEntry,
} from '../../../log/system-catalog/projection-versions.js';
import { isCounter } from '../../../log/system-catalog/timers.js';
import { readIntactSnapshot } from './verify-contents.js';

export interface EarlierSnapshot {
  readonly bytes: Uint8Array;
  /** The projections whose rows are incomplete, because a later rebuild changed the schema of their tables. */
  readonly lostProjections: readonly string[];
}

/** What later batches have done to a projection. */
interface Rebuilds {
  /** The projection's version in the first of these rebuilds. */
  readonly version: number;
  /** The tables that the rebuilds have written, each in the schema of its batch. */
  readonly tables: readonly TableSchema[];
}

/**
 * Builds a snapshot at `offset` from the snapshot at `later`. It keeps the release history of the later snapshot.
 *
 * @throws (rejects) `Damaged`; `SchemaIncompatible` if it would have rows from before and after a migration step
 */
export async function earlierSnapshot(log: ReadableLog, later: number, offset: number): Promise<EarlierSnapshot> {
  const state = new EarlierState(readSnapshotHeader(await readIntactSnapshot(log, later), [avro, json]));
  const entries: LogEntry[] = [];
  for await (const entry of log.read(offset + 1, later)) entries.push(entry);
  for (const entry of entries.reverse()) state.takeBack(entry);
  if (offset >= log.floor) for await (const entry of log.read(log.floor, offset)) state.recall(entry);
  const lostProjections = state.markRebuilds();
  return { bytes: state.encode(offset), lostProjections };
}

class EarlierState {
  readonly #file: SnapshotFile;
  readonly #noDefinitions: CurrentSchema;
  readonly #rows = new UnknownTables();
  readonly #ids = new Map<string, RememberedId>();
  #sequences = new Map<string, number>();
  #streams = new Map<string, number>();
  #at = -Infinity;
  /** The sequences that later batches have set. A batch does not say what they were before. */
  readonly #uncertain = new Set<string>();
  /** By projection. */
  readonly #rebuilt = new Map<string, Rebuilds>();
  /** The schema of the batch nearest to the state. */
  #schema: StoreSchema;
  /** By fingerprint. */
  readonly #decoders = new Map<string, BatchDecoder>();
  readonly #tables = new Map<StoreSchema, ReadonlyMap<string, UnknownTable>>();

  constructor(file: SnapshotFile) {
    const releases = new Releases({ tables: [], events: undefined });
    releases.start([file.schema]);
    this.#file = file;
    this.#schema = file.schema;
    this.#noDefinitions = { tables: [], events: undefined, tableOrder: [], releases };
    const tables = this.#tablesOf(file.schema);
    const steps = decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), {
      state: ({ sequences, streams }) => {
        this.#sequences = new Map(sequences);
        this.#streams = new Map(streams);
      },
      wants: ({ table }) => tables.has(table!),
      row: (row, { table, keyOf }) => this.#rows.put(tables.get(table!)!, keyOf(row), row),
      newestBatch: () => undefined,
      rememberedId: (id) => this.#ids.set(id.id, id),
    });
    for (const _ of steps);
  }

  /** Reverts a batch. Call for each batch after the target offset, newest first. */
  takeBack({ body, schema: { fingerprint, notes } }: LogEntry): void {
    const schema = schemaInNotes(notes);
    const createDecoder = (): BatchDecoder => new BatchDecoder(unconvertedReaders(codecOf(notes, avro), schema));
    const batch = this.#decoders.getOrInsertComputed(fingerprint, createDecoder).decode(body);
    const tables = this.#tablesOf(schema);
    for (const { table, key, before } of batch.changes.toReversed())
      if (tables.has(table)) this.#rows.put(tables.get(table)!, key, before);
    if (batch.id !== undefined) this.#ids.delete(batch.id);
    revertStreams(this.#streams, batch);
    this.#schema = schema;
    this.#takeBackSequences(batch);
  }

  #takeBackSequences({ sequences = {}, changes }: AnyBatch): void {
    for (const [name, after] of Object.entries(sequences)) {
      // Unless `recall` finds its value, a counter gets the highest that it can have had, so that no id is used twice.
      if (isCounter(name) && after > 1) this.#sequences.set(name, after - 1);
      else this.#sequences.delete(name);
      this.#uncertain.add(name);
    }
    for (const name of projectionsIn(sequences)) {
      const version = storedVersion(sequences, name)!;
      if (projectionStatus(sequences, name) === 'current') {
        const written = this.#schema.tables.filter((one) => changes.some(({ table }) => table === one.name));
        this.#rebuilt.set(name, { version, tables: [...written, ...(this.#rebuilt.get(name)?.tables ?? [])] });
      } else if (!this.#rebuilt.has(name)) {
        // The tables were up to date until this batch.
        this.#sequences.set(...versionEntry({ name, version }));
      }
    }
  }

  /** Recovers ids and sequence values. Call after `takeBack`, for each batch up to the target offset, oldest first. */
  recall({ body, schema }: LogEntry): void {
    const { offset, at, id, hasGeneratedId, sequences = {} } = readBatchHead(new ByteReader(body));
    this.#at = at;
    this.#schema = schemaInNotes(schema.notes);
    if (id !== undefined && !hasGeneratedId) this.#ids.set(id, { id, offset, at });
    const recalled = new Map(Object.entries(sequences));
    // A rebuild by another release may not record the rows that it replaced. Drop the version to force a rebuild.
    for (const name of currentProjections(sequences))
      if (this.#rebuilt.has(name) && !this.#isSameRelease(this.#schema)) forgetVersion(recalled, name);
    for (const [name, last] of recalled) if (this.#uncertain.has(name)) this.#sequences.set(name, last);
  }

  /**
   * Call last. A rebuild does not record the projection version that it replaced, so this stores the rebuild's own
   * version for the store that opens the snapshot. Returns the projections whose earlier rows cannot be recovered.
   */
  markRebuilds(): readonly string[] {
    const textOf = (table: TableSchema): string => schemaText({ tables: [table], events: undefined });
    const hadOtherForm = (later: TableSchema): boolean =>
      this.#schema.tables.some((table) => table.name === later.name && textOf(table) !== textOf(later));
    const lost: string[] = [];
    for (const [projection, { version, tables }] of this.#rebuilt) {
      if (storedVersion(this.#sequences, projection) !== undefined) continue;
      if (tables.some(hadOtherForm)) lost.push(projection);
      else this.#sequences.set(...replacedEntry(projection, version));
    }
    return lost;
  }

  encode(offset: number): Uint8Array {
    const { codec, schema, lineage } = this.#file;
    const unknown = this.#rows;
    const kept = [...this.#tablesOf(schema).values()].map(({ general, asWritten }) => {
      const { name } = general.schema;
      return { name, ...(unknown.names.includes(name) ? unknown.schemaOf(name) : asWritten) };
    });
    const tables = kept.map((table) => table.schema).sort(byName);
    const tableIds = Object.fromEntries(kept.map((table) => [`tables.${table.schema.name}`, table.ids]));
    const record = schema.record && { ...schema.record, ids: { ...schema.record.ids, ...tableIds } };
    const rowsOf = (table: string) => unknown.rowsOf(kept.find((one) => one.schema.name === table)!.name) ?? [];
    const chunks = encodeSnapshot(new SnapshotLayout(codec, { ...schema, tables, record }), {
      view: { lineage, offset, reader: (table) => ({ scan: () => rowsOf(table) }) },
      at: this.#at,
      sequences: this.#sequences,
      streams: this.#streams,
      unknown: new UnknownTables(),
      ids: [...this.#ids.values()].sort((a, b) => a.offset - b.offset),
      newest: undefined,
    });
    return concatBytes([...chunks].filter((chunk) => chunk !== undefined));
  }

  /** A schema's tables by stored name, except dropped ones. Rows of the snapshot's release need no conversion. */
  #tablesOf(schema: StoreSchema): ReadonlyMap<string, UnknownTable> {
    return this.#tables.getOrInsertComputed(schema, () => {
      const mapping = SchemaMapping.of(schema, this.#noDefinitions);
      const tables = schema.tables.filter(({ name }) => !mapping.isDropped('tables', name));
      return new Map(
        tables.map((stored) => {
          const table = unknownTable(mapping, stored);
          const asWritten = { schema: stored, ids: idsOf(schema.record?.ids, 'tables', stored.name) };
          return [stored.name, this.#isSameRelease(schema) ? { ...table, asWritten } : table];
        }),
      );
    });
  }

  #isSameRelease({ record }: StoreSchema): boolean {
    return record?.release === this.#file.schema.record?.release;
  }
}
