import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { hash128 } from '../../codecs/bytes/hash128.js';
import { toHex } from '../../codecs/bytes/hex.js';
import { EVENTS_TABLE } from '../../codecs/evolution/event-rows.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { schemaText, type StoreSchema } from '../../codecs/schema/store-schema.js';
import { BatchDecoder, BatchEncoder } from './batch-coder.js';
import type { WrittenSchema } from '../byte-log.js';

const STREAMS_NOTE = 'memoir.streams';

/** True for batches of a store with streams as state. Versions of memoir that do not know those must refuse them. */
export function hasStreamState({ notes }: WrittenSchema): boolean {
  return Object.hasOwn(notes, STREAMS_NOTE);
}

/** Encodes and decodes the batches of one schema. */
export interface BatchFormat {
  readonly encoder: BatchEncoder;
  /** Decodes them without migration. */
  readonly decoder: BatchDecoder;
  readonly schema: WrittenSchema;
}

export function batchFormat(codec: ByteCodec, schema: StoreSchema): BatchFormat {
  const encoder = new BatchEncoder(codec, schema);
  const fields = [
    { name: 'length', type: { type: 'fixed', name: 'memoir.Length', size: 4 } },
    ...encoder.fields,
    { name: 'previous', type: { type: 'fixed', name: 'memoir.Digest', size: 16 } },
    { name: 'crc', type: { type: 'fixed', name: 'memoir.Crc', size: 4 } },
  ];
  const avro = JSON.stringify({ type: 'record', name: 'memoir.Batch', fields });
  const text = schemaText(schema);
  const fingerprint = toHex(hash128(new TextEncoder().encode(`${codec.name} ${text}`)));
  const notes: Record<string, string> = {
    'memoir.codec': codec.name,
    'memoir.schema': text,
    'memoir.fingerprint': fingerprint,
  };
  if (schema.tables.some(({ name }) => name === EVENTS_TABLE)) notes[STREAMS_NOTE] = 'state';
  const decoder = new BatchDecoder(unconvertedReaders(codec, schema));
  return { encoder, decoder, schema: { avro, notes, fingerprint } };
}
