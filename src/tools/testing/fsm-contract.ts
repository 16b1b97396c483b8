import type * as fastCheck from 'fast-check';
import type { Arbitrary, ArrayConstraints, Parameters } from 'fast-check';
import type { Commands, InputOf } from '../../commands/command-types.js';
import { COMMAND_NAMES } from '../../fsm/replicated-fsm.js';
import type { Fsm } from '../../fsm/types.js';
import {
  MemoirError,
  skippedField,
  type EventSchemas,
  type NoEvents,
  type Skipped,
  type Tables,
} from '../../core/facade.js';
import { FsmChecks, type CommandLog, type AnyFsm } from './fsm-checks.js';
import type { OtherProcess } from './other-process.js';

/** Options of `fsmContract`. */
export interface FsmContractOptions<S extends Tables, C extends Commands<S, E>, E extends EventSchemas = NoEvents> {
  /** Creates a new, empty machine. Machines must not share anything. */
  readonly create: () => Fsm<S, C, E>;
  /** Arbitraries of fast-check for the inputs, by command. Commands without one are not tested: see `skipped`. */
  readonly commands: { readonly [N in keyof C]?: Arbitrary<InputOf<C[N]>> };
  /** The number of random logs that each check tries. Default: 50. */
  readonly runs?: number;
  /** Maximum entries per log. Default: 30. */
  readonly entriesMax?: number;
  /** Whether logs skip indexes. Default: true. Use false for machines with `contiguous: true`, which refuse gaps. */
  readonly gaps?: boolean;
  /** The seed from the message of a failure, to reproduce it. */
  readonly seed?: number;
  /** Where another process finds `create`. Adds a check that replays logs in a new process. Node only. */
  readonly otherProcess?: OtherProcess;
}

/** One test of `fsmContract` or `byteLogContract`. Pass its `name` and `run` to your test runner. */
export interface Check {
  readonly name: string;
  /** Resolves if the property holds. @throws (rejects) an `Error` with the seed, the shrunk log and the difference */
  readonly run: () => Promise<void>;
  /** The commands that the check does not run, because they have no arbitrary. */
  readonly skipped?: readonly Skipped[];
}

/**
 * Checks that your state machine is deterministic, so that all nodes of a cluster agree. The same log must lead to the
 * same answers and states at any time, in batches, with repeated entries, with gaps, from snapshots, and without
 * history. A snapshot must have the state of its index, and a restore must replace everything, or refuse a foreign
 * snapshot. A backup must start a new log, an id must run once, other definitions must halt the machine, and invalid
 * bytes must do no harm.
 *
 * Each log begins with the machine's `setupEntries()`, and states are compared by their hashes. It needs fast-check 4
 * or 5, but no test runner: each check is a name and a function.
 *
 * A failure names the seed, the shortest failing log that was found, and the first entry that differs.
 *
 * @param options `create`, arbitraries by command, and limits; see {@link FsmContractOptions}
 * @returns the checks
 * @throws `OptionInvalid` if the machines have no state hashes
 *
 * @example
 * ```ts
 * import * as fc from 'fast-check';
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { createFsm } from 'memoir/fsm';
 * import { fsmContract } from 'memoir/testing';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, n: t.Int }), { primaryKey: 'id' }) };
 * const command = commandOn(tables);
 * const create = () =>
 *   createFsm({
 *     tables,
 *     commands: {
 *       add: command(t.strict({ id: t.string }), (tx, { id }) => tx.tasks.insert({ id, n: tx.nextId('n') }).n),
 *     },
 *   });
 * const checks = fsmContract({ create, commands: { add: fc.record({ id: fc.constantFrom('a', 'b') }) }, runs: 5 });
 * for (const { run } of checks) await run(); // in a test: for (const { name, run } of checks) it(name, run);
 * ```
 */
export function fsmContract<S extends Tables, C extends Commands<S, E>, E extends EventSchemas = NoEvents>(
  options: FsmContractOptions<S, C, E>,
): readonly Check[] {
  const { create, otherProcess, runs = 50, gaps = true, seed } = options;
  const checks = new FsmChecks(create as unknown as () => AnyFsm, gaps);
  using machine = create();
  checkHasStateHash(machine);
  const skipped = skippedField(untestedCommands(machine, options.commands));
  const check = (name: string, holds: (log: CommandLog) => Promise<void> | void, isSlow = false): Check => ({
    name,
    ...skipped,
    run: async () => {
      // fast-check 5 has no default export. It keeps `asyncProperty`, which version 4 needs, as an alias.
      const fc = await import('fast-check');
      const { commands, entriesMax = 30 } = options as unknown as AnyOptions;
      const logs = logsOf(fc, commands, { minLength: isSlow ? entriesMax : 1, maxLength: entriesMax });
      const property = fc.asyncProperty(logs, async (log) => holds(checks.withSetup(log)));
      await fc.assert(property, { numRuns: runs, ...(seed !== undefined && { seed }), ...(isSlow && SLOW) });
    },
  });
  const inOtherProcess = (where: OtherProcess): Check =>
    check('gives the same results in another process', async (log) => checks.agreesWithOtherProcess(log, where), true);
  return [
    check('encodes equal inputs as equal bytes, in any field order', (log) => checks.encodesDeterministically(log)),
    check('gives the same answers and states at any time', (log) => checks.appliesDeterministically(log)),
    check('gives the same results for a batch as for single entries', (log) => checks.appliesInBatches(log)),
    check('ignores entries that it has already applied', (log) => checks.ignoresRepeatedEntries(log)),
    check('has the same state from a snapshot as from the log', async (log) => checks.continuesFromSnapshot(log)),
    check('needs no history: a restored node that keeps one batch agrees', async (log) => checks.needsNoHistory(log)),
    check('replaces its whole state on restore', async (log) => checks.replacesStateOnRestore(log)),
    check('takes consistent snapshots while it applies entries', async (log) => checks.snapshotsWhileApplying(log)),
    check('runs a command with an id once', (log) => checks.runsIdsOnce(log)),
    check('refuses the snapshot of another machine', async (log) => checks.refusesForeignSnapshots(log)),
    check('starts a new cluster from a backup', async (log) => checks.startsFromBackup(log)),
    check('records its definitions, and halts at those of another machine', () => checks.comparesDefinitions()),
    check('handles invalid bytes deterministically', (log) => checks.handlesInvalidBytes(log)),
    ...(otherProcess === undefined ? [] : [inOtherProcess(otherProcess)]),
  ];
}

/** Starting a process is slow, so this check uses few logs of full length, and does not shrink them. */
const SLOW: Parameters<unknown> = { numRuns: 2, endOnFailure: true };

/** @throws `OptionInvalid` if the machines have no state hashes */
function checkHasStateHash(machine: { stateHash(): string }): void {
  try {
    machine.stateHash();
  } catch (cause) {
    const message = 'create returned a machine without state hashes, which the checks compare';
    throw new MemoirError('OptionInvalid', `${message}: remove stateHash: false`, { cause });
  }
}

/** The commands that have no arbitrary. Empty for a wrapped machine, which does not expose its command names. */
function untestedCommands(machine: object, inputs: object): readonly Skipped[] {
  const names = (machine as { readonly [COMMAND_NAMES]?: readonly string[] })[COMMAND_NAMES] ?? [];
  return names
    .filter((name) => !Object.hasOwn(inputs, name))
    .map((name) => ({ reason: 'NoInput', message: `the command ${name}, which has no arbitrary`, name }));
}

interface AnyOptions {
  readonly commands: Readonly<Record<string, Arbitrary<unknown>>>;
  readonly entriesMax?: number;
}

type Inputs = AnyOptions['commands'];

function logsOf(fc: typeof fastCheck, commands: Inputs, size: ArrayConstraints): Arbitrary<CommandLog> {
  const steps = Object.entries(commands).map(([name, inputs]) =>
    fc.record({
      name: fc.constant(name),
      input: inputs,
      gap: fc.nat(2),
      later: fc.nat(1000),
      chance: fc.noBias(fc.nat(999)).map((n) => n / 1000),
    }),
  );
  return fc.array(fc.oneof(...steps), size);
}
