import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { hash128 } from '../../codecs/bytes/hash128.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { EVENTS_TABLE } from '../../codecs/schema/table-roles.js';
import { BatchDecoder, BatchEncoder } from './batch-coder.js';
import type { WrittenSchema } from '../byte-log.js';
import { needsHistory } from '../../codecs/evolution/unknown-fields.js';
import { schemaNotes } from './schema-notes.js';
import { TextCache } from '../../platform/collections/text-cache.js';
import { SelectiveDecoder } from './selective-decoder.js';

const STREAMS_NOTE = 'memoir.streams';
const IDS_NOTE = 'memoir.ids';

/** True if the store keeps event streams in its state. memoir versions without that feature must refuse the batches. */
export function hasStreamState({ notes }: WrittenSchema): boolean {
  return Object.hasOwn(notes, STREAMS_NOTE);
}

/** True if decoding needs the schema history's ids, not just names. Older memoir versions must refuse such batches. */
export function needsIds({ notes }: WrittenSchema): boolean {
  return Object.hasOwn(notes, IDS_NOTE);
}

/** Encodes and decodes the batches of one schema. */
export interface BatchFormat {
  readonly encoder: BatchEncoder;
  /** Decodes batches without migration. */
  readonly decoder: BatchDecoder;
  readonly selective: SelectiveDecoder;
  readonly schema: WrittenSchema;
}

const formats = new WeakMap<ByteCodec, TextCache<Omit<BatchFormat, 'encoder'>>>();

/** Returns the format for a schema. All of it is cached except the encoder, whose buffer holds batch data. */
export function batchFormat(codec: ByteCodec, schema: StoreSchema): BatchFormat {
  const encoder = new BatchEncoder(codec, schema);
  const described = schemaNotes(schema);
  const ofCodec = formats.getOrInsertComputed(codec, () => new TextCache());
  const shared = ofCodec.get(Object.values(described).join('\n'), () => {
    const decoder = new BatchDecoder(unconvertedReaders(codec, schema));
    const written = writtenSchema(codec, schema, encoder, described);
    return { decoder, selective: new SelectiveDecoder(decoder, written), schema: written };
  });
  return { encoder, ...shared };
}

function writtenSchema(
  codec: ByteCodec,
  schema: StoreSchema,
  encoder: BatchEncoder,
  described: WrittenSchema['notes'],
): WrittenSchema {
  const fields = [
    { name: 'length', type: { type: 'fixed', name: 'memoir.Length', size: 4 } },
    ...encoder.fields,
    { name: 'previous', type: { type: 'fixed', name: 'memoir.Digest', size: 16 } },
    { name: 'crc', type: { type: 'fixed', name: 'memoir.Crc', size: 4 } },
  ];
  const avro = JSON.stringify({ type: 'record', name: 'memoir.Batch', fields });
  const fingerprint = hash128(new TextEncoder().encode([codec.name, ...Object.values(described)].join(' '))).toHex();
  const notes: Record<string, string> = {
    'memoir.codec': codec.name,
    ...described,
    'memoir.fingerprint': fingerprint,
  };
  if (schema.tables.some(({ name }) => name === EVENTS_TABLE)) notes[STREAMS_NOTE] = 'state';
  if (needsHistory(schema)) notes[IDS_NOTE] = 'needed';
  return { avro, notes, fingerprint };
}

const interned = new TextCache<WrittenSchema>();

/** Returns one shared object for equal schemas, since a schema's text takes a kilobyte per table. */
export function internSchema(schema: WrittenSchema): WrittenSchema {
  const texts = [schema.fingerprint, schema.avro, ...Object.entries(schema.notes).flat()];
  return interned.get(texts.map((text) => `${text.length} ${text}`).join(''), () => schema);
}
