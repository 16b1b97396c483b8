import * as t from 'io-ts';

import { table, type Projection, type Tables } from '../../../src/entries/index.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm, type FsmOptions, type FsmSnapshot } from '../../../src/entries/fsm.js';
import { concat } from '../async/async-iterables.js';

const Row = t.strict({ id: t.string, n: t.number });
export const tables = { rows: table(Row, { primaryKey: 'id' }) };
export const command = commandOn(tables);

type Options = Partial<
  Omit<FsmOptions<Tables, never>, 'tables' | 'commands' | 'projections'> & {
    readonly projections: readonly Projection[];
  }
>;

/** A state machine with one table and one command. Its type does not include the tables of projections. */
export function machine(options: Options = {}) {
  return createFsm({
    tables,
    ...(options as object),
    commands: { put: command(Row, (tx, row) => void tx.rows.put(row)) },
  });
}

export type RowMachine = ReturnType<typeof machine>;

/** Applies an entry that puts a row. Its time equals its index. */
export function put(fsm: RowMachine, index: number, id: string, n = index) {
  return fsm.apply({ index, term: 1, data: fsm.encode('put', { id, n }, { at: index }) });
}

/** The bytes of a snapshot. */
export async function bytesOf(fsm: { snapshot(): FsmSnapshot }): Promise<Uint8Array> {
  const snapshot = fsm.snapshot();
  const bytes = await concat(snapshot.persist());
  snapshot.release();
  return bytes;
}
