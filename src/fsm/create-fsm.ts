import { createStore, type Projection, type TablesOf } from '../store/facade.js';
import type { EventSchemas, NoEvents, Tables } from '../core/facade.js';
import type { Commands } from '../commands/command-types.js';
import type { AnyFsmOptions, FsmOptions } from './fsm-options.js';
import { planMachine } from './plan-machine.js';
import { ReplicatedFsm } from './replicated-fsm.js';
import type { Fsm } from './types.js';

/**
 * Creates a deterministic state machine for a replicated log, such as that of Raft. All nodes that have applied the
 * same entries have the same state, answers, history and hash.
 *
 * `snapshot()` captures the state immediately. Its `persist()` yields the bytes while later entries are applied; call
 * `release()` afterwards. Store the bytes before you truncate your log. `restore(bytes)` replaces the state and
 * discards the history; a damaged snapshot changes nothing.
 *
 * If two machines disagree on `stateHash(index)`, `bisect(a, b)` finds the entry where they diverged. To erase a row,
 * change it with a command, take a snapshot, and truncate your log.
 *
 * A machine halts at an entry that it cannot apply, because skipping it would cause divergence: see `apply`. It
 * also halts if its definitions differ from those that `setupEntries()` has recorded, or if its state hash differs from
 * that of an entry's proposer.
 *
 * If your tables have rows that expire, a machine deletes the expired rows only when it applies an entry. In an idle
 * cluster, expired rows therefore stay. To delete them on time, periodically propose a command that does nothing.
 *
 * To serve a machine over HTTP, add `sessionTables()` to its tables, and give `serve` a `propose` function that appends
 * bytes to your log and returns the whole result of `apply`. `simulateCluster` of `memoir/testing` tests machines under
 * lost messages, partitions and crashes.
 *
 * A machine has no option `retired`: to keep the values of a field, keep its definition.
 *
 * To move to `openNode`, start a new cluster with the same definitions, and give a snapshot to `node.restore`.
 *
 * @param options tables, commands, and store options; see {@link FsmOptions}
 * @returns an empty state machine at index 0
 * @throws `DefinitionInvalid` if a table, a command or another definition is invalid
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn, Rejection } from 'memoir/commands';
 * import { createFsm } from 'memoir/fsm';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, done: t.boolean }), { primaryKey: 'id' }) };
 * const command = commandOn(tables);
 * const fsm = createFsm({
 *   tables,
 *   commands: {
 *     createTask: command(t.strict({ id: t.string }), (tx, { id }) => void tx.tasks.insert({ id, done: false })),
 *     completeTask: command(t.strict({ id: t.string }), (tx, { id }) => {
 *       if (tx.tasks.getOrThrow(id).done) throw new Rejection('TaskDone', `the task ${id} is already done`);
 *       return tx.tasks.update(id, { done: true });
 *     }),
 *   },
 * });
 * const done = fsm.encode('completeTask', { id: 't1' });
 * fsm.apply({ index: 3, term: 1, data: fsm.encode('createTask', { id: 't1' }) });
 * console.log(fsm.apply({ index: 4, term: 1, data: done }).status); // accepted
 * console.log(fsm.apply({ index: 6, term: 2, data: done }).status); // rejected
 * console.log(fsm.appliedIndex, fsm.store.head, fsm.store.now().tasks.get('t1')); // 6 3 { id: 't1', done: true }
 * ```
 */
export function createFsm<
  const S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  const E extends EventSchemas = NoEvents,
  const P extends readonly Projection[] = readonly [],
>(options: FsmOptions<S, C, E, P>): Fsm<S & TablesOf<P>, C, E> {
  const { storeOptions, complete } = planMachine(options as unknown as AnyFsmOptions);
  return new ReplicatedFsm(complete(createStore(storeOptions))) as unknown as Fsm<S & TablesOf<P>, C, E>;
}
