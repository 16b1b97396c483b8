// Keeps a machine without a release from applying entries under other definitions than its peers. Whether an entry is
// skipped depends only on the log. A machine that cannot give an entry the same outcome as its peers halts.

import { MemoirError, show } from '../core/facade.js';
import {
  conflictsBetween,
  type MachineDefinitions,
  type MachineSetup,
  type RecordedDefinitions,
} from '../store/facade.js';
import type { DecodedCommand } from './command-coder.js';
import { decodeCommand } from './command-encoding.js';
import type { CommandGuard } from './command-guard.js';
import type { Invalid } from './invalid-entry.js';
import { CHECK_BACKUP, DEFINITIONS, type DefinitionsInput, type State } from './setup.js';
import type { Entry } from './types.js';

const ADVICE =
  'Restart it with the definitions of its peers, whose checks and defaults must not depend on the time or the ' +
  'process. To change definitions, restore a snapshot, and propose the entry of setupEntries({ redefine: true })';
const RESTART = 'Take its snapshot, restart it with the new program, and restore the snapshot';
const COPY = 'Restart it with the program of the proposer, and restore a snapshot of that machine';

type Decoded = DecodedCommand | Invalid;

export class DefinitionGate {
  /** The index of the snapshot that the machine has last restored. */
  restoredIndex: number | undefined;
  readonly #setup: MachineSetup;
  readonly #definitions: RecordedDefinitions;
  readonly #guard: CommandGuard;
  readonly #skipsUnknown: boolean;

  /** @param skipsUnknown true if a machine skips a command that it lacks, so that its peers must skip it too */
  constructor(setup: MachineSetup, definitions: MachineDefinitions, guard: CommandGuard, skipsUnknown: boolean) {
    this.#setup = setup;
    this.#definitions = setup.compareDefinitions(definitions);
    this.#guard = guard;
    this.#skipsUnknown = skipsUnknown;
  }

  /** The input of the setup entry; undefined if the log needs none. @param after set to replace the record */
  unrecorded(after: State | undefined): DefinitionsInput | undefined {
    const { own, current } = this.#definitions;
    if (current.recorded === undefined) return { digests: own, after: undefined };
    const isDue = after !== undefined || [...current.unshared].some((name) => name in own);
    return isDue ? { digests: own, after } : undefined;
  }

  get isRecorded(): boolean {
    return this.#definitions.current.recorded !== undefined;
  }

  get differs(): boolean {
    return this.#definitions.current.conflicts.length > 0;
  }

  /** @throws `SchemaIncompatible` if the definitions differ from the recorded ones */
  check(method: string): void {
    const { conflicts: reasons } = this.#definitions.current;
    if (reasons.length === 0) return;
    const message = `${method} is refused: ${problemOf(reasons)}. ${ADVICE}`;
    throw new MemoirError('SchemaIncompatible', message, { reason: 'DefinitionsDiffer', reasons });
  }

  /** Returns the command of an entry, or why it cannot run. @param applied the index of the entry before it */
  admit({ index, data }: Entry, command: Decoded, applied: number): Decoded {
    const { recorded, conflicts, unshared } = this.#definitions.current;
    const missing = this.missingBackup(index, command, applied);
    if (missing !== undefined) return { problem: missing.message, halt: missing };
    if ('name' in command && command.name === DEFINITIONS) return this.#admitSetup(index, command, applied);
    if (conflicts.length > 0) return halt(index, conflicts);
    if (recorded === undefined || ('name' in command && unshared.size === 0)) return command;
    const encoded = 'name' in command ? command : decodeCommand(data);
    if (encoded === undefined) return command;
    const input = `${encoded.name}@${encoded.version}`;
    const isUnshared = unshared.has(`command.${input}`);
    if (`command.${input}` in recorded) {
      if (isUnshared) return halt(index, [`the command ${input} is missing`]);
      return 'name' in command ? { ...command, handler: this.#watched(command.handler) } : command;
    }
    const isBuiltIn = encoded.name.startsWith('memoir.') && !isUnshared;
    if (isBuiltIn || !this.#skipsUnknown) return command;
    return skip(`the log has not recorded the command ${input}. Propose the setupEntries() of a machine that has it`);
  }

  /** The error that halts the machine, if the entry says that its log begins with a backup that the machine lacks. */
  missingBackup(index: number, command: Decoded, applied: number): MemoirError | undefined {
    if (!('name' in command) || command.name !== CHECK_BACKUP) return undefined;
    const backup = command.value as State;
    // The entry may be in the log twice, or be applied again.
    if (backup.lineage === this.#setup.state.lineage && (applied > 0 || this.#isAt(backup))) return undefined;
    const message =
      `entry ${index}: the log continues a backup with the lineage ${show(backup.lineage)} and the offset ` +
      `${backup.offset}, and this machine has another state. It has halted: restore a snapshot of the new cluster, ` +
      'or load the same backup as its peers with restoreBackup';
    return new MemoirError('EntryInvalid', message, { offset: index });
  }

  #isAt({ offset, hash }: State): boolean {
    const own = this.#setup.state;
    return own.offset === offset && (own.hash === undefined || hash === undefined || own.hash === hash);
  }

  #admitSetup(index: number, command: DecodedCommand, applied: number): Decoded {
    const { digests, after } = command.value as DefinitionsInput;
    const { recorded, conflicts } = this.#definitions.current;
    const refused = recorded === undefined || after !== undefined ? [] : conflictsBetween(recorded, digests);
    let problem = refused.length > 0 ? `its proposer has other definitions: ${refused.join(', ')}` : undefined;
    if (after && after.index !== applied) problem = `it must follow entry ${after.index}, but follows ${applied}`;
    if (!this.#setup.rules!.hasSwitched) problem = 'the log has older rules. Propose setupEntries({ upgrade: true })';
    if (problem !== undefined) return conflicts.length > 0 ? halt(index, conflicts) : skip(problem);
    const next = after === undefined ? { ...recorded, ...digests } : digests;
    const removed = Object.keys(recorded ?? {}).filter((name) => !(name in next));
    const own = this.#definitions.conflictsWith(next, removed);
    if (own.length > 0) return halt(index, own);
    if (after === undefined) return command;
    if (this.restoredIndex !== applied) return halt(index, ['the entry replaces them, which needs a restore'], RESTART);
    return this.#isAt(after) ? command : halt(index, ['its converted state differs from that of the proposer'], COPY);
  }

  /** Makes a command that all machines have halt this one, if an unrecorded table or index changes its outcome. */
  #watched(handler: DecodedCommand['handler']): DecodedCommand['handler'] {
    const check = (error?: unknown): void => {
      const name = this.#definitions.unrecordedUse(error);
      if (name !== undefined) throw this.#guard.haltForDefinition(name.replace('.', ' '));
    };
    return (tx, input, info) => {
      try {
        const result = handler(tx, input, info);
        check();
        return result;
      } catch (error) {
        check(error);
        throw error;
      }
    };
  }
}

function skip(problem: string): Invalid {
  return { problem, isHarmless: true };
}

function halt(index: number, reasons: readonly string[], advice = ADVICE): Invalid {
  const problem = `entry ${index}: ${problemOf(reasons)}. The machine has halted. ${advice}`;
  const fields = { reason: 'DefinitionsDiffer', reasons, offset: index } as const;
  return { problem, halt: new MemoirError('EntryInvalid', problem, fields) };
}

function problemOf(reasons: readonly string[]): string {
  return `this machine has other definitions than its log: ${reasons.join(', ')}`;
}
