import { PRIMARY } from '../../codecs/definitions/check-index.js';
import type { IndexDefinition, Row } from '../../codecs/definitions/index-definition.js';
import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { Key } from '../../codecs/keys/key.js';
import { ExpressionIndex } from '../indexes/expression-index.js';
import { FieldIndex } from '../indexes/field-index.js';
import type { Slots } from '../indexes/tree/bulk-load.js';
import type { TableIndex } from '../indexes/table-index.js';
import { primaryIndex } from './primary-key.js';

/** What an index needs of its table. */
interface IndexedTable extends Slots {
  readonly name: string;
  readonly definition: TableDefinition;
  keyOf(row: Row): Key;
}

export function createPrimaryIndex(table: IndexedTable): TableIndex {
  const plan = primaryIndex(table.definition, (row) => table.keyOf(row));
  return createIndex(table, plan);
}

/**
 * Creates a `FieldIndex` if the keys are immutable fields, and otherwise an `ExpressionIndex`. Reuses the `plan` object
 * where possible, because `hasSameDefinitions` compares by identity.
 */
export function createIndex(table: IndexedTable, plan: IndexDefinition): TableIndex {
  const { name, definition } = table;
  const position = { table: name, index: plan.name };
  const isPrimary = plan.name === PRIMARY;
  const primaryKey = isPrimary ? [] : definition.primaryKey;
  const hashed = plan.unique && !isPrimary;
  if (plan.fields !== undefined && definition.isKeyImmutable)
    return new FieldIndex(plan, definition.shape, table, primaryKey, position, hashed);
  const primaryKeyOf = isPrimary ? (): Key => [] : (row: Row): Key => table.keyOf(row);
  const computed = plan.fields === undefined ? plan : { ...plan, fields: undefined };
  return new ExpressionIndex(computed, { primaryKeyOf, primaryKeyWidth: primaryKey.length }, position, hashed);
}
