import { ByteReader, readBranch } from '../../codecs/bytes/byte-reader.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { TableReader } from '../../codecs/evolution/schema-readers.js';
import type { RowReader } from '../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { WrittenSchema } from '../../log/byte-log.js';
import { changeOf, NO_EVENTS, readBatchHead, withContent, type BatchDecoder } from '../../log/format/batch-coder.js';
import { rowKeyCoders, type RowKeyCoder } from '../../log/format/key-readers.js';
import type { DecodedChange } from '../../log/format/primary-key-migration.js';
import { isCounter } from '../../log/system-catalog/timers.js';

/** A buffer of the log, and the reader of one table's rows in it. */
export interface EncodedRows {
  readonly from: ByteReader;
  readonly read: RowReader;
}

/** Receives changes in the order of the log. A `key` is an object with only the fields of the primary key. */
export interface ChangeSink {
  add(change: AnyChange): void;
  addEncoded(table: string, key: Row, isInsert: boolean, rows: EncodedRows, position: number): void;
  addDeletion(table: string, key: Row): void;
}

interface TablePlan extends Omit<RowKeyCoder, 'length'> {
  readonly name: string;
  readonly read: RowReader;
  /** For the buffer of the last change. Consecutive entries mostly share one. */
  rows?: EncodedRows;
}

const NO_CHANGES: readonly AnyChange[] = [];

/** Reads only the keys of the changes in batches that need no conversion, and tells where their new rows are. */
export class KeyDecoder {
  readonly #whole: BatchDecoder;
  /** Undefined for a table whose rows have to be decoded. */
  readonly #tables: readonly (TablePlan | undefined)[];
  #memory: ArrayBufferLike | undefined;
  #buffer = new ByteReader(new Uint8Array(0));

  constructor(whole: BatchDecoder, schema: WrittenSchema, written: StoreSchema) {
    this.#whole = whole;
    this.#tables = rowKeyCoders(schema, written).map((coder, i) => planTable(coder, whole.readers.tables[i]!));
  }

  /**
   * Passes the changes to a sink, and returns the batch without them. Returns undefined if the batch has to be decoded
   * whole: it writes the system catalog, or it has a fault. After a fault, the sink may have some of its changes.
   */
  decode(body: Uint8Array, sink: ChangeSink): AnyBatch | undefined {
    try {
      return this.#read(body, sink);
    } catch {
      return undefined;
    }
  }

  #read(body: Uint8Array, sink: ChangeSink): AnyBatch | undefined {
    const from = new ByteReader(body);
    const head = readBatchHead(from);
    if (head.sequences !== undefined && !Object.keys(head.sequences).every(isCounter)) return undefined;
    for (let count = from.count(); count > 0; count = from.count()) {
      for (let i = 0; i < count; i++) {
        const branch = readBranch(from, this.#tables.length);
        const plan = this.#tables[branch];
        if (plan === undefined) this.#decodeChange(from, branch, head.offset, sink);
        else if (!this.#readKey(from, plan, sink)) return undefined;
      }
    }
    const events = this.#whole.eventDecoder?.read(from, head) ?? NO_EVENTS;
    return from.at === from.end ? withContent(head, NO_CHANGES, events) : undefined;
  }

  #decodeChange(from: ByteReader, branch: number, offset: number, sink: ChangeSink): void {
    const decoded: DecodedChange[] = [];
    this.#whole.readChange(from, decoded, offset, branch);
    for (const change of decoded) sink.add(changeOf(change));
  }

  /** Returns false for a change without rows. */
  #readKey(from: ByteReader, plan: TablePlan, sink: ChangeSink): boolean {
    const isInsert = readBranch(from, 2) === 0;
    const beforeAt = from.at;
    if (!isInsert) plan.skip(from);
    const isDeletion = readBranch(from, 2) === 0;
    const afterAt = from.at;
    if (isInsert && isDeletion) return false;
    if (isDeletion) {
      from.at = beforeAt;
      sink.addDeletion(plan.name, plan.readKey(from));
      from.at = afterAt;
    } else {
      const { bytes } = from;
      sink.addEncoded(plan.name, plan.readKey(from), isInsert, this.#rowsIn(bytes, plan), bytes.byteOffset + afterAt);
    }
    return true;
  }

  /** Refers to the whole buffer of a body, so that a row needs no object of its own. */
  #rowsIn({ buffer }: Uint8Array, plan: TablePlan): EncodedRows {
    if (buffer !== this.#memory) {
      this.#memory = buffer;
      this.#buffer = new ByteReader(new Uint8Array(buffer));
    }
    if (plan.rows?.from !== this.#buffer) plan.rows = { from: this.#buffer, read: plan.read };
    return plan.rows;
  }
}

function planTable(coder: RowKeyCoder | undefined, { table, read, isMigrated }: TableReader): TablePlan | undefined {
  if (coder === undefined || table === undefined || isMigrated) return undefined;
  return { name: table, skip: coder.skip, readKey: coder.readKey, read };
}
