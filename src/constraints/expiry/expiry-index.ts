import type { TableDefinition } from '../../codecs/definitions/table.js';
import { invalidDefinition as invalid } from '../../platform/errors.js';
import { checkIndex } from '../../codecs/definitions/check-index.js';
import { compileIndex } from '../../codecs/definitions/index-definition.js';
import { rowFields } from '../../codecs/definitions/row-fields.js';
import { expiryCheck } from './seconds.js';

/**
 * Adds an index by expiry time to a table with `expires`, and the check of that time. Rows without one are not indexed.
 *
 * @throws `DefinitionInvalid`
 */
export function withExpiryIndex(table: string, definition: TableDefinition): TableDefinition {
  const { codec, expires, indexes } = definition;
  if (expires === undefined) return definition;
  const fields = rowFields(codec);
  const isNullable = fields.byName.get(expires)!.some((field) => field.codec.is(null));
  const name = expiryIndexName(expires);
  const index = compileIndex(name, checkIndex(name, { on: [expires], sparse: isNullable ? 'null' : true }, fields));
  if (indexes.some((one) => one.name === name))
    throw invalid(`tables.${table}.expires`, `needs an index that is called ${name}: rename yours`);
  return { ...definition, indexes: [...indexes, index], checkExpiry: expiryCheck(table, expires) };
}

export function expiryIndexName(field: string): string {
  return `expires.${field}`;
}
