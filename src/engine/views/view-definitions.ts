import type { TableDefinition } from '../../codecs/definitions/table.js';

export const DEFINITION_OF = Symbol.for('memoir.definitionOf');

/** A view that exposes its table definitions. It may come from another copy of memoir. */
export interface HasDefinitions {
  /** Returns a table's definition, even if the table's rows are not up to date. */
  [DEFINITION_OF](table: string): TableDefinition | undefined;
}
