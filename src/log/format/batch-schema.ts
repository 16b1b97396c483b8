import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import { hash128 } from '../../codecs/bytes/hash128.js';
import { toHex } from '../../codecs/bytes/hex.js';
import { EVENTS_TABLE } from '../../codecs/evolution/event-rows.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import { BatchDecoder, BatchEncoder } from './batch-coder.js';
import type { WrittenSchema } from '../byte-log.js';
import { needsHistory } from '../../codecs/evolution/unknown-fields.js';
import { schemaNotes } from './schema-notes.js';

const STREAMS_NOTE = 'memoir.streams';
const IDS_NOTE = 'memoir.ids';

/** True for batches of a store with streams as state. Versions of memoir that do not know those must refuse them. */
export function hasStreamState({ notes }: WrittenSchema): boolean {
  return Object.hasOwn(notes, STREAMS_NOTE);
}

/** True for batches that cannot be read by their names alone. Versions that know no ids must refuse them. */
export function needsIds({ notes }: WrittenSchema): boolean {
  return Object.hasOwn(notes, IDS_NOTE);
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
  const described = schemaNotes(schema);
  const fingerprint = toHex(hash128(new TextEncoder().encode([codec.name, ...Object.values(described)].join(' '))));
  const notes: Record<string, string> = {
    'memoir.codec': codec.name,
    ...described,
    'memoir.fingerprint': fingerprint,
  };
  if (schema.tables.some(({ name }) => name === EVENTS_TABLE)) notes[STREAMS_NOTE] = 'state';
  if (needsHistory(schema)) notes[IDS_NOTE] = 'needed';
  const decoder = new BatchDecoder(unconvertedReaders(codec, schema));
  return { encoder, decoder, schema: { avro, notes, fingerprint } };
}
