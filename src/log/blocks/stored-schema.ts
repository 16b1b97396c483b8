import type { WrittenSchema } from '../byte-log.js';
import { hasStreamState } from '../format/batch-schema.js';

const CODEC = 'memoir.codec';

/**
 * Blocks have no format number. But every version of memoir refuses a codec that it does not know with `FormatUnknown`,
 * and shows its name.
 */
const FORMAT_4 = ' in format 4, which needs a newer version of memoir';

/** The bytes of a schema that blocks refer to. */
export function encodeSchema(schema: WrittenSchema): Uint8Array {
  const stored = hasStreamState(schema) ? withCodec(schema, (name) => name + FORMAT_4) : schema;
  return new TextEncoder().encode(JSON.stringify(stored));
}

export function decodeSchema(bytes: Uint8Array): WrittenSchema {
  const stored = JSON.parse(new TextDecoder().decode(bytes)) as WrittenSchema;
  return hasStreamState(stored) ? withCodec(stored, (name) => name.replace(FORMAT_4, '')) : stored;
}

function withCodec(schema: WrittenSchema, rename: (name: string) => string): WrittenSchema {
  return { ...schema, notes: { ...schema.notes, [CODEC]: rename(schema.notes[CODEC]!) } };
}
