import type { MachineSetup } from '../store/facade.js';
import {
  createStore,
  MACHINE,
  type MachineSettings,
  type Projection,
  type Sampling,
  type Store,
  type StoreOptions,
  type TablesOf,
} from '../store/facade.js';
import { json, MemoirError, type EventSchemas, type NoEvents, type Tables } from '../core/facade.js';
import { CommandGuard } from './command-guard.js';
import type { AnyCommand } from '../commands/command-types.js';
import { EntryApplier, type OnInvalid } from './entry-applier.js';
import { ReplicatedFsm } from './replicated-fsm.js';
import { SETUP_COMMANDS, setupCommands } from './setup.js';
import type { Commands } from '../commands/command-types.js';
import type { Fsm } from './types.js';

/** Options of a state machine: those of a store, and commands. */
export interface FsmOptions<
  S extends Tables,
  C extends Commands<S & TablesOf<P>, E>,
  E extends EventSchemas = NoEvents,
  P extends readonly Projection[] = readonly [],
> extends Omit<
  StoreOptions<S, E>,
  | 'clock'
  | 'snapshot'
  | 'stateHash'
  | 'projections'
  | 'effects'
  | 'environment'
  | 'upgrades'
  | 'expiry'
  | 'clockJumpMax'
  | 'timers'
  | 'importing'
> {
  /** The commands by name, defined with `commandOn`. */
  readonly commands: C;
  /** Projections of what the commands write, as defined with `projection`. They are the same on every node. */
  readonly projections?: P;
  /** What to do with an unknown or invalid command: `halt` (the default) or `skip`. Use the same value on all nodes. */
  readonly onInvalid?: OnInvalid;
  /** Treats a gap between indexes as an error, for logs that deliver every entry; false by default. */
  readonly contiguous?: boolean;
  /** Runs every nth command and fold twice, and halts with `ImpureFold` if the results differ. */
  readonly checkPurity?: Sampling;
  /** Maintains the state hash, for `stateHash` and `bisect`; true by default. */
  readonly stateHash?: boolean;
}

/**
 * Creates a deterministic state machine for a replicated log, such as that of Raft. All nodes that have applied the
 * same entries have the same state, answers, history and hash.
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
  const { commands, onInvalid = 'halt', contiguous = false, stateHash = true, ...rest } = options;
  const invalid = (problem: string): MemoirError => new MemoirError('DefinitionInvalid', problem);
  if (typeof commands !== 'object' || (commands as unknown) === null || Object.keys(commands).length === 0)
    throw invalid('commands must be an object with at least one command');
  if (!['halt', 'skip'].includes(onInvalid)) throw invalid(`onInvalid must be 'halt' or 'skip', got ${onInvalid}`);
  if ('clock' in rest) throw invalid('a state machine has no option clock: it takes the time from its entries');
  if ('expiry' in rest || 'clockJumpMax' in rest)
    throw invalid('a state machine has no options for expiry: rows expire by the time of its entries');
  if ('timers' in rest) throw invalid('a state machine has no option timers: its leader proposes timerEntries()');
  if ('importing' in rest) throw invalid('a state machine has no option importing: pass `at` to encode()');
  if ('snapshot' in rest) throw invalid('a state machine has no option snapshot: call restore() instead');
  if ('effects' in rest)
    throw invalid(
      'a state machine has no option effects, because every node would run them: on the leader, follow the events of ' +
        '`fsm.store`, and record by a command what is done',
    );
  if ('environment' in rest) throw invalid('a state machine has no option environment: leave it out');
  if ('upgrades' in rest) {
    const advice = 'keep the old tables until a command has moved their rows, at the same entry on every node';
    throw invalid(`a state machine has no option upgrades: ${advice}`);
  }
  if (typeof options.idWindow === 'number' && options.idWindow < 1)
    throw invalid(`idWindow must be 1 or more, got ${options.idWindow}: a snapshot stores its index as the last id`);
  const reserved = SETUP_COMMANDS.find((name) => Object.hasOwn(commands, name));
  if (reserved !== undefined) throw invalid(`every state machine has a command ${reserved}: choose another name`);
  let now = 0;
  const guard = new CommandGuard();
  const { store, setup } = createMachineStore({ ...rest, stateHash, clock: () => now }, guard);
  const applier = new EntryApplier({
    store,
    guard,
    setup,
    commands: new Map(Object.entries<unknown>({ ...commands, ...setupCommands(setup) })) as ReadonlyMap<
      string,
      AnyCommand
    >,
    codec: options.codec ?? json,
    onInvalid,
    contiguous,
    development: options.mode !== 'production',
    purityCheckEvery: options.checkPurity?.every ?? 0,
    setTime: (at) => void (now = at),
  });
  const commandNames = Object.keys(commands);
  return new ReplicatedFsm({ store, applier, guard, setup, commandNames }) as unknown as Fsm<S & TablesOf<P>, C, E>;
}

function createMachineStore(
  options: StoreOptions<Tables, EventSchemas>,
  guard: CommandGuard,
): { readonly store: Store<Tables>; readonly setup: MachineSetup } {
  let setup: MachineSetup | undefined;
  const machine: MachineSettings = {
    halt: guard.halt.bind(guard),
    // Without the option, each node has a random lineage, which a command must not see in a page token.
    lineage: options.lineage === undefined ? 'commands' : undefined,
    attach: (given) => void (setup = given),
  };
  // With tables that this code does not define, a restored node would differ from one that has applied all entries.
  const all = {
    idWindow: 1,
    drop: 'all',
    ...options,
    expiry: 'transactions',
    timers: 'manual',
    [MACHINE]: machine,
  } as const;
  return { store: createStore(all), setup: setup! };
}
