import * as t from 'io-ts';

import { commandOn, Rejection } from 'memoir/commands';
import { createFsm } from 'memoir/fsm';

import { STATUSES } from '../peers/rows.js';
import { idOf } from '../tasks/rows.js';
import { Task, tasksTable } from '../tasks/store.js';

const tables = { tasks: tasksTable() };
const command = commandOn(tables);

/** The same state machine as in `go/main.go`. */
const definitions = {
  tables,
  commands: {
    create: command(Task, (tx, row) => tx.tasks.insert(row).id),
    move: command(t.strict({ id: t.string, status: t.string, priority: t.number }), (tx, { id, ...to }) => {
      if (tx.tasks.getOrThrow(id).status === 'aborted') throw new Rejection('Aborted', id);
      return tx.tasks.update(id, to).priority;
    }),
  },
} as const;

export function machine() {
  const fsm = createFsm(definitions);
  for (const data of fsm.setupEntries({ at: 0 })) fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  return fsm;
}
export type Machine = ReturnType<typeof machine>;

/** The i-th move. It changes a pseudo-random row. */
export function moveOf(i: number, rows: number): { id: string; status: string; priority: number } {
  return { id: idOf((i * 7919) % rows), status: STATUSES[i % STATUSES.length]!, priority: (i * 31) % 1000 };
}
