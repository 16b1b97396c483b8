// References to the columns of a source, and to the fields within them.
import { fieldsOf, type Shape, type TableSchema } from '../../data/schema.js';
import { refusal, type Place } from '../refusal.js';
import type { Column, Source } from '../statement.js';
import { findByName } from './names.js';
import { expression } from './nodes.js';
import { resolveShape, typeOfShape, typeOfValues, valueTypesOfShape } from './types.js';

interface Field {
  readonly name: string;
  readonly shape: Shape;
}

export function findColumn(source: Source, name: string, place: Place): Column | undefined {
  const field = findByName(fieldsOf(source.table.row), name, place);
  return field === undefined ? undefined : columnAt(source, [field.name], field.shape, place);
}

export function allColumns(source: Source, place: Place): readonly Column[] {
  return fieldsOf(source.table.row).map(({ name, shape }) => columnAt(source, [name], shape, place));
}

/** Follows the names of nested fields from a column. Without names, the result is that column. @throws `Failure` */
export function selectFields(column: Column, names: readonly string[]): Column {
  const { source, place } = column;
  let selected = column;
  for (const name of names) {
    const field = findByName(fieldsIn(selected.shape, name, source.table), name, place);
    if (field === undefined) throw refusal(place, `${selected.path.join('.')} has no field ${name}`);
    selected = columnAt(source, [...selected.path, field.name], field.shape, place);
  }
  return selected;
}

function columnAt(source: Source, path: readonly string[], shape: Shape, place: Place): Column {
  const { table } = source;
  // The schema has a custom codec, such as `DateFromISOString`, as plain data. Its values show their type.
  const isPlain = shape.kind === 'plain';
  const valueTypes = isPlain ? (table.typesAt?.(path, place) ?? []) : valueTypesOfShape(shape, table);
  const type = isPlain ? typeOfValues(valueTypes) : typeOfShape(shape, table);
  return expression({ kind: 'column', source, path, shape, valueTypes }, type, place) as Column;
}

/** The fields of the objects of a shape. Maps and plain data may have any field, so they have the wanted one. */
function fieldsIn(given: Shape, wanted: string, table: TableSchema): readonly Field[] {
  const shape = resolveShape(given, table);
  switch (shape.kind) {
    case 'plain':
      return [{ name: wanted, shape }];
    case 'map':
      return [{ name: wanted, shape: shape.item }];
    case 'union':
      return mergeFields(shape.branches.flatMap((branch) => fieldsIn(branch, wanted, table)));
    default:
      return fieldsOf(shape);
  }
}

/** One field for each name. If the branches of a union disagree about its shape, it is plain data. */
function mergeFields(fields: readonly Field[]): readonly Field[] {
  const shapes = new Map<string, Shape>();
  for (const { name, shape } of fields) {
    const known = shapes.get(name);
    const agrees = known === undefined || JSON.stringify(known) === JSON.stringify(shape);
    shapes.set(name, agrees ? shape : { kind: 'plain' });
  }
  return [...shapes].map(([name, shape]) => ({ name, shape }));
}
