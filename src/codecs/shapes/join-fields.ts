import { dereference, namedShapes, type NamedShapes } from './named-shapes.js';
import { shapeToJson } from './shape-json.js';
import type { FieldShape, NamedShape, RecordShape, Shape } from './shape.js';

/**
 * Adds the fields of `more` that `record` lacks, as optional ones. In the result, each named type is defined where it
 * first occurs; if both records use a name for different types, that of `more` is renamed.
 *
 * @param wanted the fields of `more` to add, if not all
 */
export function joinFields(
  record: RecordShape,
  more: RecordShape,
  wanted: ReadonlySet<FieldShape> = new Set(more.fields),
): RecordShape {
  const own = new Set(record.fields.map(({ name }) => name));
  const added = more.fields.filter((field) => !own.has(field.name) && wanted.has(field));
  if (added.length === 0) return record;
  const known = namedShapes(record);
  const texts = new Map([...known].map(([name, shape]) => [name, selfContained(shape, known)]));
  const names = namedShapes(more);
  const fields = added.map((field): FieldShape => {
    const shape = place(field.shape, names, texts, new Map());
    return { name: field.name, shape, optional: true };
  });
  return { ...record, fields: [...record.fields, ...fields] };
}

/**
 * Copies a shape into another record, renaming types whose names collide. `texts` holds the JSON of that record's named
 * types, and is extended with the copied ones.
 *
 * @param within maps the names of the enclosing types to their new names
 */
function place(
  shape: Shape,
  names: NamedShapes,
  texts: Map<string, string>,
  within: ReadonlyMap<string, string>,
): Shape {
  const full = dereference(shape, names);
  if (!('name' in full)) return mapInner(full, (inner) => place(inner, names, texts, within));
  const outer = within.get(full.name);
  if (outer !== undefined) return { kind: 'ref', name: outer };
  const text = selfContained(full, names);
  let { name } = full;
  while (texts.has(name) && texts.get(name) !== text) name += '_';
  if (texts.has(name)) return { kind: 'ref', name };
  texts.set(name, text);
  const inside = new Map([...within, [full.name, name]]);
  return mapInner({ ...full, name }, (inner) => place(inner, names, texts, inside));
}

/** The JSON of a type with all types that it refers to, so that equal types have equal texts. */
function selfContained(shape: NamedShape, names: NamedShapes): string {
  const expand = (inner: Shape, within: ReadonlySet<string>): Shape => {
    const full = dereference(inner, names);
    if (!('name' in full)) return mapInner(full, (next) => expand(next, within));
    if (within.has(full.name)) return { kind: 'ref', name: full.name };
    const inside = new Set([...within, full.name]);
    return mapInner(full, (next) => expand(next, inside));
  };
  return shapeToJson(expand(shape, new Set()));
}

function mapInner(shape: Exclude<Shape, { readonly kind: 'ref' }>, change: (inner: Shape) => Shape): Shape {
  switch (shape.kind) {
    case 'list':
    case 'map':
      return { ...shape, item: change(shape.item) };
    case 'record':
      return { ...shape, fields: shape.fields.map((field) => ({ ...field, shape: change(field.shape) })) };
    case 'tuple':
      return { ...shape, items: shape.items.map(change) };
    case 'union':
      return { ...shape, branches: shape.branches.map(change) };
    default:
      return shape;
  }
}
