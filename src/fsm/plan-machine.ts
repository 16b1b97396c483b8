import {
  checkOptionNames,
  CURRENT_RULES,
  type EventSchemas,
  guardLevel,
  type GuardLevel,
  guardNodeRandomness,
  json,
  MemoirError,
  type OutcomeRules,
  outsideSharedGuard,
  refuseUnknownOptions,
  show,
  type Tables,
} from '../core/facade.js';
import type { AnyCommand } from '../commands/command-types.js';
import {
  DROP_UNDEFINED,
  MACHINE,
  refuseDropAll,
  skippedNames,
  STORE_OPTIONS,
  type MachineSettings,
  type MachineSetup,
  type PreviousOptions,
  type Store,
  type StoreOptions,
} from '../store/facade.js';
import { CommandGuard } from './command-guard.js';
import { DefinitionGate } from './definition-gate.js';
import { EntryApplier, type EntryApplierParts } from './entry-applier.js';
import type { AnyFsmOptions } from './fsm-options.js';
import { modeOfOldEntries } from './upgrade/old-mode.js';
import type { FsmParts } from './replicated-fsm.js';
import { SETUP_COMMANDS, setupCommands } from './setup.js';

/** The settings with which a node of memoir 0.13 or earlier has applied its entries. */
export interface Hosting {
  /** Undefined before the first activation, while the machine answered like one from `createFsm`. */
  readonly release: { readonly number: number; readonly rules: OutcomeRules } | undefined;
}

/** The parts of an applier that only the machine of a node has. */
export type NodeParts = Partial<Pick<EntryApplierParts, 'node' | 'recorder' | 'undecoded'>> & {
  readonly commands?: Readonly<Record<string, AnyCommand>>;
};

/** A state machine whose store is yet to be created or opened. */
export interface MachinePlan {
  readonly storeOptions: StoreOptions<Tables, EventSchemas>;
  /** @param store made with `storeOptions`; its transactions are synchronous */
  readonly complete: (store: Store<Tables>, ofNode?: NodeParts) => FsmParts;
  /** Sets the clock of the store. */
  readonly setTime: (at: number) => void;
}

/** @throws `DefinitionInvalid` */
export function planMachine(options: AnyFsmOptions, hosting?: Hosting): MachinePlan {
  if (hosting === undefined) checkOptions(options);
  const { effects, skipBackfill, previous, mode, ...others } = options;
  const { rebuild: _, record: _r, onInvalid: _o, contiguous: _c, ...rest } = others;
  const isActive = hosting?.release !== undefined;
  const unrecorded = { ...checkPreviousOptions(previous), mode: modeOfOldEntries(mode) };
  let now = 0;
  let attached: MachineSetup | undefined;
  const rules = hosting?.release?.rules ?? { ...CURRENT_RULES };
  const isStrict = (): boolean => !isActive && rules.version >= 1;
  if (hosting === undefined) guardNodeRandomness();
  const level = (): GuardLevel => guardLevel(rules, isStrict());
  const guard = new CommandGuard(level);
  const machine: MachineSettings = {
    ...hostingSettings(options, hosting),
    halt: guard.halt.bind(guard),
    rules,
    isStrict,
    unrecordedRules: isActive ? undefined : unrecorded,
    skipBackfill,
    attach: (given) => void (attached = given),
  };
  const storeOptions = {
    idWindow: 1,
    drop: DROP_UNDEFINED,
    ...rest,
    ...(isActive && effects !== undefined && { effects }),
    ...unguardedOnError(options),
    stateHash: options.stateHash ?? true,
    clock: () => now,
    expiry: 'transactions',
    timers: 'manual',
    [MACHINE]: machine,
  } as const;
  const setTime = (at: number): void => void (now = at);
  return {
    storeOptions,
    setTime,
    complete: (store, ofNode = {}) =>
      assemble(options, ofNode, { store, setup: attached!, guard, guardLevel: level, machine, setTime }),
  };
}

type Created = Pick<EntryApplierParts, 'store' | 'setup' | 'guard' | 'guardLevel' | 'setTime'> & {
  readonly machine: MachineSettings;
};

function assemble(options: AnyFsmOptions, ofNode: NodeParts, created: Created): FsmParts {
  const { store, setup, guard, machine, setTime } = created;
  const { tables, codec = json, onInvalid = 'halt' } = options;
  const commands = options.commands as Readonly<Record<string, AnyCommand>>;
  const isActive = machine.release !== undefined;
  const gate = isActive
    ? undefined
    : new DefinitionGate(setup, { tables, commands, codec }, guard, onInvalid === 'skip');
  const applier = new EntryApplier({
    store,
    guard,
    gate,
    setup,
    commands: new Map(Object.entries({ ...commands, ...setupCommands(setup), ...ofNode.commands })),
    codec,
    node: ofNode.node,
    recorder: ofNode.recorder,
    undecoded: ofNode.undecoded,
    onInvalid,
    rules: machine.rules,
    hasSameInputs: isActive,
    givesUser: isActive && machine.rules.version >= 1,
    contiguous: options.contiguous ?? false,
    guardLevel: created.guardLevel,
    purityWatch: setup.purityWatch,
    purityCheckEvery: options.checkPurity?.every ?? 0,
    setTime,
  });
  return { store, applier, guard, gate, setup, commandNames: Object.keys(commands) };
}

/** Warnings are delivered between the entries of a group, which share one purity guard. */
function unguardedOnError({ onError }: AnyFsmOptions): Pick<AnyFsmOptions, 'onError'> {
  return typeof onError === 'function' ? { onError: (error) => outsideSharedGuard(() => onError(error)) } : {};
}

/** The settings in which the machine of a node differs from that of `createFsm`. */
function hostingSettings(
  options: AnyFsmOptions,
  hosting: Hosting | undefined,
): Omit<MachineSettings, 'halt' | 'attach' | 'rules'> {
  const isActive = hosting?.release !== undefined;
  return {
    // Use a fixed lineage in page tokens until a release is active, since each node has its own random one.
    lineage: options.lineage === undefined && !isActive ? 'commands' : undefined,
    bare: hosting === undefined ? { lineage: options.lineage } : undefined,
    isHosted: hosting !== undefined,
    rebuild: isActive ? options.rebuild : undefined,
    watchesPurity: hosting === undefined,
    release: hosting?.release?.number,
  };
}

const OWN_OPTIONS = ['previous', 'onInvalid', 'contiguous', 'skipBackfill', 'mode'];

/** The options of a store that a state machine lacks, and what to do instead. */
const REFUSED: Readonly<Record<string, string>> = {
  clock: 'option clock: it takes the time from its entries',
  expiry: 'options for expiry: rows expire by the time of its entries',
  clockJumpMax: 'options for expiry: rows expire by the time of its entries',
  timers: 'option timers: its leader proposes timerEntries()',
  importing: 'option importing: pass `at` to encode()',
  record: 'option record: pass its entries to replay(), or use openNode',
  snapshot: 'option snapshot: call restore() instead',
  effects: 'option effects, because every node would run them: use openNode, whose leader runs them',
  environment: 'option environment: leave it out',
  retired: 'option retired, because it keeps only what it defines: keep the definitions, or delete the data with drop',
  rebuild: 'option rebuild, because each node would finish the build at another entry: use openNode',
  upgrades:
    'option upgrades: keep the old tables until a command has moved their rows, at the same entry on every node',
};

function checkOptions(options: AnyFsmOptions): void {
  const { commands, onInvalid = 'halt', idWindow } = options;
  const invalid = (problem: string): MemoirError => new MemoirError('DefinitionInvalid', problem);
  if (typeof commands !== 'object' || (commands as unknown) === null || Object.keys(commands).length === 0)
    throw invalid('commands must be an object with at least one command');
  if (!['halt', 'skip'].includes(onInvalid)) throw invalid(`onInvalid must be 'halt' or 'skip', got ${onInvalid}`);
  refuseDropAll(options.drop);
  const refused = Object.keys(REFUSED).find((name) => Reflect.get(options, name) !== undefined);
  if (refused !== undefined) throw invalid(`a state machine has no ${REFUSED[refused]}`);
  checkOptionNames(options, [...OWN_OPTIONS, ...STORE_OPTIONS.filter((name) => !(name in REFUSED))]);
  skippedNames(options.skipBackfill, options.projections);
  if (typeof idWindow === 'number' && idWindow < 1)
    throw invalid(`idWindow must be 1 or more, got ${idWindow}: a snapshot stores its index as the last id`);
  const reserved = SETUP_COMMANDS.find((name) => Object.hasOwn(commands, name));
  if (reserved !== undefined) throw invalid(`every state machine has a command ${reserved}: choose another name`);
}

/** Checks the option `previous` of a machine. @throws `DefinitionInvalid` */
function checkPreviousOptions(previous: unknown = {}): PreviousOptions {
  if (typeof previous !== 'object' || previous === null)
    throw invalidOption('previous', 'an object such as { updateCopy, freezeRows }', previous);
  refuseUnknownOptions('previous.', previous, ['updateCopy', 'freezeRows']);
  const { updateCopy, freezeRows } = previous as PreviousOptions;
  if (![undefined, 'deep', 'shallow'].includes(updateCopy))
    throw invalidOption('previous.updateCopy', "'deep' or 'shallow'", updateCopy);
  if (![undefined, true, false].includes(freezeRows))
    throw invalidOption('previous.freezeRows', 'true or false', freezeRows);
  return { updateCopy, freezeRows };
}

function invalidOption(path: string, wanted: string, got: unknown): MemoirError {
  return new MemoirError('DefinitionInvalid', `${path} must be ${wanted}, got ${show(got)}`, { path });
}
