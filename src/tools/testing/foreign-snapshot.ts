import * as t from 'io-ts';

import { table } from '../../core/facade.js';
import { commandOn } from '../../commands/define-command.js';
import { createFsm } from '../../fsm/create-fsm.js';
import { readAll } from '../../fsm/replicated-fsm.js';
import type { StateMachine } from '../../fsm/types.js';

const TABLE = 'tableOfAnotherProgram';

/** The snapshot of a machine with one entry, and with a table that the machine under test does not define. */
export async function foreignSnapshot({ lineage, hasRow }: { lineage: string; hasRow: boolean }): Promise<Uint8Array> {
  const tables = { [TABLE]: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
  const fill = commandOn(tables)(t.null, (tx) => void (hasRow && tx[TABLE].put({ id: 1 })));
  using machine = createFsm({ tables, lineage, commands: { fill } });
  machine.apply({ index: 1, term: 1, data: machine.encode('fill', null) });
  return await bytesOf(machine);
}

export async function bytesOf(machine: Pick<StateMachine, 'snapshot'>): Promise<Uint8Array> {
  const snapshot = machine.snapshot();
  return readAll(snapshot.persist()).finally(() => snapshot.release());
}
