import { dereference, namedShapes, type Shape } from '../../core/facade.js';

/** Why no row of this shape can have a field such as `address.city`; undefined if one can. */
export function unknownField(row: Shape, field: string): string | undefined {
  const named = namedShapes(row);
  // The name of a field can itself have a dot.
  if (membersOf(row, field, named).some(([name]) => name === field)) return undefined;
  let shapes = [row];
  let path = '';
  for (const part of field.split('.')) {
    const members = shapes.flatMap((shape) => membersOf(shape, part, named));
    shapes = members.filter(([name]) => name === part).map(([, shape]) => shape);
    if (members.length === 0) return `there is no field ${field}; ${path.slice(0, -1)} has no fields`;
    const known = new Set(members.map(([name]) => path + name));
    if (shapes.length === 0) return `there is no field ${field}; the fields are ${[...known].join(', ')}`;
    path += `${part}.`;
  }
  return undefined;
}

/** Whether a field such as `address.city` can be null, or missing, in a row of this shape. */
export function canBe(row: Shape, field: string, word: 'null' | 'missing'): boolean {
  const named = namedShapes(row);
  const canBeAt = (given: Shape, path: readonly string[]): boolean => {
    const [name, ...rest] = path;
    const shape = dereference(given, named);
    if (shape.kind === 'union') return shape.branches.some((branch) => canBeAt(branch, path));
    if (name === undefined) return shape.kind === 'plain' || shape.kind === word;
    const [, inner, isOptional = false] = membersOf(shape, name, named).find(([one]) => one === name) ?? [];
    if (inner === undefined) return word === 'missing';
    return (isOptional && word === 'missing') || canBeAt(inner, rest);
  };
  const isName = membersOf(row, field, named).some(([name]) => name === field);
  return canBeAt(row, isName ? [field] : field.split('.'));
}

type Member = readonly [name: string, shape: Shape, isOptional?: boolean];

/** @param wanted the name to give a member that can have any name */
function membersOf(given: Shape, wanted: string, named: ReturnType<typeof namedShapes>): readonly Member[] {
  const shape = dereference(given, named);
  const length = ['length', { kind: 'int' }] as const;
  switch (shape.kind) {
    case 'union':
      return shape.branches.flatMap((branch) => membersOf(branch, wanted, named));
    case 'record':
      return shape.fields.map((one) => [one.name, one.shape, one.optional]);
    case 'tuple':
      return [...shape.items.map((item, i) => [String(i), item] as const), length];
    case 'list':
      return [[/^\d+$/.test(wanted) ? wanted : '0', shape.item, true], length];
    case 'map':
      return [[wanted, shape.item, true]];
    default:
      return shape.kind === 'plain' ? [[wanted, shape]] : [];
  }
}
