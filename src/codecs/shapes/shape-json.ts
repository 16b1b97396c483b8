import type { EnumValue, FieldShape, Shape } from './shape.js';

const texts = new WeakMap<Shape, string>();

/** The canonical JSON of a shape, for fingerprints and file headers. */
export function shapeToJson(shape: Shape): string {
  return texts.getOrInsertComputed(shape, () => JSON.stringify(ordered(shape)));
}

/** Copies a shape with its properties in a fixed order and without any others. */
function ordered(shape: Shape): Shape {
  const { kind } = shape;
  switch (kind) {
    case 'enum':
      return { kind, name: shape.name, values: shape.values.map(orderedValue) };
    case 'list':
    case 'map':
      return { kind, item: ordered(shape.item) };
    case 'record':
      return { kind, name: shape.name, fields: shape.fields.map(orderedField) };
    case 'tuple':
      return { kind, name: shape.name, items: shape.items.map(ordered) };
    case 'union':
      return { kind, branches: shape.branches.map(ordered) };
    case 'ref':
      return { kind, name: shape.name };
    default:
      return { kind };
  }
}

function orderedValue(value: EnumValue): EnumValue {
  return typeof value === 'object' ? { bigint: value.bigint } : value;
}

function orderedField({ name, shape, optional, isUnknown }: FieldShape): FieldShape {
  return { name, shape: ordered(shape), optional, ...(isUnknown === true && { isUnknown }) };
}
