// True for the timers table. Every store with events has it, but stored schemas list it only once a timer was set. It
// is not part of the schema history, so no release can rename or drop it.

import { systemTable, type KeyedTable } from './table-roles.js';

export function isTimersTable(table: KeyedTable): boolean {
  return systemTable(table)?.role.owner === 'timers';
}

export function withoutTimers<T extends KeyedTable>(tables: readonly T[]): readonly T[] {
  return tables.filter((table) => !isTimersTable(table));
}
