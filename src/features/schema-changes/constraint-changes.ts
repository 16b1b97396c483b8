import type { TableDefinition } from '../../codecs/definitions/table.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { TableReference } from '../references/references.js';
import { changeOf, type ReleaseChange } from './release-changes.js';

interface Constraints {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly references: { readonly all: readonly TableReference[] };
}

const NOTE = 'the older release does not check it, and this one refuses to open a log with rows that violate it';

/**
 * The new references and unique indexes that the older release can violate. The log records neither, so they are known
 * to be new only if they have a new table or field.
 */
export function constraintChanges(mapping: SchemaMapping, { definitions, references }: Constraints): ReleaseChange[] {
  const tables = storedTables(mapping);
  const added = references.all
    .filter(({ table, target, fields, existing }) => {
      if (existing === 'report') return false;
      const own = tables.get(table);
      if (!tables.has(target)) return own !== undefined && fields.every(own.isFilled);
      return own === undefined || fields.some(own.isNew);
    })
    .map(({ table, name }) => `the reference ${table}.${name}`);
  for (const [table, { isNew, isFilled }] of tables)
    for (const { name, unique, named } of definitions.get(table)!.indexes)
      if (unique && named.some(isNew) && named.some(isFilled)) added.push(`the unique index ${table}.${name}`);
  return added.map((what) => changeOf(`adds ${what}`, 'limited', NOTE));
}

interface StoredTable {
  readonly isNew: (field: string) => boolean;
  /** True if the rows that the older release inserts can have a value in a field. */
  readonly isFilled: (field: string) => boolean;
}

/** The tables that the older release writes, by their present names. */
function storedTables(mapping: SchemaMapping): ReadonlyMap<string, StoredTable> {
  const tables = new Map<string, StoredTable>();
  for (const old of mapping.written.tables) {
    const now = mapping.tableOf(old.name);
    if (now === undefined || now.isDerived === true) continue;
    const writer = mapping.asWritten(old);
    const reader = mapping.asDefined(now);
    const stored = Array.from(writer.root.fields.values(), (position) => writer.idAt(position));
    const fields = [...reader.root.fields.values()];
    const added = fields.filter((position) => !reader.idsAt(position).some((id) => stored.includes(id)));
    const empty = added.filter((position) => reader.defaultAt(position) === undefined);
    tables.set(now.name, {
      isNew: (field) => added.some(({ name }) => name === field),
      isFilled: (field) => !empty.some(({ name }) => name === field),
    });
  }
  return tables;
}
