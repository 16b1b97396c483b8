import { namedShapes } from '../codecs/shapes/named-shapes.js';
import type { FieldShape, Shape } from '../codecs/shapes/shape.js';

/** The `aliases` of a field. @param path lists, maps and unions have no step in it */
export function aliasesAt(row: Shape, path: readonly string[]): readonly string[] {
  const named = namedShapes(row);
  const fieldsIn = (shapes: readonly Shape[]): readonly FieldShape[] => {
    const found = new Set(shapes);
    // The loop also visits the shapes that it adds.
    for (const shape of found) {
      if (shape.kind === 'ref') found.add(named.get(shape.name)!);
      if ('item' in shape) found.add(shape.item);
      for (const part of 'items' in shape ? shape.items : 'branches' in shape ? shape.branches : []) found.add(part);
    }
    return [...found].flatMap((shape) => (shape.kind === 'record' ? shape.fields : []));
  };
  let fields: readonly Pick<FieldShape, 'shape' | 'aliases'>[] = [{ shape: row }];
  for (const step of path) fields = fieldsIn(fields.map(({ shape }) => shape)).filter(({ name }) => name === step);
  return fields.flatMap(({ aliases = [] }) => aliases);
}
