import type { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import { migratingReaders, type SchemaReaders } from '../../../codecs/evolution/schema-readers.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { EVENTS_TABLE } from '../../../codecs/schema/table-roles.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import { BatchDecoder } from '../../../log/format/batch-coder.js';
import { decodeSnapshot, type SnapshotFile, type SnapshotSink } from '../../../log/format/snapshot-decoder.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../../platform/scheduling/time-slices.js';
import { NO_ROWS } from '../../../snapshots/snapshot-loader.js';
import { isInlineName } from './inline-values.js';
import type { Redactor } from '../redacting/redactor.js';
import { isEventCopy } from '../redacting/event-copies.js';
import { forEachInSlices } from '../storage/history.js';
import { RedactedSnapshot, storedRows } from '../storage/redacted-snapshot.js';
import { storedFields } from './stored-names.js';

/**
 * Runs the migration steps on the data that an erasure is about to write. The steps must accept the data, and must not
 * reintroduce an erased value. Neither may an alias that copies one field to another.
 */
export class MigrationCheck {
  readonly #redactor: Redactor;
  readonly #table: string;
  readonly #hasCopies: boolean;
  readonly #readers: SchemaReaders;
  readonly #decoder: BatchDecoder;

  private constructor(codec: ByteCodec, mapping: SchemaMapping, redactor: Redactor, table: string) {
    this.#redactor = redactor;
    this.#table = table;
    this.#hasCopies = hasCopies(mapping, table);
    this.#readers = migratingReaders(codec, mapping.written, mapping.current, 'the log');
    this.#decoder = new BatchDecoder(this.#readers);
  }

  /** Undefined if no step or copy applies to data of the stored schema. @param table that of the erased row */
  static of(codec: ByteCodec, mapping: SchemaMapping, redactor: Redactor, table: string): MigrationCheck | undefined {
    const hasSteps = mapping.written.tables.some(
      ({ name, version }) => version < (mapping.tableOf(name)?.version ?? 0),
    );
    return hasSteps || mapping.hasEventSteps || hasCopies(mapping, table)
      ? new MigrationCheck(codec, mapping, redactor, table)
      : undefined;
  }

  /** @throws `SchemaIncompatible` */
  batch(body: Uint8Array, changed: Uint8Array, offset: number): void {
    const place = { what: `batch ${offset}`, advice: 'drop these batches first, with `compact` or `retain`', offset };
    const before = this.#decoder.decode(body);
    const after = changed === body ? before : this.#tried(() => this.#decoder.decode(changed), place);
    const inTable = ({ table }: { readonly table: string }): boolean => table === this.#table;
    if (!equalPlain(this.#redactor.batch(before).changes.filter(inTable), after.changes.filter(inTable)))
      throw this.#rowError(place);
    if (this.#redactor.batch(after).events !== after.events) throw composedError(place);
  }

  /** @throws (rejects) `SchemaIncompatible` */
  async snapshot(file: SnapshotFile, changed: SnapshotFile): Promise<void> {
    const { offset } = file;
    const advice = 'save two snapshots after later transactions, which replace it';
    const place = { what: `the snapshot of offset ${offset}`, advice, offset };
    const expected = new RedactedSnapshot(file, this.#redactor);
    await this.#read(file, expected);
    await this.#read(changed, { ...NO_ROWS, wants: () => true }).catch((error: unknown) => {
      throw unreadableError(error, place);
    });
    const found = storedRows(changed, this.#readers, this.#table);
    await forEachInSlices(expected.rowsOf(this.#table, this.#readers), (row) => {
      if (!equalPlain(row, found.next().value)) throw this.#rowError(place);
    });
    if (found.next().done !== true) throw this.#rowError(place);
    await forEachInSlices(storedRows(changed, this.#readers, EVENTS_TABLE), (row) => {
      if (isEventCopy(EVENTS_TABLE, row) && this.#redactor.copy(EVENTS_TABLE, row)['data'] !== row['data'])
        throw composedError(place);
    });
  }

  async #read(file: SnapshotFile, sink: SnapshotSink): Promise<void> {
    for await (const _ of inSlices(decodeSnapshot(file, this.#readers, sink), SLICE_MS, platform));
  }

  #tried<A>(read: () => A, place: Place): A {
    try {
      return read();
    } catch (error) {
      throw unreadableError(error, place);
    }
  }

  #rowError({ what, advice, offset }: Place): MemoirError {
    const hasFields = this.#redactor.patches.all[0]!.fields !== undefined;
    const copy = hasFields && this.#hasCopies ? ', or an alias that copies a field' : '';
    const changed = hasFields ? 'the field or the key' : 'the key';
    const reason = `${this.#table}: rows of ${what} are from before a migration step that changes ${changed}${copy}`;
    const ways = [
      copy && 'Give the field and its copy the same value. ',
      hasFields ? 'Erase the whole row, if its key has stayed the same, or' : 'To erase the row,',
    ];
    const message = `${reason}. Nothing was erased. ${ways.join('')} ${advice}`;
    return new MemoirError('SchemaIncompatible', message, { table: this.#table, offset, reasons: [reason] });
  }
}

/** True if stored rows of a table lack a field that is a copy of another one. */
function hasCopies(mapping: SchemaMapping, table: string): boolean {
  return mapping.written.tables.some((stored) => {
    const now = mapping.tableOf(stored.name);
    if (now?.name !== table) return false;
    const { copies, namesOf } = storedFields(mapping.asWritten(stored), mapping.asDefined(now));
    return copies!.some((field) => namesOf(field).every(isInlineName));
  });
}

interface Place {
  readonly what: string;
  /** Tells the user how to remove the batch or snapshot. */
  readonly advice: string;
  readonly offset: number;
}

function unreadableError(cause: unknown, { what, advice, offset }: Place): unknown {
  if (!(cause instanceof MemoirError) || cause.code !== 'SchemaIncompatible') return cause;
  const reason = `a migration step fails on ${what} without the erased values: ${cause.message}`;
  const message = `${reason}. Nothing was erased. Let the step accept them, give other \`fields\`, or ${advice}`;
  return new MemoirError('SchemaIncompatible', message, { offset, reasons: [reason], cause });
}

function composedError({ what, advice, offset }: Place): MemoirError {
  const reason = `a migration step composes an erased text from an event of ${what}`;
  const message = `${reason}. Nothing was erased. Declare the fields that it reads, or ${advice}`;
  return new MemoirError('SchemaIncompatible', message, { offset, reasons: [reason] });
}
