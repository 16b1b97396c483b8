// Every store with events has the table of timers, but its stored schemas have it only from the first timer on. It
// belongs to no release: the history of the schema does not have it, so nothing can rename or drop it.

export const TIMERS_TABLE = 'memoir.timers';

/** The field with its primary key, which tells it from a program's own table of the same name. */
export const TIMER_KEY = 'timerKey';

/** Counts how often a timer was set. A state without this sequence has never had a timer. */
export const TIMERS_SEQUENCE = 'memoir.timers';

interface KeyedTable {
  readonly name: string;
  readonly primaryKey: readonly string[];
}

export function isTimersTable({ name, primaryKey }: KeyedTable): boolean {
  return name === TIMERS_TABLE && primaryKey[0] === TIMER_KEY;
}

export function withoutTimers<T extends KeyedTable>(tables: readonly T[]): readonly T[] {
  return tables.filter((table) => !isTimersTable(table));
}
