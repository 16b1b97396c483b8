import type { TableHistory } from '../definitions/table-history.js';
import { ResolvedDefinition } from './resolved-definition.js';
import type { FieldNode } from './field-node.js';
import { nameOfId, type SchemaRecord } from './schema-history.js';
import type { TableSchema } from '../schema/store-schema.js';

export function tableHistory(table: TableSchema, record: SchemaRecord): TableHistory {
  const definition = ResolvedDefinition.of(table, 'tables', record);
  const others = (ids: readonly string[], own: string): readonly string[] =>
    ids.map(nameOfId).filter((one) => one !== own);
  return {
    version: definition.version,
    formerNames: others(definition.identity?.ids ?? [], table.name),
    formerNamesOf(path) {
      const node = path.reduce<FieldNode | undefined>((outer, step) => outer?.field(step), definition.root);
      if (node === undefined) return [];
      return others([...definition.idsAt(node), ...definition.copiedIdsAt(node)], node.name);
    },
  };
}
