import { dereference } from 'memoir/internal';
import { matchesShape } from 'memoir/internal/avro';

import type { Shape } from '../data/schema.js';
import { shapeAt, type NamedShapes } from './table-values.js';

/** Finds an integer that a long cannot hold. The encoder does not track paths, because that would slow it down. */
export function pathOfOverflow(given: Shape, value: unknown, names: NamedShapes): readonly string[] | undefined {
  const shape = dereference(given, names);
  if (shape.kind === 'int' || shape.kind === 'bigint') {
    // An import has yet to validate the value.
    if (typeof value !== 'bigint' && !Number.isInteger(value)) return undefined;
    const integer = BigInt(value as number | bigint);
    return BigInt.asIntN(64, integer) === integer ? undefined : [];
  }
  if (shape.kind === 'union') {
    const branch = shape.branches.find((one) => matchesShape(one, value, names));
    return branch && pathOfOverflow(branch, value, names);
  }
  if (!['list', 'tuple', 'map', 'record'].includes(shape.kind)) return undefined;
  for (const [step, part] of Object.entries(value ?? {})) {
    const path = pathOfOverflow(shapeAt(shape, step), part, names);
    if (path !== undefined) return [step, ...path];
  }
  return undefined;
}
