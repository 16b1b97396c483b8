import { invalidDefinition, show } from '../../platform/errors.js';
import { isCodec, isObject, type Codec } from '../values/codec.js';
import { readSchema, withGivenShape } from './read-schema.js';
import { schemaRunner } from './run-schema.js';
import type { StandardSchema } from './standard-schema.js';
import type { Schema } from './standard-types.js';

/**
 * Attaches a description of its fields to a Standard Schema that memoir cannot inspect. You need it only if the schema
 * is not from Zod 4, Valibot or ArkType, and does not implement Standard JSON Schema.
 *
 * @param schema validates what is written
 * @param codec an io-ts codec of the schema's output, without its conditions
 * @returns the schema to pass to `table`, or wherever else a codec is taken
 * @throws `DefinitionInvalid` if the arguments are not a schema and a codec
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table, withShape } from 'memoir';
 * import { z } from 'zod/v3';
 *
 * const User = z.object({ id: z.string(), email: z.string().email() });
 * const users = table(withShape(User, t.strict({ id: t.string, email: t.string })), { primaryKey: 'id' });
 * console.log(users.primaryKey); // [ 'id' ]
 * ```
 */
export function withShape<I, O>(schema: StandardSchema<I, O>, codec: Codec): StandardSchema<I, O> {
  if (!isObject(schema) || !('~standard' in (schema as object)))
    throw invalidDefinition('schema', `must be a Standard Schema, got ${show(schema)}`);
  if (!isCodec(codec) || '~standard' in codec)
    throw invalidDefinition('codec', `must be an io-ts codec, got ${show(codec)}`);
  const result = Object.freeze({ '~standard': schema['~standard'] });
  withGivenShape.set(result, { codec, schema: result, validate: schemaRunner(schema, codec, new Set()) });
  return result;
}

/**
 * Returns the codec by which memoir stores the output of a Standard Schema. It checks the structure of values, and does
 * not run the schema. An io-ts codec is returned as it is.
 *
 * @param schema a Standard Schema, or an io-ts codec
 * @returns the codec, for `valueCoder` for example
 */
export function outputCodec(schema: Schema): Codec {
  return readSchema(schema).codec;
}
