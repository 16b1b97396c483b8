import {
  type Abort,
  checkOptionNames,
  CURRENT_RULES,
  type EventSchemas,
  guardNodeRandomness,
  json,
  MemoirError,
  type OutcomeRules,
  outsideSharedGuard,
  refuseUnknownOptions,
  show,
  type Tables,
} from '../core/facade.js';
import { CallRecorder } from '../features/commands/call-recorder.js';
import type { AnyCommand } from '../features/commands/command-types.js';
import {
  DROP_UNDEFINED,
  MACHINE,
  type MachineSettings,
  type MachineSetup,
  type PreviousOptions,
  refuseDropAll,
  type Store,
  STORE_OPTIONS,
  type StoreOptions,
  WriteSets,
} from '../store/facade.js';
import { CommandGuard } from './command-guard.js';
import { DefinitionGate } from './definition-gate.js';
import { EntryApplier, type EntryApplierParts } from './entry-applier.js';
import type { AnyFsmOptions } from './fsm-options.js';
import { OUTBOX, outboxCommand } from './outbox-command.js';
import { ReplicatedFsm } from './replicated-fsm.js';
import { RETRY_TIMER, retryTimerCommand } from './retry-timer-command.js';
import { SETUP_COMMANDS, setupCommands } from './setup.js';
import { WRITE_SET, writeSetCommand } from './write-set-command.js';

/** The hidden option that passes the release number to a node's machine. */
export const RELEASE = Symbol('memoir.release');

/** The hidden option that passes the recorded rules of a release, if those are not the current ones. */
export const OLD_RULES = Symbol('memoir.oldRules');

export type MachineOptions = AnyFsmOptions & { readonly [RELEASE]?: number; readonly [OLD_RULES]?: OutcomeRules };

/** The services that a node provides to its machine. */
export interface Hosting {
  /** Whether a release is active. Until then, the machine must answer like one from `createFsm`. */
  readonly isActive: boolean;
  /** Proposes a built-in command from any node, and resolves when this node has applied it. */
  readonly propose: (name: string, input: unknown) => Promise<void>;
  /** Sleeps on the node's timers, which a simulation replaces. */
  readonly wait: (ms: number, signal?: Abort) => Promise<void>;
}

/** A state machine whose store is yet to be created or opened. */
export interface MachinePlan {
  readonly storeOptions: StoreOptions<Tables, EventSchemas>;
  /** @param store made with `storeOptions`; its transactions are synchronous */
  readonly complete: (store: Store<Tables>) => ReplicatedFsm;
}

/** @throws `DefinitionInvalid` */
export function planMachine(options: MachineOptions, hosting: Hosting | undefined): MachinePlan {
  checkOptions(options, hosting !== undefined);
  const { effects, skipBackfill, previous, rebuild: _, record: _r, onInvalid: _o, contiguous: _c, ...rest } = options;
  const isActive = hosting?.isActive === true;
  const development = options.mode !== 'production';
  const unrecorded = { ...checkPreviousOptions(previous), development };
  let now = 0;
  let attached: MachineSetup | undefined;
  const rules = isActive ? (options[OLD_RULES] ?? CURRENT_RULES) : { ...CURRENT_RULES };
  const isStrict = (): boolean => !isActive && rules.version >= 1;
  if (hosting === undefined) guardNodeRandomness();
  const guard = new CommandGuard(development, isStrict);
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
    complete: (store) => assemble(options, hosting, { store, setup: attached!, guard, machine, setTime }),
  };
}

type Created = Pick<EntryApplierParts, 'store' | 'setup' | 'guard' | 'setTime'> & { readonly machine: MachineSettings };

function assemble(options: MachineOptions, hosting: Hosting | undefined, created: Created): ReplicatedFsm {
  const { store, setup, guard, machine, setTime } = created;
  const { tables, codec = json, record = false, onInvalid = 'halt' } = options;
  const commands = options.commands as Readonly<Record<string, AnyCommand>>;
  const isActive = hosting?.isActive === true;
  const writeSets = hosting && new WriteSets(store, setTime);
  const gate = isActive
    ? undefined
    : new DefinitionGate(setup, { tables, commands, codec }, guard, onInvalid === 'skip');
  const applier = new EntryApplier({
    store,
    guard,
    gate,
    setup,
    commands: new Map(Object.entries({ ...commands, ...setupCommands(setup), ...(hosting && nodeCommands(setup)) })),
    codec,
    recorder: isActive && record !== false ? new CallRecorder(commands, record, setup.hosted) : undefined,
    onInvalid,
    hasSameInputs: isActive,
    givesUser: isActive && machine.rules.version >= 1,
    contiguous: options.contiguous ?? false,
    development: options.mode !== 'production',
    isStrict: machine.isStrict!,
    purityWatch: setup.hosted.purityWatch,
    purityCheckEvery: options.checkPurity?.every ?? 0,
    setTime,
    writeSets,
  });
  return new ReplicatedFsm({ store, applier, guard, gate, setup, writeSets, commandNames: Object.keys(commands) });
}

function nodeCommands(setup: MachineSetup) {
  return { [OUTBOX]: outboxCommand(), [WRITE_SET]: writeSetCommand(), [RETRY_TIMER]: retryTimerCommand(setup) };
}

/** Warnings are delivered between the entries of a group, which share one purity guard. */
function unguardedOnError({ onError }: MachineOptions): Pick<MachineOptions, 'onError'> {
  return typeof onError === 'function' ? { onError: (error) => outsideSharedGuard(() => onError(error)) } : {};
}

/** The settings in which the machine of a node differs from that of `createFsm`. */
function hostingSettings(
  options: MachineOptions,
  hosting: Hosting | undefined,
): Omit<MachineSettings, 'halt' | 'attach' | 'rules'> {
  const isActive = hosting?.isActive === true;
  return {
    // Use a fixed lineage in page tokens until a release is active, since each node has its own random one.
    lineage: options.lineage === undefined && !isActive ? 'commands' : undefined,
    node: hosting && { propose: async (entry) => hosting.propose(OUTBOX, entry), wait: hosting.wait },
    bare: hosting === undefined ? { lineage: options.lineage } : undefined,
    isHosted: hosting !== undefined,
    rebuild: isActive ? options.rebuild : undefined,
    watchesPurity: true,
    release: isActive ? options[RELEASE] : undefined,
  };
}

const OWN_OPTIONS = ['previous', 'onInvalid', 'contiguous', 'skipBackfill'];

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

/** The options in `REFUSED` that a node does accept. */
const OF_NODES = ['effects', 'environment', 'record', 'retired', 'rebuild'];

export function isRefusedOption(name: string, isHosted: boolean): boolean {
  return Object.hasOwn(REFUSED, name) && !(isHosted && OF_NODES.includes(name));
}

/** Checks the option `skipBackfill`, and sorts it. */
export function skippedProjections({ skipBackfill = [], projections = [] }: AnyFsmOptions): readonly string[] {
  const known = projections.map(({ name }) => name);
  if (Array.isArray(skipBackfill) && skipBackfill.every((name: string) => known.includes(name)))
    return known.filter((name) => skipBackfill.includes(name)).sort();
  const message = `skipBackfill must be a list of names of the projections, got ${show(skipBackfill)}`;
  throw new MemoirError('DefinitionInvalid', message, { path: 'skipBackfill' });
}

function checkOptions(options: AnyFsmOptions, isHosted: boolean): void {
  const { commands, onInvalid = 'halt', idWindow } = options;
  const invalid = (problem: string): MemoirError => new MemoirError('DefinitionInvalid', problem);
  if (typeof commands !== 'object' || (commands as unknown) === null || Object.keys(commands).length === 0)
    throw invalid('commands must be an object with at least one command');
  if (!['halt', 'skip'].includes(onInvalid)) throw invalid(`onInvalid must be 'halt' or 'skip', got ${onInvalid}`);
  refuseDropAll(options.drop);
  const refused = Object.keys(REFUSED).find(
    (name) => Reflect.get(options, name) !== undefined && isRefusedOption(name, isHosted),
  );
  if (refused !== undefined) throw invalid(`a state machine has no ${REFUSED[refused]}`);
  if (!isHosted) checkOptionNames(options, [...OWN_OPTIONS, ...STORE_OPTIONS.filter((name) => !(name in REFUSED))]);
  if (options.skipBackfill !== undefined) skippedProjections(options);
  if (![undefined, 'online'].includes(options.rebuild))
    throw invalid(`rebuild must be 'online' or left out in a cluster, got ${show(options.rebuild)}`);
  if (typeof idWindow === 'number' && idWindow < 1)
    throw invalid(`idWindow must be 1 or more, got ${idWindow}: a snapshot stores its index as the last id`);
  const builtIn = isHosted ? [...SETUP_COMMANDS, OUTBOX, WRITE_SET, RETRY_TIMER] : SETUP_COMMANDS;
  const reserved = builtIn.find((name) => Object.hasOwn(commands, name));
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
