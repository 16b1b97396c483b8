import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { WrittenSchema } from '../../../log/byte-log.js';

const SEAL = { name: 'seal', type: { type: 'fixed', name: 'memoir.Seal', size: 16 } };

/** A cache, because each append asks for the schema of its entries. */
const known = new WeakMap<WrittenSchema, WrittenSchema>();

/** Adds the seal field to the Avro schema of entries, unless the schema already has it. */
export function sealed(schema: WrittenSchema): WrittenSchema {
  if (!known.has(schema)) known.set(schema, { ...schema, avro: sealedSchema(schema.avro) });
  return known.get(schema)!;
}

function sealedSchema(avro: string): string {
  const schema: unknown = JSON.parse(avro);
  if (!isPlainObject(schema) || !Array.isArray(schema['fields'])) return avro;
  const fields = schema['fields'] as readonly { readonly name: string }[];
  const at = fields.findIndex(({ name }) => name === 'previous');
  if (at < 0 || fields[at - 1]?.name === SEAL.name) return avro;
  return JSON.stringify({ ...schema, fields: [...fields.slice(0, at), SEAL, ...fields.slice(at)] });
}
