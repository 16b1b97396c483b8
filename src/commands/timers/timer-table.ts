import * as t from 'io-ts';

import { definitionOf, plainTable, type TableDefinition } from '../../codecs/definitions/table.js';
import type { Table } from '../../codecs/definitions/table-types.js';
import { systemTableOf, TIMER_KEY, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { PARKED_INDEX, WAITING_INDEX, type TimerRow } from './timer-row.js';

const TimerCodec = t.strict({
  [TIMER_KEY]: t.string,
  at: t.number,
  type: t.string,
  data: t.UnknownRecord,
  stream: t.union([t.string, t.undefined]),
  repeat: t.union([t.number, t.string, t.undefined]),
  parked: t.union([t.strict({ at: t.number, error: t.string }), t.undefined]),
  meta: t.UnknownRecord,
  version: t.number,
  offset: t.number,
  serial: t.number,
});

const inOrder = ['at', 'serial'];

let own: Table | undefined;

/**
 * memoir stores each timer as a row in an internal table, so snapshots, replicas, past states and undo handle timers
 * like any other rows. That table appears in a store's files only after the store has scheduled its first timer.
 */
export function timersTable(): Table {
  own ??= plainTable(TimerCodec, {
    primaryKey: TIMER_KEY,
    indexes: {
      [WAITING_INDEX]: { on: inOrder, where: ({ parked }: TimerRow) => parked === undefined },
      [PARKED_INDEX]: { on: inOrder, where: ({ parked }: TimerRow) => parked !== undefined },
    },
  });
  return own;
}

/** Adds the table of timers to those of a store. A program with a table of that name keeps it, and has no timers. */
export function withTimerTable(
  definitions: ReadonlyMap<string, TableDefinition>,
): ReadonlyMap<string, TableDefinition> {
  if (definitions.has(TIMERS_TABLE)) return definitions;
  return new Map([...definitions, [TIMERS_TABLE, definitionOf(TIMERS_TABLE, timersTable())]]);
}

/** Undefined if the store cannot have timers. */
export function timerTableIn(tables: Engine['tables']): TableState | undefined {
  const table = tables.get(TIMERS_TABLE);
  return systemTableOf(table) && table;
}
