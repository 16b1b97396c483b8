import { guarded } from '../../platform/runtime/purity-guard.js';
import type { Codec } from '../values/codec.js';
import { copyPlain } from '../values/plain-data.js';
import { plainToJson } from '../values/plain-json.js';

/**
 * The value to which a codec decodes a missing field, such as the `none` of `optionFromNullable`, as JSON. Undefined if
 * there is none, or if it depends on the time or on chance, since all processes must read old rows alike.
 */
export function decodedDefault(codec: Codec): string | undefined {
  const decode = (): string | undefined => {
    const result = codec.decode(undefined as never) as { readonly right?: unknown };
    if (result.right === undefined || !codec.is(result.right)) return undefined;
    return plainToJson(copyPlain(result.right, 'DefinitionInvalid'));
  };
  try {
    const first = decode();
    return first !== undefined && first === guarded({ name: 'a default' }, decode) ? first : undefined;
  } catch {
    // A custom codec need not expect `undefined`.
    return undefined;
  }
}
