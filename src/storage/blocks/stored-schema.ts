import type { WrittenSchema } from '../../log/byte-log.js';
import { hasStreamState, needsIds } from '../../log/format/batch-schema.js';

const CODEC = 'memoir.codec';

/**
 * A suffix for the codec name that makes older memoir versions refuse a newer format. Blocks have no format number, but
 * every version rejects an unknown codec with `FormatUnknown`, and shows the codec's name.
 */
function suffixOf(schema: WrittenSchema): string {
  if (!needsIds(schema) && !hasStreamState(schema)) return '';
  return ` in format ${needsIds(schema) ? 6 : 4}, which needs a newer version of memoir`;
}

/** The bytes of a schema that blocks refer to. */
export function encodeSchema(schema: WrittenSchema): Uint8Array {
  const suffix = suffixOf(schema);
  const stored = suffix === '' ? schema : withCodec(schema, (name) => name + suffix);
  return new TextEncoder().encode(JSON.stringify(stored));
}

export function decodeSchema(bytes: Uint8Array): WrittenSchema {
  const stored = JSON.parse(new TextDecoder().decode(bytes)) as WrittenSchema;
  const suffix = suffixOf(stored);
  return suffix === '' ? stored : withCodec(stored, (name) => name.replace(suffix, ''));
}

function withCodec(schema: WrittenSchema, rename: (name: string) => string): WrittenSchema {
  return { ...schema, notes: { ...schema.notes, [CODEC]: rename(schema.notes[CODEC]!) } };
}
