import type { Row } from '../definitions/index-definition.js';
import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { Ids } from '../schema-history/schema-history.js';
import type { TableSchema } from '../schema/store-schema.js';
import type { RecordShape } from '../shapes/shape.js';
import { fromIds } from './from-ids.js';
import type { SchemaMapping } from './schema-mapping.js';
import { toIds } from './to-ids.js';
import { withUnknownField } from './unknown-fields.js';
import { unknownValuesOf, withUnknownValues } from './unknown-values.js';

/** The schema for writing the rows of a stored table that this release does not define. */
export interface KeptSchema {
  readonly schema: TableSchema;
  readonly ids: Ids;
}

/** A stored table that this release does not define. Both schemas give it a name that is stable across renames. */
export interface UnknownTable {
  /** The stored schema, or `general` if rows may rely on a default, which another release would then misread. */
  readonly asWritten: KeptSchema;
  /** A schema for any release of this table version. It defines only the key; other fields are unknown values. */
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
  const second = fromIds(new ResolvedDefinition({ row, version, identity, release, ids: {} }));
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
