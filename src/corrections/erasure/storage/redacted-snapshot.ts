import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { SchemaReaders, TableReader } from '../../../codecs/evolution/schema-readers.js';
import type { AnyBatch, RememberedId } from '../../../log/batch.js';
import {
  decodeSnapshot,
  type SnapshotFile,
  type SnapshotMetadata,
  type SnapshotSink,
} from '../../../log/format/snapshot-decoder.js';
import type { VerifyingSink } from '../../../log/format/snapshot-verifier.js';
import { NO_ROWS } from '../../../snapshots/snapshot-loader.js';
import type { StoredNames } from '../older-schemas/stored-names.js';
import type { Redactor } from '../redacting/redactor.js';

interface TableChanges {
  /** The number of stored rows. */
  count: number;
  /** The replacement rows, by the position of the stored row; undefined for a removed row. */
  readonly replaced: Map<number, Row | undefined>;
}

/** The content of a snapshot without the erased values. It keeps only the rows that change, and reads others again. */
export class RedactedSnapshot implements VerifyingSink {
  metadata: SnapshotMetadata | undefined;
  newest: AnyBatch | undefined;
  readonly ids: RememberedId[] = [];
  isChanged = false;
  readonly #file: SnapshotFile;
  readonly #redactor: Redactor;
  readonly #names: StoredNames | undefined;
  readonly #tables = new Map<string, TableChanges>();

  constructor(file: SnapshotFile, redactor: Redactor, names?: StoredNames) {
    this.#file = file;
    this.#redactor = redactor;
    this.#names = names;
  }

  /** Call when the whole snapshot has been received. @param readers must return the rows that were received */
  *rowsOf(table: string, readers: SchemaReaders): Generator<Row> {
    const changes = this.#tables.get(table);
    if (changes === undefined) return;
    let position = 0;
    for (const stored of storedRows(this.#file, readers, table)) {
      const row = changes.replaced.has(position) ? changes.replaced.get(position) : stored;
      if (row !== undefined) yield row;
      if (++position === changes.count) return;
    }
  }

  state(metadata: SnapshotMetadata): void {
    const streams = metadata.streams.without((name) => this.#redactor.places.losesStream(name, this.#file));
    this.metadata = { ...metadata, streams };
    this.isChanged ||= streams.size < metadata.streams.size;
  }

  verified(): void {
    // Ignore the stored hash: the rows are hashed again when they are encoded.
  }

  row(row: Row, of: TableReader): void {
    if (of.table === undefined) return;
    const changes = this.#tables.getOrInsertComputed(of.table, () => ({ count: 0, replaced: new Map() }));
    const redacted = this.#redactor.row(of.table, of.keyOf(row), row, this.#file.offset, this.#names);
    if (redacted !== row) changes.replaced.set(changes.count, redacted);
    this.isChanged ||= redacted !== row;
    changes.count++;
  }

  newestBatch(batch: AnyBatch): void {
    this.newest = this.#redactor.batchOfSnapshot(batch, this.#names);
    this.isChanged ||= this.newest !== batch;
  }

  rememberedId(id: RememberedId): void {
    const left = this.#redactor.places.id(id.id, id);
    this.isChanged ||= left !== id.id;
    this.ids.push({ ...id, id: left });
  }
}

/** Decodes the rows of one table, a few at a time. */
export function* storedRows(file: SnapshotFile, readers: SchemaReaders, table: string): Generator<Row> {
  const rows: Row[] = [];
  const sink: SnapshotSink = { ...NO_ROWS, wants: (of) => of.table === table, row: (row) => rows.push(row) };
  for (const _ of decodeSnapshot(file, readers, sink)) yield* rows.splice(0);
  yield* rows;
}
