import { digestOfTable } from '../../protocol/definitions.js';
import type { Policy, ServedTable } from '../access/policy.js';
import type { ServerParts } from '../route.js';
import { tableHistory, type TableHistory } from './table-history.js';

/** A table of the server, as it is compared with that of a client. */
export interface ServedDefinition {
  readonly name: string;
  readonly table: ServedTable;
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

export function servedDefinitions(store: ServerParts['store'], { tables }: Policy): ServedDefinitions {
  // A table and all definitions that a store derives from it have the same list as their primary key.
  const nameOf = (target: unknown): string | undefined =>
    [...tables].find(([, { primaryKey }]) => primaryKey === (target as ServedTable | undefined)?.primaryKey)?.[0];
  const definitions = Array.from(tables, ([name, table]): ServedDefinition => {
    const references = table.references.map((one) => ({ ...one, target: one.to ? nameOf(one.to()) : name }));
    return { name, table, digest: digestOfTable(table), history: tableHistory(store, name), references };
  });
  return new Map(definitions.map((one) => [one.name, one]));
}
