import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { findSuccessor, type CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { writtenField } from '../../codecs/evolution/schema-resolution.js';
import {
  canReadTable,
  migratingReaders,
  type SchemaReaders,
  type TableReader,
} from '../../codecs/evolution/schema-readers.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { readSchema, type StoreSchema, type TableSchema } from '../../codecs/schema/store-schema.js';
import { equalPlain } from '../../codecs/values/equality.js';
import type { AnyBatch, RememberedId } from '../../log/batch.js';
import type { Entry, LogChange, WrittenSchema } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { batchFormat, type BatchFormat } from '../../log/format/batch-schema.js';
import {
  decodeSnapshot,
  readSnapshotHeader,
  type SnapshotFile,
  type SnapshotMetadata,
} from '../../log/format/snapshot-decoder.js';
import { SnapshotLayout } from '../../log/format/snapshot-layout.js';
import { verifySnapshotBytes, type VerifyingSink } from '../../log/format/snapshot-verifier.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/time-slices.js';
import { SNAPSHOTS_KEPT } from '../snapshots/newest-snapshot.js';
import { encodeSnapshot } from '../snapshots/snapshot-encoder.js';
import { UnknownTables } from '../encoding/unknown-tables.js';
import { entrySearch } from './byte-search.js';
import type { Scrubber, StoredNames } from './scrubber.js';

/** What is erased from a stored log. */
export interface StoredErasure {
  readonly scrubber: Scrubber;
  /** That of the erased row. */
  readonly table: string;
  /** Called before the scrubber gets a batch. */
  readonly reach: (offset: number) => void;
}

interface StoredFormat {
  readonly format: BatchFormat;
  readonly names: StoredNames;
  /** Converts rows by migration steps; undefined if there are none for the erased table. */
  readonly migrating: BatchDecoder | undefined;
}

/** Erases values from the encoded batches and snapshots of a log. They keep the schema that they were written with. */
export class StoredLogChange implements LogChange {
  readonly #scrubber: Scrubber;
  readonly #table: string;
  readonly #reach: StoredErasure['reach'];
  readonly #codecs: readonly ByteCodec[];
  readonly #today: CurrentSchema;
  readonly #formats = new Map<string, StoredFormat>();
  readonly #mayHave: ReturnType<typeof entrySearch>;
  /** The offsets of the snapshots that stay. */
  readonly #snapshots = new Set<number>();

  constructor({ scrubber, table, reach }: StoredErasure, codec: ByteCodec, today: CurrentSchema) {
    this.#reach = reach;
    this.#scrubber = scrubber;
    this.#table = table;
    this.#codecs = [codec, json];
    this.#today = today;
    this.#mayHave = entrySearch(today);
  }

  readonly entry = (entry: Entry): Uint8Array | undefined => {
    const { offset, body, schema } = entry;
    this.#reach(offset);
    if (!this.#mayHave(entry, this.#scrubber.mayChange)) return undefined;
    try {
      const { format, names, migrating } = this.#formatOf(schema);
      const batch = format.decoder.decode(body);
      const scrubbed = this.#scrubber.batch(batch, names);
      const changed = scrubbed === batch ? undefined : encodeAsWritten(format, scrubbed);
      if (migrating !== undefined) this.#checkMigrated(migrating, body, changed ?? body, offset);
      return changed;
    } catch (error) {
      throw toMemoirError(error, `batch ${offset}`);
    }
  };

  readonly snapshot = async (bytes: Uint8Array): Promise<Uint8Array | undefined> => {
    let offset = Infinity;
    try {
      const file = readSnapshotHeader(bytes, this.#codecs);
      ({ offset } = file);
      const content = new SnapshotContent();
      for await (const _ of inSlices(verifySnapshotBytes(file, content), SLICE_MS, platform));
      const isChanged = content.scrub(this.#scrubber, file.offset, this.#namesOf(file.schema));
      const changed = isChanged ? await this.#encodeSnapshot(file, content) : bytes;
      await this.#checkMigratedSnapshot(file, changed);
      this.#snapshots.add(offset);
      return changed;
    } catch (cause) {
      if (cause instanceof ValueError && cause.code === 'Damaged') return undefined;
      const error = toMemoirError(cause, 'a snapshot of the log');
      if (error instanceof MemoirError && error.code === 'SchemaIncompatible' && this.#isCheckpoint(offset))
        return undefined;
      throw error;
    }
  };

  /** True if recovery has newer snapshots. This one can then go: its state is rebuilt from them and the batches. */
  #isCheckpoint(offset: number): boolean {
    return [...this.#snapshots].filter((newer) => newer > offset).length >= SNAPSHOTS_KEPT;
  }

  /** Encodes the content of a snapshot with the schema that it was written with. @throws `SchemaIncompatible` */
  async #encodeSnapshot(file: SnapshotFile, content: SnapshotContent): Promise<Uint8Array> {
    const { lineage, offset } = file;
    const view = { lineage, offset, reader: (name: string) => ({ scan: () => content.rowsOf(name) }) };
    const { ids, newest } = content;
    const state = { ...content.metadata!, ids, newest, unknown: new UnknownTables(), view };
    const chunks: Uint8Array<ArrayBuffer>[] = [];
    const written = new SnapshotContent();
    try {
      const encoded = encodeSnapshot(new SnapshotLayout(file.codec, file.schema), state);
      for await (const chunk of inSlices(encoded, SLICE_MS, platform)) chunks.push(chunk as Uint8Array<ArrayBuffer>);
      const bytes = new Uint8Array(await new Blob(chunks).arrayBuffer());
      const verified = verifySnapshotBytes(readSnapshotHeader(bytes, this.#codecs), written);
      for await (const _ of inSlices(verified, SLICE_MS, platform));
      if (equalPlain(written.newest, newest)) return bytes;
    } catch {
      // The codec has refused a value, or the rows do not have the hash of those that were given.
    }
    throw misfitError(`the snapshot of offset ${offset}`);
  }

  #formatOf({ fingerprint, notes }: WrittenSchema): StoredFormat {
    let found = this.#formats.get(fingerprint);
    if (found !== undefined) return found;
    const name = notes['memoir.codec'];
    const codec = this.#codecs.find((one) => one.name === name);
    if (codec === undefined)
      throw new MemoirError('FormatUnknown', `batches were written with the codec ${name}: pass it as { codec }`);
    const written = readSchema(notes['memoir.schema'] ?? '');
    const readers = this.#migratingReaders(codec, written);
    const migrating = readers && new BatchDecoder(readers);
    found = { format: batchFormat(codec, written), names: this.#namesOf(written), migrating };
    this.#formats.set(fingerprint, found);
    return found;
  }

  /** Undefined if there are no migration steps for the erased table. */
  #migratingReaders(codec: ByteCodec, written: StoreSchema): SchemaReaders | undefined {
    const table = written.tables.find((one) => this.#successorOf(one.name, written) === this.#table);
    const { version } = this.#today.tables.find((one) => one.name === this.#table)!;
    if (table === undefined || table.version === version) return undefined;
    return migratingReaders(codec, written, this.#today, 'the log');
  }

  #successorOf(stored: string, { tables }: StoreSchema): string | undefined {
    const table = tables.find(({ name }) => name === stored)!;
    return findSuccessor(table, this.#today.tables, tables)?.name;
  }

  /** True if reading the stored rows of a projection does not show all that they have. */
  #isOutdated({ name, row, version }: TableSchema, written: StoreSchema): boolean {
    const now = this.#today.tables.find((one) => one.name === this.#successorOf(name, written));
    if (now?.isDerived !== true) return false;
    if (now.version !== version || !canReadTable(written, this.#today, now.name)) return true;
    if (row.kind !== 'record' || now.row.kind !== 'record') return false;
    const read = now.row.fields.map((field) => writtenField(field, row));
    return row.fields.some((field) => !read.includes(field));
  }

  #namesOf(written: StoreSchema): StoredNames {
    const outdated = new Set(
      written.tables.filter((table) => this.#isOutdated(table, written)).map(({ name }) => name),
    );
    return {
      isOutdated: (stored) => outdated.has(stored),
      versionOf: (type) => written.events?.find(({ name }) => name === type)?.version,
      tableOf: (stored) => this.#successorOf(stored, written),
      fieldIn: (stored, field) => {
        const from = written.tables.find(({ name }) => name === stored)!.row;
        const to = this.#today.tables.find(({ name }) => name === this.#successorOf(stored, written))!.row;
        const shape = to.kind === 'record' ? to.fields.find(({ name }) => name === field) : undefined;
        return (from.kind === 'record' && shape && writtenField(shape, from)?.name) || field;
      },
    };
  }

  /** Throws if a migration step would bring back an erased value, for example from a field that had another name. */
  #checkMigrated(migrating: BatchDecoder, body: Uint8Array, changed: Uint8Array, offset: number): void {
    const expected = this.#scrubber.batch(migrating.decode(body));
    if (equalPlain(expected.changes, migrating.decode(changed).changes)) return;
    throw this.#migrationError(
      `rows of batch ${offset}`,
      'drop these batches first, with `compact` or `retain`',
      offset,
    );
  }

  /** The same for the rows of a snapshot. */
  async #checkMigratedSnapshot(file: SnapshotFile, changed: Uint8Array): Promise<void> {
    const readers = this.#migratingReaders(file.codec, file.schema);
    if (readers === undefined) return;
    const [expected, found] = [new SnapshotContent(), new SnapshotContent()];
    const decoded = decodeSnapshot(file, readers, expected);
    for await (const _ of inSlices(decoded, SLICE_MS, platform));
    const again = decodeSnapshot(readSnapshotHeader(changed, this.#codecs), readers, found);
    for await (const _ of inSlices(again, SLICE_MS, platform));
    expected.scrub(this.#scrubber, file.offset);
    if (equalPlain([...expected.rowsOf(this.#table)], [...found.rowsOf(this.#table)])) return;
    const advice = 'save two snapshots after later transactions, which replace it';
    throw this.#migrationError(`rows of the snapshot of offset ${file.offset}`, advice, file.offset);
  }

  #migrationError(rows: string, advice: string, offset: number): MemoirError {
    const reason = `${this.#table}: ${rows} are from before a migration step that changes the field or the key`;
    const message = `${reason}. Erase the whole row, if its key has stayed the same, or ${advice}`;
    return new MemoirError('SchemaIncompatible', message, { table: this.#table, offset, reasons: [reason] });
  }
}

/**
 * Encodes a changed batch with the schema that it was written with. An older definition may not allow a new value, for
 * example if a field was made optional since. Codecs do not check that: they would write another value, or what nobody
 * can read. @throws `SchemaIncompatible`
 */
function encodeAsWritten({ encoder, decoder }: BatchFormat, batch: AnyBatch): Uint8Array {
  try {
    const bytes = encoder.encode(batch);
    const { changes, events } = decoder.decode(bytes);
    if (equalPlain([changes, events], [batch.changes, batch.events])) return bytes;
  } catch {
    // The codec has refused a value.
  }
  throw misfitError(`batch ${batch.offset}`);
}

function misfitError(what: string): MemoirError {
  const reason = `${what} was written under an older definition, which does not allow one of the new values`;
  const advice =
    'Give `fields` or `texts` that fit it, erase the whole row, or drop it first, with `compact` or `retain`';
  return new MemoirError('SchemaIncompatible', `${reason}. ${advice}`, { reasons: [reason] });
}

interface StoredRow {
  readonly row: Row;
  readonly of: TableReader;
}

/** The content of a snapshot, as it was written. */
class SnapshotContent implements VerifyingSink {
  metadata: SnapshotMetadata | undefined;
  newest: AnyBatch | undefined;
  ids: RememberedId[] = [];
  readonly #rows = new Map<string, StoredRow[]>();

  *rowsOf(table: string): Generator<Row> {
    for (const { row } of this.#rows.get(table) ?? []) yield row;
  }

  /** Returns false if nothing has changed. */
  scrub(scrubber: Scrubber, offset: number, names?: StoredNames): boolean {
    const { metadata, ids, newest } = this;
    const changes = Array.from(this.#rows.keys(), (table) =>
      this.#scrubRows(table, ({ row, of }) => scrubber.row(table, of.keyOf(row), row, offset, names)),
    );
    const streams = new Map([...metadata!.streams].filter(([name]) => !scrubber.isNamedAfter(name)));
    this.metadata = { ...metadata!, streams };
    this.ids = ids.filter(({ id }) => !scrubber.isNamedAfter(id));
    this.newest = newest && scrubber.batch(newest, names);
    const isOtherwiseSame = streams.size === metadata!.streams.size && this.ids.length === ids.length;
    return changes.includes(true) || !isOtherwiseSame || this.newest !== newest;
  }

  /** Returns true if a row has changed. */
  #scrubRows(table: string, scrub: (stored: StoredRow) => Row | undefined): boolean {
    const rows = this.#rows.get(table)!;
    const scrubbed = rows.map((stored) => ({ row: scrub(stored), of: stored.of }));
    this.#rows.set(
      table,
      scrubbed.filter((one): one is StoredRow => one.row !== undefined),
    );
    return scrubbed.some(({ row }, i) => row !== rows[i]!.row);
  }

  state(metadata: SnapshotMetadata): void {
    this.metadata = metadata;
  }

  verified(): void {
    // The rows are hashed again when they are encoded.
  }

  row(row: Row, of: TableReader): void {
    const rows = this.#rows.get(of.table!);
    if (rows === undefined) this.#rows.set(of.table!, [{ row, of }]);
    else rows.push({ row, of });
  }

  newestBatch(batch: AnyBatch): void {
    this.newest = batch;
  }

  rememberedId(id: RememberedId): void {
    this.ids.push(id);
  }
}
