import { recordFromJson, recordToJson } from '../../codecs/schema-history/history-json.js';
import { readSchema, schemaText, type StoreSchema } from '../../codecs/schema/store-schema.js';
import { writerNoteFromJson } from '../../codecs/schema/writer-note.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { MemoirError } from '../../platform/errors.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import { freezePlain } from '../../codecs/values/plain-data.js';

type Notes = Readonly<Record<string, string>>;

export const SCHEMA_NOTE = 'memoir.schema';
export const HISTORY_NOTE = 'memoir.history';
export const WRITER_NOTE = 'memoir.writer';

/** What the header of a file says about a schema. */
export function schemaNotes(schema: StoreSchema): Notes {
  const { record, writer } = schema;
  return {
    [SCHEMA_NOTE]: schemaText(schema),
    ...(record !== undefined && { [HISTORY_NOTE]: recordToJson(record) }),
    ...(writer !== undefined && { [WRITER_NOTE]: JSON.stringify(writer) }),
  };
}

/** The codec that batches were written with: JSON, or that of the store. @throws `FormatUnknown` */
export function codecOf(notes: Notes, own: ByteCodec): ByteCodec {
  const name = notes['memoir.codec'];
  const codec = [own, json].find((one) => one.name === name);
  if (codec !== undefined) return codec;
  throw new MemoirError('FormatUnknown', `batches were written with the codec ${name}: pass it as { codec }`);
}

const schemas = new TextCache<StoreSchema>();

/** Parses the schema in a file header's notes, and caches the result. @throws a `ValueError` `Damaged` */
export function schemaInNotes(notes: Notes): StoreSchema {
  const text = notes[SCHEMA_NOTE] ?? '';
  const history = notes[HISTORY_NOTE];
  const ofWriter = notes[WRITER_NOTE];
  return schemas.get(`${history?.length ?? -1} ${text.length} ${history ?? ''}${text}${ofWriter ?? ''}`, () => {
    const writer = writerNoteFromJson(ofWriter);
    const schema = writer === undefined ? readSchema(text) : { ...readSchema(text), writer };
    if (history === undefined) return schema;
    const record = recordFromJson(history);
    freezePlain(record);
    return { ...schema, record };
  });
}
