import type { TableDefinition } from '../../codecs/definitions/table.js';

export const DEFINITION_OF = Symbol.for('memoir.definitionOf');

/** A view, also of another copy of memoir. */
export interface HasDefinitions {
  /** Works even if the rows of the table are not up to date. */
  [DEFINITION_OF](table: string): TableDefinition | undefined;
}
