import { aliasesAt } from '../../protocol/field-aliases.js';
import { tableOf } from '../access/policy.js';
import type { ServerParts } from '../route.js';

/** What a store knows about earlier releases of a table. */
export interface TableHistory {
  /** It changes with each `migrate` step. */
  readonly version: number;
  readonly formerNames: readonly string[];
  /** @param path the present names of a field and of those around it; lists, maps and unions have no step in it */
  readonly formerNamesOf: (path: readonly string[]) => readonly string[];
}

export function tableHistory(store: ServerParts['store'], table: string): TableHistory {
  const { aliases, shape, isMigrated } = store.read((view) => tableOf(view, table));
  return {
    // A definition tells only whether there are steps.
    version: isMigrated === true ? 2 : 1,
    formerNames: aliases,
    formerNamesOf: (path) => aliasesAt(shape, path),
  };
}
