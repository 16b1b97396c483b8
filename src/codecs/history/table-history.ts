import type { TableHistory } from '../definitions/table-history.js';
import { PlacedDefinition } from './placed-definition.js';
import type { Position } from './position.js';
import { nameOfId, type Identity, type SchemaRecord } from './schema-history.js';
import type { TableSchema } from '../schema/store-schema.js';

export function tableHistory(table: TableSchema, record: SchemaRecord): TableHistory {
  const definition = PlacedDefinition.of(table, 'tables', record);
  const others = (identity: Identity | undefined, own: string): readonly string[] =>
    identity?.ids.map(nameOfId).filter((one) => one !== own) ?? [];
  return {
    version: definition.version,
    formerNames: others(definition.identity, table.name),
    formerNamesOf(path) {
      const position = path.reduce<Position | undefined>((outer, step) => outer?.field(step), definition.root);
      return position === undefined ? [] : others(definition.identityAt(position), position.name);
    },
  };
}
