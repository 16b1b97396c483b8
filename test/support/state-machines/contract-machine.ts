import * as t from 'io-ts';

import { table } from '../../../src/entries/index.js';
import { commandOn, Rejection } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { sessionTables } from '../../../src/entries/server.js';

const tables = {
  things: table(t.strict({ id: t.string, n: t.Int, at: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } }),
};
const command = commandOn(tables);

type Options = { contiguous?: boolean; stateHash?: boolean; lineage?: string };

/**
 * A state machine that uses sequences, random numbers, times and rejections.
 *
 * @param fault returns a number that is added to a column, to make the machine non-deterministic
 */
export function create(fault: () => number = () => 0, options: Options = {}) {
  return createFsm({
    tables: { ...tables, ...sessionTables() },
    onInvalid: 'skip',
    ...options,
    commands: {
      add: command(t.strict({ id: t.string, tags: t.array(t.string) }), (tx, { id, tags }, { at }) => {
        tx.things.insert({ id, n: tx.nextId('things') + tags.length, at: at + fault() });
        return { id, random: tx.random() };
      }),
      drop: command(t.strict({ id: t.string }), (tx, { id }) => {
        if (!tx.things.delete(id)) throw new Rejection('NotThere', `there is no ${id}`, { size: tx.things.size });
      }),
    },
  });
}

/** A state machine that behaves differently in each process. */
export function createWithPid() {
  return create(() => process.pid);
}
