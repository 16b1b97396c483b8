import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import type { ByteCodec, RowCoder } from '../schema/byte-codec.js';
import { tableNamespace, type StoreSchema, type TableSchema } from '../schema/store-schema.js';
import type { FieldShape, Shape } from '../shapes/shape.js';
import { getOwn, plainObjectClass, setOwn } from '../values/plain-data.js';
import { unknownValuesOf, withUnknownValues, type UnknownValue } from './unknown-values.js';
import { isTimersTable } from '../schema/timers-schema.js';
import { rowCoder } from '../schema/row-coder.js';

/** The field in which a row stores the values that its writer does not define, each as `[path, id, value]`. */
export const UNKNOWN_FIELD = {
  name: 'memoir.unknown',
  shape: { kind: 'plain' },
  optional: true,
  isUnknown: true,
} as const;

/** The tables of a store that have had rows with unknown values. Only these are written with `UNKNOWN_FIELD`. */
export class TablesWithUnknownFields {
  readonly #names = new Set<string>();

  /** Increased with each change. */
  get version(): number {
    return this.#names.size;
  }

  add(table: string): void {
    this.#names.add(table);
  }

  addAll(other: TablesWithUnknownFields): void {
    for (const table of other.#names) this.add(table);
  }

  copy(): TablesWithUnknownFields {
    const copy = new TablesWithUnknownFields();
    copy.addAll(this);
    return copy;
  }

  /** Adds `UNKNOWN_FIELD` to the schemas with which these tables are written. */
  addTo<T extends TableSchema>(tables: readonly T[]): readonly T[] {
    return tables.map((table) =>
      this.#names.has(table.name) ? { ...table, row: withUnknownField(table.row) } : table,
    );
  }
}

export function withUnknownField(row: Shape): Shape {
  if (row.kind === 'union') return { ...row, branches: row.branches.map(withUnknownField) };
  return row.kind === 'record' && !hasUnknownField(row) ? { ...row, fields: [...row.fields, UNKNOWN_FIELD] } : row;
}

export function hasUnknownField(row: Shape): boolean {
  return keptFields(row).some(({ name }) => name === UNKNOWN_FIELD.name);
}

/** True if versions of memoir that do not know the history of a schema would misread its data, or ignore timers. */
export function needsHistory({ tables, record }: StoreSchema): boolean {
  return (
    record?.history.needsIds === true || tables.some((table) => hasUnknownField(table.row) || isTimersTable(table))
  );
}

/** The fields that the writer stored without defining them. Formats up to 5 have one such field per unknown value. */
function keptFields(row: Shape): readonly FieldShape[] {
  if (row.kind === 'union') return row.branches.flatMap(keptFields);
  return row.kind === 'record' ? row.fields.filter(({ isUnknown }) => isUnknown === true) : [];
}

/** Encodes and decodes rows with the values that the writing program did not know. */
export function storedRowCoder(codec: ByteCodec, { name, row }: TableSchema): RowCoder {
  const coder = rowCoder(codec, row, tableNamespace(name));
  const kept = new Set(keptFields(row).map((field) => field.name));
  if (kept.size === 0) return coder;
  const Plain = plainObjectClass();
  const toStored = kept.has(UNKNOWN_FIELD.name) ? inOneField : inOwnFields;
  return {
    schema: coder.schema,
    write: (one, to) => coder.write(toStored(one as Row), to),
    read(from) {
      const stored = coder.read(from) as Row;
      const names = Object.keys(stored);
      if (!names.some((field) => kept.has(field))) return stored;
      const defined = new Plain();
      const values: UnknownValue[] = [];
      for (const id of names) {
        const value = getOwn(stored, id);
        if (!kept.has(id)) setOwn(defined, id, value);
        else if (id !== UNKNOWN_FIELD.name) values.push({ path: [], id, value });
        else for (const one of readValues(value)) values.push(one);
      }
      return withUnknownValues(defined, values);
    },
  };
}

function inOneField(row: Row): Row {
  const values = unknownValuesOf(row).map(({ path, id, value }) => [path, id, value]);
  return values.length === 0 ? row : { ...row, [UNKNOWN_FIELD.name]: values };
}

function inOwnFields(row: Row): Row {
  return { ...row, ...Object.fromEntries(unknownValuesOf(row).map(({ id, value }) => [id, value])) };
}

function readValues(stored: unknown): readonly UnknownValue[] {
  const isValue = (one: unknown): one is [UnknownValue['path'], string, unknown] =>
    Array.isArray(one) && one.length === 3 && Array.isArray(one[0]) && typeof one[1] === 'string';
  if (!Array.isArray(stored) || !stored.every(isValue))
    throw new ValueError('Damaged', `has an invalid ${UNKNOWN_FIELD.name}`);
  return stored.map(([path, id, value]) => ({ path, id, value }));
}
