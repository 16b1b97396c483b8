import { digestOfTable, type TableHistory } from '../../protocol/definitions.js';
import type { Policy } from '../access/policy.js';
import { invalidDefinition, type TableDefinition } from '../../../core/facade.js';

/** A table of the server, as it is compared with that of a client. */
export interface ServedDefinition {
  readonly name: string;
  readonly table: TableDefinition;
  readonly digest: string;
  readonly history: TableHistory;
  /** `target` is undefined if that table is not served. */
  readonly references: readonly {
    readonly name: string;
    readonly fields: readonly string[];
    readonly target: string | undefined;
  }[];
}

/** Only the tables with rules, so that no answer depends on the names or definitions of the others. */
export type ServedDefinitions = ReadonlyMap<string, ServedDefinition>;

/** @param like the result for another store with the same definitions, which is reused */
export function servedDefinitions({ tables, allTables }: Policy, like?: ServedDefinitions): ServedDefinitions {
  // Identify a table by its `primaryKey` array, which all definitions derived from it share.
  const nameOf = (target: unknown): string | undefined =>
    [...tables].find(([, { primaryKey }]) => primaryKey === (target as TableDefinition | undefined)?.primaryKey)?.[0];
  const definitions = Array.from(tables, ([name, table]): ServedDefinition => {
    const history = withNestedNames(table, allTables);
    if (like !== undefined) return { ...like.get(name)!, table, history };
    const references = table.references.map((one) => ({ ...one, target: one.to ? nameOf(one.to()) : name }));
    return { name, table, digest: digestOfTable(table), history, references };
  });
  return new Map(definitions.map((one) => [one.name, one]));
}

/** Clients see no `migrate` steps, so only `version` tells which of them a page knows. @throws `DefinitionInvalid` */
export function checkVersions(definitions: ServedDefinitions): void {
  for (const { name, table, history } of definitions.values()) {
    if (history.version === 1 || table.version !== undefined || table.foldedFrom !== undefined) continue;
    throw invalidDefinition(
      `tables.${name}.version`,
      `is missing, although ${name} has \`migrate\` steps, so a cached page of an older release could misread its ` +
        `rows: pass \`version: ${history.version}\` to its \`table\``,
    );
  }
}

/** The history of a table, in which the fields that `topN` copies have the former names of the source's fields. */
function withNestedNames(table: TableDefinition, all: Policy['allTables']): TableHistory {
  const own = historyOf(table);
  const { nests } = table;
  if (nests === undefined) return own;
  const source = historyOf(all.get(nests.table) ?? nests.definition);
  return {
    ...own,
    formerNamesOf(path) {
      if (path.length > 1 && path[0] === nests.field) return source.formerNamesOf(path.slice(1));
      return (nests.repeated.includes(path[0]!) ? source : own).formerNamesOf(path);
    },
  };
}

/** A table that was added at run time, or to a store of `memoir/core`, has only the aliases of its definition. */
export function historyOf({ history, aliases, shape }: TableDefinition): TableHistory {
  const fields = shape.kind === 'record' ? shape.fields : [];
  const formerNamesOf = (path: readonly string[]): readonly string[] =>
    fields.find(({ name }) => name === path.join('.'))?.aliases ?? [];
  return history?.() ?? { version: 1, formerNames: aliases, formerNamesOf };
}
