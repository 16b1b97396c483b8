import { dereference, namedShapes, type Shape } from '../../core/facade.js';

/** Why no row of this shape can have a field such as `address.city`; undefined if one can. */
export function unknownField(row: Shape, field: string): string | undefined {
  const named = namedShapes(row);
  const membersOf = (given: Shape, wanted: string): readonly (readonly [name: string, shape: Shape])[] => {
    const shape = dereference(given, named);
    const length = ['length', { kind: 'int' }] as const;
    switch (shape.kind) {
      case 'union':
        return shape.branches.flatMap((branch) => membersOf(branch, wanted));
      case 'record':
        return shape.fields.map((one) => [one.name, one.shape]);
      case 'tuple':
        return [...shape.items.map((item, i) => [String(i), item] as const), length];
      case 'list':
        return [[/^\d+$/.test(wanted) ? wanted : '0', shape.item], length];
      case 'map':
        return [[wanted, shape.item]];
      default:
        return shape.kind === 'plain' ? [[wanted, shape]] : [];
    }
  };
  // The name of a field can itself have a dot.
  if (membersOf(row, field).some(([name]) => name === field)) return undefined;
  let shapes = [row];
  let path = '';
  for (const part of field.split('.')) {
    const members = shapes.flatMap((shape) => membersOf(shape, part));
    shapes = members.filter(([name]) => name === part).map(([, shape]) => shape);
    if (members.length === 0) return `there is no field ${field}; ${path.slice(0, -1)} has no fields`;
    const known = new Set(members.map(([name]) => path + name));
    if (shapes.length === 0) return `there is no field ${field}; the fields are ${[...known].join(', ')}`;
    path += `${part}.`;
  }
  return undefined;
}
