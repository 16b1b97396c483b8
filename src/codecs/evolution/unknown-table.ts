import type { Row } from '../definitions/index-definition.js';
import { PlacedDefinition } from '../schema-history/placed-definition.js';
import type { Ids } from '../schema-history/schema-history.js';
import type { TableSchema } from '../schema/store-schema.js';
import type { RecordShape } from '../shapes/shape.js';
import { fromIds } from './from-ids.js';
import type { SchemaMapping } from './schema-mapping.js';
import { toIds } from './to-ids.js';
import { withUnknownField } from './unknown-fields.js';
import { unknownValuesOf, withUnknownValues } from './unknown-values.js';

/** A schema to write the rows of a table with that the definitions lack. */
export interface KeptSchema {
  readonly schema: TableSchema;
  readonly ids: Ids;
}

/** A stored table that the definitions lack. Its name in both schemas is the same under all its stored names. */
export interface UnknownTable {
  /** The stored schema, or `general` if the rows would change meaning in another release: they may lack a default. */
  readonly asWritten: KeptSchema;
  /** Fits the rows of all releases with this version: it has the key, and all other values as unknown ones. */
  readonly general: KeptSchema;
  readonly generalize: (row: Row) => Row;
}

export function unknownTable(mapping: SchemaMapping, stored: TableSchema): UnknownTable {
  const writer = mapping.asWritten(stored);
  const id = mapping.firstIdOf(stored.name);
  const name = mapping.spareName('tables', id);
  const { '': _, ...fieldIds } = writer.ids;
  const { version, identity, release } = writer;
  const ownId: Ids = id === name ? {} : { '': id };
  const primaryKey = stored.primaryKey.map((field) => writer.idsAt(writer.root.fields.get(field)!).at(-1)!);
  const fields = primaryKey.map((field) => ({ name: field, shape: { kind: 'plain' }, optional: false }) as const);
  const row: RecordShape = { kind: 'record', name: 'Row', fields };
  const first = toIds(writer);
  const second = fromIds(new PlacedDefinition({ row, version, identity, release, ids: {} }));
  const general = { schema: { ...stored, name, primaryKey, row: withUnknownField(row) }, ids: ownId };
  const own = { schema: { ...stored, name }, ids: { ...ownId, ...fieldIds } };
  return {
    asWritten: writer.optionalWithDefault.length === 0 ? own : general,
    general,
    generalize(written) {
      const converted = second(first(written, unknownValuesOf(written)));
      return withUnknownValues(converted.row, converted.unknown);
    },
  };
}
