import { storedRowCoder } from '../../codecs/evolution/unknown-fields.js';
import type { ByteCodec, RowCoder } from '../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { BatchEncoder, rowSchema, rowType } from './batch-coder.js';
import { schemaNotes } from './schema-notes.js';

/** The newest format of snapshots. Older formats stay readable. */
export const SNAPSHOT_FORMAT = 12;

export const STATE_HASH_BYTES = 16;

/** The branch of each kind of entry. The rows of the table with index `i` have the branch `firstTable + i`. */
export type SnapshotBranches = Readonly<Record<'state' | 'firstTable' | 'batch' | 'id' | 'footer', number>>;

/**
 * The entries of a snapshot, as branches of one Avro union: the state without its rows, the rows of each table in the
 * order of the tables' names, the newest batch, the remembered ids, and the footer. Format 1 has no id entries: it
 * stores the batch of each id instead.
 */
export class SnapshotLayout {
  readonly format: number;
  readonly codec: ByteCodec;
  readonly schema: StoreSchema;
  readonly coders: readonly RowCoder[];
  readonly batches: BatchEncoder;
  readonly branches: SnapshotBranches;
  /** True if a state that the codec cannot encode is written as JSON instead of being refused. */
  readonly mayUseJson: boolean;
  readonly #inFormats = new Map<number, SnapshotLayout>();

  constructor(codec: ByteCodec, schema: StoreSchema, format = 2, mayUseJson = false) {
    this.mayUseJson = mayUseJson;
    this.format = format;
    this.codec = codec;
    this.schema = schema;
    this.branches = snapshotBranches(schema, format);
    this.coders = schema.tables.map((table) => storedRowCoder(codec, table));
    this.batches = new BatchEncoder(codec, schema, new Set(schema.tables.map(({ name }) => rowType(name))));
  }

  /** The same content in another format. */
  inFormat(format: number): SnapshotLayout {
    if (format === this.format) return this;
    return this.#inFormats.getOrInsertComputed(format, () => new SnapshotLayout(this.codec, this.schema, format));
  }

  /** The Avro schema of the entries, as JSON. */
  get avro(): string {
    const { tables, events } = this.schema;
    const rows = tables.map(({ name }, i) => rowSchema(name, this.coders[i]!));
    const state = events === undefined ? STATE : { ...STATE, fields: [...STATE.fields, STREAMS] };
    const batch = { type: 'record', name: 'memoir.Batch', fields: this.batches.fields };
    return JSON.stringify([state, ...rows, batch, ID, FOOTER]);
  }

  /** The other fields of the header. */
  notes({ lineage, offset }: { readonly lineage: string; readonly offset: number }): Readonly<Record<string, string>> {
    return {
      'memoir.kind': 'snapshot',
      'memoir.format': String(this.format),
      'memoir.codec': this.codec.name,
      ...schemaNotes(this.schema),
      'memoir.lineage': lineage,
      'memoir.offset': String(offset),
    };
  }
}

export function snapshotBranches({ tables }: StoreSchema, format: number): SnapshotBranches {
  const batch = 1 + tables.length;
  const id = batch + 1;
  // Format 1 has no ids, so its footer takes their branch.
  return { state: 0, firstTable: 1, batch, id, footer: format === 1 ? id : id + 1 };
}

const STATE = {
  type: 'record',
  name: 'memoir.State',
  fields: [
    { name: 'offset', type: 'long' },
    { name: 'at', type: ['null', { type: 'long', logicalType: 'timestamp-millis' }] },
    { name: 'sequences', type: { type: 'map', values: 'long' } },
  ],
};

const STREAMS = { name: 'streams', type: { type: 'map', values: 'long' } };

const ID = {
  type: 'record',
  name: 'memoir.Id',
  fields: [
    { name: 'id', type: 'string' },
    { name: 'offset', type: 'long' },
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
  ],
};

const FOOTER = {
  type: 'record',
  name: 'memoir.End',
  fields: [
    { name: 'rows', type: 'long' },
    { name: 'stateHash', type: { type: 'fixed', name: 'memoir.Hash', size: STATE_HASH_BYTES } },
    { name: 'crc', type: { type: 'fixed', name: 'memoir.Crc', size: 4 } },
  ],
};
