import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { TableReader } from '../../../codecs/evolution/schema-readers.js';
import type { AnyBatch, RememberedId } from '../../../log/batch.js';
import type { SnapshotMetadata } from '../../../log/format/snapshot-decoder.js';
import type { VerifyingSink } from '../../../log/format/snapshot-verifier.js';
import type { Scrubber } from '../scrubbing/scrubber.js';
import type { StoredNames } from '../older-schemas/stored-names.js';

interface StoredRow {
  readonly row: Row;
  readonly of: TableReader;
}

/** The content of a snapshot, as its readers return it. */
export class SnapshotContent implements VerifyingSink {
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
    const streams = new Map([...metadata!.streams].filter(([name]) => !scrubber.hasText(name)));
    this.metadata = { ...metadata!, streams };
    this.ids = ids.filter(({ id }) => !scrubber.hasText(id));
    this.newest = newest && scrubber.batchOfSnapshot(newest, names);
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
    if (of.table === undefined) return;
    const rows = this.#rows.get(of.table);
    if (rows === undefined) this.#rows.set(of.table, [{ row, of }]);
    else rows.push({ row, of });
  }

  newestBatch(batch: AnyBatch): void {
    this.newest = batch;
  }

  rememberedId(id: RememberedId): void {
    this.ids.push(id);
  }
}
