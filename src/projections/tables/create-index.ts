import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Key } from '../../codecs/keys/key.js';
import type { ChunkedArray } from '../indexes/chunked-array.js';
import { ExpressionIndex } from '../indexes/expression-index.js';
import { FieldIndex } from '../indexes/field-index.js';
import type { TableIndex } from '../indexes/table-index.js';
import { primaryIndex } from './primary-key.js';

/** What an index needs of its table. */
interface IndexedTable {
  readonly name: string;
  readonly definition: TableDefinition;
  readonly rows: ChunkedArray<Row>;
  keyOf(row: Row): Key;
}

export function createPrimaryIndex(table: IndexedTable): TableIndex {
  const plan = primaryIndex(table.definition, (row) => table.keyOf(row));
  return createIndex(table, plan);
}

/** A `FieldIndex` needs immutable keys. Definitions keep their identity, which `hasSameDefinitions` compares. */
export function createIndex(table: IndexedTable, plan: IndexDefinition): TableIndex {
  const { name, definition, rows } = table;
  const position = { table: name, index: plan.name };
  const isPrimary = plan.name === PRIMARY;
  const primaryKey = isPrimary ? [] : definition.primaryKey;
  const hashed = plan.unique && !isPrimary;
  if (plan.fields !== undefined && definition.isKeyImmutable)
    return new FieldIndex(plan, definition.shape, rows, primaryKey, position, hashed);
  const primaryKeyOf = isPrimary ? (): Key => [] : (row: Row): Key => table.keyOf(row);
  const computed = plan.fields === undefined ? plan : { ...plan, fields: undefined };
  return new ExpressionIndex(computed, { primaryKeyOf, primaryKeyWidth: primaryKey.length }, position, hashed);
}
