// Only the header of a file has the Avro types of packed entries. The rest of memoir sees the schema without them.

import { avroSkipper, type AvroType, type ComplexType, type Skipper } from '../../../codecs/bytes/avro-skipper.js';
import type { WrittenSchema } from '../../../log/byte-log.js';
import { DIGEST_BYTES } from '../../../log/format/digest.js';
import { rowKeyCoders, type RowKeyCoder } from '../../../log/format/key-readers.js';
import { schemaInNotes } from '../../../log/format/schema-notes.js';
import { SKIPPABLE_CODECS } from '../../../log/format/selective-decoder.js';
import { TextCache } from '../../../platform/collections/text-cache.js';

/** The branches of the changes that follow those of the tables. `update` is that of the first table. */
export const BRANCHES = { head: 0, patch: 1, update: 2 };

const CHANGE = 'memoir.Change_';

const record = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name: `memoir.${name}`,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});
const fixed = (name: string, size: number) => ({ type: 'fixed', name: `memoir.${name}`, size });
const EDITS = { type: 'array', items: 'memoir.Edit' };
const HEAD = record('Packed', { digest: fixed('WholeDigest', DIGEST_BYTES), size: 'long', next: 'long' });
const PATCH = record('Patch', {
  table: 'long',
  key: 'long',
  base: 'long',
  size: 'long',
  crc: fixed('RowCrc', 4),
  after: { type: 'array', items: record('Edit', { keep: 'long', drop: 'long', insert: 'bytes' }) },
  before: EDITS,
  next: 'long',
});

/** Caches, because each append and each header needs these. */
const packable = new WeakMap<WrittenSchema, boolean>();
const packedTexts = new TextCache<{ readonly avro: string }>();
const wholeTexts = new TextCache<{ readonly avro: string }>();
const skippers = new WeakMap<WrittenSchema, RowSkippers>();
const keyCoders = new WeakMap<WrittenSchema, KeyCoders>();

/** True if the entries are batches of a store with tables, and their bytes are known to match the Avro schema. */
export function canPack(schema: WrittenSchema): boolean {
  return packable.getOrInsertComputed(
    schema,
    ({ avro, notes }) => SKIPPABLE_CODECS.includes(notes['memoir.codec']) && avro.includes(`"name":"${CHANGE}`),
  );
}

/** Adds the branches of packed entries to an Avro schema. Whole entries stay valid. */
export function packedAvro(avro: string): string {
  return packedTexts.get(avro, () => withChanges(avro, (all) => [...all, HEAD, PATCH, ...all.map(update)])).avro;
}

/** The reverse of `packedAvro`. */
export function wholeAvro(avro: string): string {
  return wholeTexts.get(avro, () => withChanges(avro, (all) => all.filter(({ name }) => name!.startsWith(CHANGE))))
    .avro;
}

function update({ name }: ComplexType): object {
  const table = name!.slice(CHANGE.length);
  return record(`Update_${table}`, { size: 'long', after: `memoir.Row_${table}`, before: EDITS, next: 'long' });
}

function withChanges(avro: string, change: (branches: readonly ComplexType[]) => readonly object[]) {
  const batch = JSON.parse(avro) as ComplexType;
  const list = changesIn(batch);
  Object.assign(list, { items: change(list.items as ComplexType[]) });
  return { avro: JSON.stringify(batch) };
}

function changesIn({ fields }: ComplexType): ComplexType {
  return fields!.find(({ name }) => name === 'changes')!.type as ComplexType;
}

/** By table: moves past a row. Undefined if code cannot be generated, in which case the table is not packed. */
export type RowSkippers = readonly (Skipper | undefined)[];

export function rowSkippersOf(schema: WrittenSchema): RowSkippers {
  return skippers.getOrInsertComputed(schema, ({ avro }) => {
    const changes = changesIn(JSON.parse(avro) as ComplexType).items as ComplexType[];
    // The first field of a change is a union of null and the row.
    return changes.map(({ fields }) => avroSkipper((fields![0]!.type as AvroType[])[1]!));
  });
}

/** By table. Undefined for one whose keys cannot be read without its codec. */
export type KeyCoders = readonly (RowKeyCoder | undefined)[];

export function keyCodersOf(schema: WrittenSchema): KeyCoders {
  return keyCoders.getOrInsertComputed(schema, ({ notes }) => rowKeyCoders(schema, schemaInNotes(notes)));
}
