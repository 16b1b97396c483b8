import { dereference, type NamedShapes } from '../shapes/named-shapes.js';
import type { Shape } from '../shapes/shape.js';
import { matchesShape } from '../shapes/union-branch.js';

/** Finds an integer that a long cannot hold. The encoder does not track paths, because that would slow it down. */
export function pathOfOverflow(given: Shape, value: unknown, names: NamedShapes): readonly string[] | undefined {
  const shape = dereference(given, names);
  if (shape.kind === 'int' || shape.kind === 'bigint') {
    // The value may not be an integer, because an import calls this before validation.
    if (typeof value !== 'bigint' && !Number.isInteger(value)) return undefined;
    const integer = BigInt(value as number | bigint);
    return BigInt.asIntN(64, integer) === integer ? undefined : [];
  }
  if (shape.kind === 'union') {
    const branch = shape.branches.find((one) => matchesShape(one, value, names));
    return branch && pathOfOverflow(branch, value, names);
  }
  for (const [step, inner] of partsOf(shape, value ?? {})) {
    const path = pathOfOverflow(inner, Reflect.get(Object(value) as object, step), names);
    if (path !== undefined) return [String(step), ...path];
  }
  return undefined;
}

/** Lists the children of a value in encoding order, so that the first overflow found is the one that failed. */
function partsOf(shape: Shape, value: object): Iterable<readonly [string | number, Shape]> {
  if (shape.kind === 'record') return shape.fields.map((field) => [field.name, field.shape]);
  if (shape.kind === 'tuple') return shape.items.entries();
  if (shape.kind !== 'list' && shape.kind !== 'map') return [];
  const steps = shape.kind === 'map' ? Object.keys(value).sort() : Object.keys(value);
  return steps.map((step) => [step, shape.item]);
}
