import * as t from 'io-ts';
import { Subject } from 'rxjs';

import { commandOn } from '../../../src/entries/commands.js';
import { table, type CheckableStore } from '../../../src/entries/index.js';
import { buildFsm } from '../../../src/fsm/create-fsm.js';
import type { AnyFsmOptions } from '../../../src/fsm/fsm-options.js';
import type { NodeMachine } from '../../../src/fsm/host/state/node-machines.js';
import { nodeStore } from '../../../src/fsm/host/state/node-store.js';
import type { ReplicatedFsm } from '../../../src/fsm/replicated-fsm.js';

const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
export const tables = { notes, tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const command = commandOn(tables);
const commands = {
  task: command(t.string, (tx, id) => void tx.tasks.insert({ id })),
  note: command(t.string, (tx, id) => void tx.notes.insert({ id })),
};
const tasksWithOwner = table(t.intersection([t.strict({ id: t.string }), t.partial({ owner: t.string })]), {
  primaryKey: 'id',
});
const NEXT = { tables: { notes, tasks: tasksWithOwner } };

function apply(fsm: ReplicatedFsm, name: string, ...ids: readonly string[]): void {
  for (const id of ids) fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data: fsm.encode(name, id) });
}

/** The machines of a node in memory. */
export function fakeNode() {
  const errors: unknown[] = [];
  const machine = (options: object = {}): ReplicatedFsm =>
    buildFsm({
      tables,
      commands,
      onError: (error: unknown) => errors.push(error),
      ...options,
    } as unknown as AnyFsmOptions);
  let retiring = new AbortController();
  const running = (fsm: ReplicatedFsm) => ({ fsm, closing: retiring.signal }) as NodeMachine;
  const machines = { current: running(machine()), replacements: new Subject<NodeMachine>() };
  const retire = (): void => {
    retiring.abort();
    machines.current.fsm.close();
  };
  const install = (fsm: ReplicatedFsm): void => {
    retire();
    retiring = new AbortController();
    machines.replacements.next((machines.current = running(fsm)));
  };
  const converted = async (source = machines.current.fsm): Promise<ReplicatedFsm> => {
    const next = machine(NEXT);
    const snapshot = source.snapshot();
    await next.restore(snapshot.persist());
    snapshot.release();
    return next;
  };
  return {
    store: nodeStore(machines, { has: () => false } as never) as unknown as CheckableStore<typeof tables>,
    errors,
    machine,
    retire,
    install,
    converted,
    run: (name: string, ...ids: readonly string[]) => apply(machines.current.fsm, name, ...ids),
    activate: async () => install(await converted()),
    /** Installs the snapshot of a machine that has three batches. */
    async installAhead(isSameLineage: boolean) {
      const ahead = machine(isSameLineage ? { lineage: machines.current.fsm.store.lineage } : {});
      apply(ahead, 'task', 'x', 'y', 'z');
      install(await converted(ahead));
    },
    close() {
      retire();
      machines.replacements.complete();
    },
  };
}
