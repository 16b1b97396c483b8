import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { toMemoirError, ValueError } from '../../../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import { unconvertedReaders } from '../../../codecs/evolution/schema-readers.js';
import { json } from '../../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../../codecs/schema/store-schema.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyBatch } from '../../../log/batch.js';
import type { LogEntry, LogChange, WrittenSchema } from '../../../log/byte-log.js';
import { batchFormat, type BatchFormat } from '../../../log/format/batch-schema.js';
import { codecOf, schemaInNotes } from '../../../log/format/schema-notes.js';
import { readSnapshotHeader, type SnapshotFile } from '../../../log/format/snapshot-decoder.js';
import { SnapshotLayout } from '../../../log/format/snapshot-layout.js';
import { verifySnapshotBytes } from '../../../log/format/snapshot-verifier.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../../platform/scheduling/time-slices.js';
import { SNAPSHOTS_KEPT } from '../../../log/retention/kept-snapshots.js';
import { encodeSnapshot } from '../../../log/format/snapshot-encoder.js';
import { UnknownTables } from '../../../log/format/unknown-tables.js';
import { NO_ROWS } from '../../../snapshots/snapshot-loader.js';
import { entrySearch } from '../texts/byte-search.js';
import { MigrationCheck } from '../older-schemas/migration-check.js';
import type { Redactor } from '../redacting/redactor.js';
import { RedactedSnapshot } from './redacted-snapshot.js';
import { storedNames, type StoredNames } from '../older-schemas/stored-names.js';

const SPARE_BYTES = 2 ** 16;

/** What is erased from a stored log. */
export interface StoredErasure {
  readonly redactor: Redactor;
  /** The table of the erased row. */
  readonly table: string;
  /** Called before the redactor gets a batch. */
  readonly reach: (offset: number) => void;
}

interface StoredFormat {
  readonly format: BatchFormat;
  readonly names: StoredNames;
  readonly migrations: MigrationCheck | undefined;
}

/** Erases values from the encoded batches and snapshots of a log. They keep the schema that they were written with. */
export class StoredLogChange implements LogChange {
  readonly #redactor: Redactor;
  readonly #table: string;
  readonly #reach: StoredErasure['reach'];
  readonly #codecs: readonly ByteCodec[];
  readonly #current: CurrentSchema;
  readonly #formats = new Map<string, StoredFormat>();
  readonly #mayHave: ReturnType<typeof entrySearch>;
  /** The offsets of the snapshots that stay. */
  readonly #snapshots = new Set<number>();

  constructor({ redactor, table, reach }: StoredErasure, codec: ByteCodec, current: CurrentSchema) {
    this.#reach = reach;
    this.#redactor = redactor;
    this.#table = table;
    this.#codecs = [codec, json];
    this.#current = current;
    this.#mayHave = entrySearch(current);
  }

  readonly entry = (entry: LogEntry): Uint8Array | undefined => {
    const { offset, body, schema } = entry;
    this.#reach(offset);
    // Rows that a projection has derived may contain neither the erased key nor an erased string.
    const lacksProjection = this.#redactor.undefinedTables?.projection !== undefined;
    if (!lacksProjection && !this.#mayHave(entry, this.#redactor.mayChange)) return undefined;
    try {
      const { format, names, migrations } = this.#formatOf(schema);
      const batch = format.decoder.decode(body);
      const redacted = this.#redactor.batch(batch, names);
      const changed = redacted === batch ? undefined : encodeAsWritten(format, redacted);
      migrations?.batch(body, changed ?? body, offset);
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
      const { names, migrations } = this.#meaningOf(file.codec, file.schema);
      const content = new RedactedSnapshot(file, this.#redactor, names);
      for await (const _ of inSlices(verifySnapshotBytes(file, content), SLICE_MS, platform));
      const changed = content.isChanged ? await this.#encodeSnapshot(file, content) : bytes;
      await migrations?.snapshot(file, readSnapshotHeader(changed, this.#codecs));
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

  /** True if recovery has enough newer snapshots, so that the one at `offset` may be deleted. */
  #isCheckpoint(offset: number): boolean {
    return [...this.#snapshots].filter((newer) => newer > offset).length >= SNAPSHOTS_KEPT;
  }

  /** Encodes the content of a snapshot with the schema that it was written with. @throws `SchemaIncompatible` */
  async #encodeSnapshot(file: SnapshotFile, content: RedactedSnapshot): Promise<Uint8Array> {
    const { lineage, offset } = file;
    const readers = unconvertedReaders(file.codec, file.schema);
    const view = { lineage, offset, reader: (name: string) => ({ scan: () => content.rowsOf(name, readers) }) };
    const { ids, newest } = content;
    const state = { ...content.metadata!, ids, newest, unknown: new UnknownTables(), view };
    // Replacements are mostly shorter than the erased values, so this buffer rarely has to grow.
    const to = new ByteWriter(file.bytes.length + SPARE_BYTES);
    let written: AnyBatch | undefined;
    const sink = { ...NO_ROWS, newestBatch: (batch: AnyBatch) => (written = batch) };
    try {
      const encoded = encodeSnapshot(new SnapshotLayout(file.codec, file.schema), state);
      for await (const chunk of inSlices(encoded, SLICE_MS, platform)) to.fixed(chunk);
      const bytes = to.bytes.subarray(0, to.at);
      const verified = verifySnapshotBytes(readSnapshotHeader(bytes, this.#codecs), sink);
      for await (const _ of inSlices(verified, SLICE_MS, platform));
      if (equalPlain(written, newest)) return bytes;
    } catch {
      // The codec has refused a value, or the rows do not have the hash of those that were given.
    }
    throw mismatchError(`the snapshot of offset ${offset}`);
  }

  #formatOf({ fingerprint, notes }: WrittenSchema): StoredFormat {
    let found = this.#formats.get(fingerprint);
    if (found !== undefined) return found;
    const codec = codecOf(notes, this.#codecs[0]!);
    const written = schemaInNotes(notes);
    found = { format: batchFormat(codec, written), ...this.#meaningOf(codec, written) };
    this.#formats.set(fingerprint, found);
    return found;
  }

  #meaningOf(codec: ByteCodec, written: StoreSchema): Omit<StoredFormat, 'format'> {
    const mapping = SchemaMapping.of(written, this.#current);
    return { names: storedNames(mapping), migrations: MigrationCheck.of(codec, mapping, this.#redactor, this.#table) };
  }
}

/**
 * Encodes a changed batch with its original schema, and verifies it by decoding. That schema may not allow a
 * replacement, for example if the field was made optional later. Codecs do not validate: they would write a wrong
 * value, or unreadable bytes.
 *
 * @throws `SchemaIncompatible`
 */
function encodeAsWritten({ encoder, decoder }: BatchFormat, batch: AnyBatch): Uint8Array {
  try {
    const bytes = encoder.encode(batch);
    const { changes, events } = decoder.decode(bytes);
    if (equalPlain([changes, events], [batch.changes, batch.events])) return bytes;
  } catch {
    // The codec has refused a value.
  }
  throw mismatchError(`batch ${batch.offset}`);
}

function mismatchError(what: string): MemoirError {
  const reason = `${what} was written under an older definition, which does not allow one of the new values`;
  const advice = 'Give replacements that fit it, erase the whole row, or drop it first, with `compact` or `retain`';
  return new MemoirError('SchemaIncompatible', `${reason}. ${advice}`, { reasons: [reason] });
}
