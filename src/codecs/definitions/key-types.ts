import type { Codec } from '../values/codec.js';
import { tagged } from '../values/codec.js';
import { branchesOf, rowFields } from './row-fields.js';

const KEY_TYPES: Readonly<Record<string, string>> = {
  StringType: 'string',
  KeyofType: 'string',
  NumberType: 'number',
  BigIntType: 'bigint',
  BooleanType: 'boolean',
  DateType: 'Date',
};

/** Returns the names of a field's types, except null and undefined. Unrecognised codecs give `unknown`. */
export function keyTypesOf(codec: Codec, field: string): ReadonlySet<string> {
  const branches = rowFields(codec)
    .byName.get(field)!
    .flatMap((found) => branchesOf(found.codec));
  const types = branches.map((branch) => {
    const tag = tagged(branch);
    if (tag?._tag === 'LiteralType') return typeof tag.value;
    return tag?._tag === 'NullType' || tag?._tag === 'UndefinedType' ? '' : (KEY_TYPES[tag?._tag ?? ''] ?? 'unknown');
  });
  return new Set(types.filter((type) => type !== ''));
}
