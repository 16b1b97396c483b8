import { dereference, namedShapes } from '../../codecs/shapes/named-shapes.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';

/** The property names that lead to a field. Lists are traversed implicitly, and `*` matches any name. */
export type FieldPath = readonly string[];

/** Checks a list in the option `omit`: a wrong name would put a secret into the log. @throws `DefinitionInvalid` */
export function omittedPaths(option: string, given: unknown, shape: Shape): readonly FieldPath[] {
  if (!Array.isArray(given) || !given.every((path) => typeof path === 'string'))
    throw invalid(option, `must be true or a list of fields, such as ['card.number'], got ${show(given)}`);
  const paths = given.map((path) => path.split('.'));
  for (const path of paths) checkPath(option, shape, path);
  return paths;
}

/** @throws `DefinitionInvalid` unless the type of an input shows that it can have a field */
export function checkPath(option: string, shape: Shape, path: FieldPath): void {
  if (hasPath(shape, path)) return;
  const advice = 'Its type must name it: end a transform with `.pipe(schema)`, and name a field of any type as a whole';
  throw invalid(option, `the input has no field ${show(path.join('.'))}. ${advice}`);
}

/** True if data of a shape can have a field. @param inPlain whether a value of any type counts as having it */
export function hasPath(root: Shape, path: FieldPath, inPlain = false): boolean {
  const named = namedShapes(root);
  let shapes = new Set([root]);
  for (const name of path) {
    const inner = new Set<Shape>();
    // The loop also visits what it adds.
    for (const one of shapes) {
      const shape = dereference(one, named);
      if (inPlain && shape.kind === 'plain') return true;
      for (const other of itemsAndBranches(shape)) shapes.add(other);
      for (const field of fieldsNamed(shape, name)) inner.add(field);
    }
    shapes = inner;
  }
  return shapes.size > 0;
}

export function itemsAndBranches(shape: Shape): readonly Shape[] {
  if (shape.kind === 'list') return [shape.item];
  if (shape.kind === 'tuple') return shape.items;
  return shape.kind === 'union' ? shape.branches : [];
}

function fieldsNamed(shape: Shape, name: string): readonly Shape[] {
  if (shape.kind === 'map') return [shape.item];
  if (shape.kind !== 'record') return [];
  return shape.fields.filter((field) => name === '*' || field.name === name).map((field) => field.shape);
}

/** Deletes a field from data, in place. Returns the number of values that it has deleted. */
export function deletePath(data: unknown, path: FieldPath): number {
  if (Array.isArray(data)) return data.reduce((count: number, item) => count + deletePath(item, path), 0);
  if (!isPlainObject(data)) return 0;
  const [first, ...rest] = path;
  const names = Object.keys(data).filter((name) => first === '*' || name === first);
  if (rest.length > 0) return names.reduce((count, name) => count + deletePath(data[name], rest), 0);
  for (const name of names) Reflect.deleteProperty(data, name);
  return names.length;
}
