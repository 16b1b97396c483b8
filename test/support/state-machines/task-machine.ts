import * as t from 'io-ts';

import { table } from '../../../src/entries/index.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm, type Entry } from '../../../src/entries/fsm.js';

const Task = t.strict({ id: t.string, done: t.boolean, at: t.number });
export const tables = { tasks: table(Task, { primaryKey: 'id', indexes: { byDone: ['done'] } }) };
export const Id = t.strict({ id: t.string });
export const command = commandOn(tables);

interface Options {
  readonly onInvalid?: 'halt' | 'skip';
  readonly contiguous?: boolean;
  /** The number of retained batches. */
  readonly keep?: number;
  readonly onError?: (error: unknown) => void;
}

/** A state machine with tasks. `complete` rejects the task `never`, and throws a TypeError for the task `odd`. */
export function taskMachine({ keep, ...options }: Options = {}) {
  return createFsm({
    tables,
    ...options,
    ...(keep !== undefined && { keep: { batches: keep } }),
    lineage: 'cluster',
    commands: {
      create: command(Id, (tx, { id }, { at }) => tx.tasks.insert({ id, done: false, at }).id),
      complete: command(Id, (tx, { id }, { index }) => {
        tx.tasks.update(id, { done: true });
        if (id === 'never') throw new Rejection('Never', 'not this one', { index });
        if (id === 'odd') throw new TypeError('odd');
        return tx.nextId('completions');
      }),
      look: command(Id, (tx, { id }) => tx.tasks.get(id)?.done),
    },
  });
}
export type TaskMachine = ReturnType<typeof taskMachine>;

/** An entry with a command. By default, its time is 10 ms per index. */
export function entryOf(
  fsm: TaskMachine,
  index: number,
  name: 'create' | 'complete' | 'look',
  id: string,
  at = index * 10,
): Entry {
  return { index, term: 1, data: fsm.encode(name, { id }, { at }) };
}
