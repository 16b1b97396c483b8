import type { TableDefinition } from '../../codecs/definitions/table.js';
import { compareStrings } from '../../codecs/keys/key.js';
import { invalidDefinition as invalid } from '../../platform/errors.js';
import type { TableReference } from '../references/references.js';

/**
 * Refuses references that would keep a row from being deleted when it expires: those to its table, and those to the
 * tables whose rows are deleted together with it.
 *
 * @param expiring the names of the tables whose rows expire
 * @throws `DefinitionInvalid`
 */
export function checkExpiringTables(expiring: readonly string[], references: readonly TableReference[]): void {
  for (const name of expiring) {
    const deleted = new Set([name]);
    for (const target of deleted) {
      for (const reference of references) {
        if (reference.target !== target || reference.onDelete === 'setNull') continue;
        const { table, name: own, onDelete } = reference;
        if (onDelete === 'cascade') deleted.add(table);
        else
          throw invalid(
            `tables.${table}.references.${own}.onDelete`,
            `must be 'cascade' or 'setNull', because rows of ${target} are deleted when ${name} expire`,
          );
      }
    }
  }
}

/** The names of the tables whose rows expire, sorted. */
export function expiringNames(definitions: ReadonlyMap<string, TableDefinition>): readonly string[] {
  return [...definitions].flatMap(([name, { expires }]) => (expires === undefined ? [] : [name])).sort(compareStrings);
}
