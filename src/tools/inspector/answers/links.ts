import { DEFINITION_OF, getOwn, type HasDefinitions, type Table } from '../../../core/facade.js';
import type { ShownRow } from '../answers.js';
import { keyToText } from '../shown.js';
import { readAt, type Row, type Source } from '../source.js';

/** Returns a function that finds the rows to which a row of a table refers. */
export function linkFinder(source: Source, name: string): Promise<(row: Row) => Pick<ShownRow, 'links'>> {
  const names = Object.keys(source.stats().tables);
  return readAt(source, source.head, (moment) => {
    // The view of a user's wrapper of a store may have no definitions.
    const definitionOf = (table: string) => (moment as Partial<HasDefinitions>)[DEFINITION_OF]?.(table);
    // Identify a table by its `primaryKey` array, which all definitions derived from it share.
    const nameOf = ({ primaryKey }: Table) => names.find((other) => definitionOf(other)?.primaryKey === primaryKey);
    const references = (definitionOf(name)?.references ?? [])
      .map(({ fields, to }) => ({ fields, table: to === undefined ? name : nameOf(to() as Table) }))
      // Shortest first, so that a field links to its own reference rather than to a composite one that includes it.
      .sort((a, b) => a.fields.length - b.fields.length);
    return (row) => {
      const links = references.flatMap(({ fields, table }) => {
        const parts = fields.map((field) => getOwn(row, field) ?? null);
        return table === undefined || parts.includes(null) ? [] : [{ fields, table, key: keyToText(parts) }];
      });
      return links.length === 0 ? {} : { links };
    };
  });
}
