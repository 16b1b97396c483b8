import { isInherited } from '../values/plain-data.js';
import type { StandardSchema } from './standard-schema.js';
import type { ZodNode } from './zod.js';

const SCALARS = new Set(['string', 'number', 'bigint', 'boolean', 'date', 'null', 'enum']);

/** The checks of `zod/v4/core` that compare a value with a constant. */
const COMPARISONS = new Set([
  'less_than',
  'greater_than',
  'multiple_of',
  'number_format',
  'bigint_format',
  'min_length',
  'max_length',
  'length_equals',
]);

/**
 * True for a schema of Zod that has only types and comparisons with constants. It changes no value, so it accepts its
 * own output unchanged. Unlike `mayTransform`, this treats any unrecognised schema type as unsafe.
 */
export function onlyChecks(schema: StandardSchema): boolean {
  if (!('_zod' in schema)) return false;
  const nodes = new Set([schema as unknown as ZodNode]);
  for (const { _zod } of nodes) {
    const { def } = _zod;
    const children = childrenOf(_zod);
    const checks = [def, ...(def.checks ?? []).map((check) => check._zod.def)];
    if (children === undefined || def.coerce === true) return false;
    if (checks.some(({ check }) => check !== undefined && !COMPARISONS.has(check))) return false;
    for (const child of children) nodes.add(child);
  }
  return true;
}

/** Returns a node's child schemas. Undefined if it may change values, or reject a row without its undefined fields. */
function childrenOf({ def, values }: ZodNode['_zod']): readonly ZodNode[] | undefined {
  switch (def.type) {
    case 'literal':
      return values!.has(undefined) ? undefined : [];
    case 'object':
      if (Object.keys(def.shape).some(isInherited)) return undefined;
      return def.catchall && def.catchall._zod.def.type !== 'never' ? undefined : Object.values(def.shape);
    case 'array':
      return [def.element];
    case 'optional':
    case 'nullable':
      return [def.innerType];
    default:
      return SCALARS.has(def.type) ? [] : undefined;
  }
}
