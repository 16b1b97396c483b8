import type { TableSchema } from '../schema/store-schema.js';
import { joinFields } from '../shapes/join-fields.js';
import type { RecordShape, Shape } from '../shapes/shape.js';
import { SchemaResolution } from './schema-resolution.js';

/** The shapes of stored fields that the definitions of a store lack, by table. */
export class UnknownFieldShapes {
  readonly #fields = new Map<string, RecordShape>();
  /** What has been added. Each row calls `add`, with the same object for all rows of a schema. */
  readonly #added = new WeakSet<RecordShape>();
  /** Increased with each change. */
  version = 0;

  add(table: string, fields: RecordShape): void {
    if (this.#added.has(fields)) return;
    this.#added.add(fields);
    const known = this.#fields.get(table);
    const all = known === undefined ? fields : joinFields(withoutNarrower(known, fields), fields, true);
    if (all === known) return;
    this.#fields.set(table, all);
    this.version++;
  }

  /** Adds them to the schemas to write rows with. */
  addTo<T extends TableSchema>(tables: readonly T[]): readonly T[] {
    return tables.map((table) => {
      const more = this.#fields.get(table.name);
      return more === undefined ? table : { ...table, row: withFields(table.row, more) };
    });
  }
}

/** Removes the fields for which only the type in `newer` holds the values of both, so that it is used instead. */
function withoutNarrower(older: RecordShape, newer: RecordShape): RecordShape {
  const widening = new SchemaResolution(older, newer, true);
  const narrowing = new SchemaResolution(newer, older, true);
  const kept = older.fields.filter(({ name, shape }) => {
    const other = newer.fields.find((field) => field.name === name)?.shape;
    if (other === undefined || narrowing.faults(other, shape, name).length === 0) return true;
    return widening.faults(shape, other, name).length > 0;
  });
  return kept.length === older.fields.length ? older : joinFields({ ...older, fields: [] }, older, true, new Set(kept));
}

export function withFields(row: Shape, more: RecordShape): Shape {
  return row.kind === 'record' ? joinFields(row, more, true) : row;
}
