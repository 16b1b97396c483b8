/** What all nodes run alike: tasks that time out unless they are finished in time. */
import * as t from 'io-ts';
import { schedule, table, unschedule } from 'memoir';
import { commandOn, Rejection } from 'memoir/commands';
import { sessionTables } from 'memoir/server';

const Task = t.strict({ id: t.string, state: t.keyof({ running: null, finished: null, timedOut: null }) });

export const tables = { tasks: table(Task, { primaryKey: 'id' }), ...sessionTables() };
export const events = { TaskOverdue: t.strict({ id: t.string }) };

const command = commandOn(tables, events);

export const commands = {
  start: command(
    t.strict({ id: t.string, timeoutMs: t.number }),
    (tx, { id, timeoutMs }) => {
      schedule(tx, 'TaskOverdue', { id }, { at: tx.at + timeoutMs, key: id });
      return tx.tasks.insert({ id, state: 'running' });
    },
    { allow: true },
  ),
  finish: command(
    t.string,
    (tx, id) => {
      if (tx.tasks.get(id)?.state !== 'running') throw new Rejection('NotRunning', `${id} is not running`);
      unschedule(tx, id);
      return tx.tasks.update(id, { state: 'finished' });
    },
    { allow: true },
  ),
  // An effect can be repeated, so this must be harmless the second time.
  timeOut: command(t.string, (tx, id) => {
    if (tx.tasks.get(id)?.state === 'running') tx.tasks.update(id, { state: 'timedOut' });
  }),
};
