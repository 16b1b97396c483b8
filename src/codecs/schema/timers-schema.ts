// Every store with events has the table of timers, but its stored schemas have it only from the first timer on. It
// belongs to no release: the history of the schema does not have it, so nothing can rename or drop it.

import { systemTable, type KeyedTable } from './table-roles.js';

export function isTimersTable(table: KeyedTable): boolean {
  return systemTable(table)?.role.owner === 'timers';
}

export function withoutTimers<T extends KeyedTable>(tables: readonly T[]): readonly T[] {
  return tables.filter((table) => !isTimersTable(table));
}
