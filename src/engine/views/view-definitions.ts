import type { TableDefinition } from '../../codecs/definitions/table.js';

export const DEFINITION_OF = Symbol.for('memoir.definitionOf');

/** The key of the reader behind one that refuses some indexes. A planner uses it, since it reads the actual keys. */
export const PLANNER_READER = Symbol.for('memoir.plannerReader');

/** A view that exposes its table definitions. It may come from another copy of memoir. */
export interface HasDefinitions {
  /** Returns a table's definition, even if the table's rows are not up to date. */
  [DEFINITION_OF](table: string): TableDefinition | undefined;
}
