import type { Link } from '../../../query/facade.js';
import type { TableDefinition } from '../../../core/facade.js';
import type { Policy } from './policy.js';

/** A table whose primary key is among the values of a link. */
export interface LinkedKey {
  readonly table: string;
  /** For each field of the primary key, the index of its value. */
  readonly indexes: readonly number[];
}

/** What the definitions say about a link. */
export interface LinkKeys {
  /** The keys within the link's values: the keys of its two tables, and those that their references lead to. */
  readonly keys: readonly LinkedKey[];
  /** Set if the link leads to a row by its primary key. */
  readonly target: LinkedKey | undefined;
  /** True if the link leads to a row by a unique index. */
  readonly isUnique: boolean;
  /** True if the link leads back along the only reference that the related rows have to the source. */
  readonly leadsToChildren: boolean;
}

export function linkKeys({ allTables }: Policy, source: string, link: Link): LinkKeys {
  const referencesOf = (name: string) =>
    allTables.get(name)!.references.map(({ fields, to }) => ({ fields, table: to ? nameOf(allTables, to()) : name }));
  const keysOf = (name: string, linked: readonly string[]): LinkedKey[] =>
    [{ table: name, fields: allTables.get(name)!.primaryKey }, ...referencesOf(name)].flatMap(({ table, fields }) =>
      table !== undefined && isWithin(fields, linked) ? { table, indexes: indexesOf(fields, linked) } : [],
    );
  const { primaryKey, indexes } = allTables.get(link.table)!;
  const related = keysOf(link.table, link.key);
  const keys = new Map([...keysOf(source, link.from), ...related].map((key) => [JSON.stringify(key), key]));
  const parents = referencesOf(link.table).filter(({ table }) => table === source);
  return {
    keys: [...keys.values()],
    target: isWithin(primaryKey, link.key) ? related[0] : undefined,
    isUnique: indexes.some(({ unique, named }) => unique && named.length > 0 && isWithin(named, link.key)),
    leadsToChildren: link.table !== source && parents.length === 1 && isWithin(parents[0]!.fields, link.key),
  };
}

/** The key that is among the values of a link. */
export function keyIn(values: readonly unknown[], { indexes }: LinkedKey): unknown[] {
  return indexes.map((index) => values[index]);
}

/** Finds the name of a table by the identity of its `primaryKey` array, which derived definitions share. */
function nameOf(tables: Policy['allTables'], target: unknown): string | undefined {
  return [...tables].find(
    ([, { primaryKey }]) => primaryKey === (target as TableDefinition | undefined)?.primaryKey,
  )?.[0];
}

function isWithin(fields: readonly string[], all: readonly string[]): boolean {
  return fields.every((field) => all.includes(field));
}

function indexesOf(fields: readonly string[], all: readonly string[]): number[] {
  return fields.map((field) => all.indexOf(field));
}
