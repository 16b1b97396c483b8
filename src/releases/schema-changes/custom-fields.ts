// A stored shape does not tell a custom codec or a refinement from another one, so values that were written under an
// earlier codec can be read without fitting the present one. These functions find such values.

import { ValueError } from '../../codecs/bytes/value-error.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { branchesOf } from '../../codecs/definitions/row-fields.js';
import { unwrapCodec } from '../../codecs/shapes/unwrap-codec.js';
import { tagged, type Codec } from '../../codecs/values/codec.js';
import { fieldsOf } from '../../codecs/values/object-fields.js';
import { getOwn } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { acceptsNormalized } from '../../codecs/values/absent-fields.js';
import { normalizer } from '../../codecs/values/validate-and-copy.js';

/** Tests one field of a row. The error has the path of the value that does not fit. */
export type FieldTest = (row: Row) => ValueError | undefined;

/** A test for each field with a custom codec or a refinement. A union or refined row is tested as a whole. */
export function customFieldTests(codec: Codec): readonly FieldTest[] {
  if (!isCustom(codec)) return [];
  const fields = fieldsOf(codec);
  if (fields === undefined) return [valueTest(codec)];
  const custom = [...fields.known].filter(([, field]) => isCustom(field.codec));
  return custom.map(([name, field]): FieldTest => {
    const test = valueTest(field.codec);
    return (row) => {
      const value = getOwn(row, name);
      const error = value === undefined ? undefined : test(value);
      error?.path.unshift(name);
      return error;
    };
  });
}

/** True if the codec, or one within it, refuses values that its shape allows. */
function isCustom(outer: Codec, visited = new Set<Codec>()): boolean {
  if (visited.has(outer)) return false;
  visited.add(outer);
  const { codec, refinements, type } = unwrapCodec(outer, '');
  if (refinements.length > 0) return true;
  if ('item' in type) return isCustom(type.item, visited);
  if ('members' in type) return type.members.some((member) => isCustom(member, visited));
  if ('fields' in type) return [...type.fields.values()].some((field) => isCustom(field.codec, visited));
  return type.kind === 'plain' && tagged(codec)?._tag !== 'UnknownType';
}

/** Tests with the fast `is`, and confirms failures with the write validator: `is` refuses absent nested fields. */
function valueTest(codec: Codec): (value: unknown) => ValueError | undefined {
  const accepts = acceptsNormalized(codec);
  return (value) => {
    const error = holds(accepts, value) ? undefined : errorOf(codec, value);
    return error?.path.length === 0 ? (errorInBranch(codec, value) ?? error) : error;
  };
}

/** Calls a predicate, and treats an exception as false: it may throw for a value of an unexpected type. */
function holds(accepts: (value: unknown) => boolean, value: unknown): boolean {
  try {
    return accepts(value);
  } catch {
    return false;
  }
}

/** Finds a more precise error than the union's own: that of the first branch which fails at a custom field. */
function errorInBranch(union: Codec, value: unknown): ValueError | undefined {
  for (const branch of branchesOf(union)) {
    const error = errorOf(branch, value);
    const field = error && fieldsOf(branch)?.known.get(String(error.path[0]));
    if (field !== undefined && isCustom(field.codec)) return error;
  }
  return undefined;
}

function errorOf(codec: Codec, value: unknown): ValueError | undefined {
  try {
    normalizer(codec)(value, new TraversalLimits('RowInvalid'));
    return undefined;
  } catch (error) {
    return error instanceof ValueError ? error : new ValueError('RowInvalid', `makes ${codec.name} throw`);
  }
}
