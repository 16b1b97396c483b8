import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import { readSchema } from '../../codecs/standard-schema/read-schema.js';
import type { Schema } from '../../codecs/standard-schema/standard-types.js';
import { newInputLimits } from '../../codecs/values/input-limits.js';
import { normalizerOf } from '../../codecs/values/validate-and-copy.js';

/** Checks an input, and returns a copy as the handler gets it. @throws `RowInvalid`, `UnknownField` with the path */
export type ReadInput = (input: unknown) => unknown;

/** @param definition a command or an upcast; its Standard Schema runs, if it has one */
export function inputReader(definition: { readonly codec: Schema; readonly schema?: Schema }): ReadInput {
  const { codec, validate = normalizerOf(codec) } = readSchema(definition.schema ?? definition.codec);
  return (input) => {
    try {
      const value = validate(input, newInputLimits());
      if (value === undefined) throw new ValueError('RowInvalid', 'is undefined, which is not data: use null');
      return value;
    } catch (error) {
      throw toMemoirError(error, 'input');
    }
  };
}
