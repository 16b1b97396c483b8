import type { TableDefinition } from '../codecs/definitions/table.js';
import { isObject } from '../codecs/values/codec.js';
import { limitOrDefault } from '../core/store-settings.js';
import { invalidDefinition as invalid, show } from '../platform/errors.js';
import { createRecorders } from './recorded-commands/create-recorders.js';
import { CallRecorder } from './call-recorder.js';
import { CommandInputCoder, type InputEncoding } from './command-input.js';
import type { AnyCommand, RecordingOptions, UncheckedCommands } from './command-types.js';
import { refuseRecordedSecrets } from './recorded-secrets.js';
import { retentionOf, type CommandRetention, type OutcomeSettings } from './remembered-outcomes.js';

export interface CommandSettings extends OutcomeSettings {
  /** The commands of the program by name. In a state machine, `setCommands` can replace the entries of both maps. */
  readonly commands: ReadonlyMap<string, AnyCommand>;
  /** Checks, encodes and upcasts the inputs of each command. */
  readonly commandInputs: ReadonlyMap<string, CommandInputCoder>;
  /** Undefined unless the store has the option `record`. A state machine records its entries itself. */
  readonly callRecorder: CallRecorder | undefined;
}

interface OtherSettings extends InputEncoding {
  readonly definitions: ReadonlyMap<string, TableDefinition>;
  readonly onError: (error: unknown) => void;
}

/** The options that a store shares with a node. */
export interface CommandStoreOptions {
  /** The commands by name, defined with `commandOn` of `memoir/commands`. `run` runs them. Default: none. */
  readonly commands?: UncheckedCommands;
  /** Stores the name and input of each command of `run` in its batch, for audits and `replay`. Default: false. */
  readonly record?: boolean | RecordingOptions;
  /**
   * How long the store remembers which commands have run, so that a retry does not run them again. It applies to `run`
   * and to servers. A new value does not change the outcomes that are stored already. Default: set per field.
   */
  readonly retention?: Partial<CommandRetention>;
  /**
   * The maximum size of the remembered outcomes of all commands, in estimated bytes. None is deleted early to make
   * room. Instead, `run` refuses new ids with `HistoryFull`. Default: a quarter of the heap's limit.
   */
  readonly outcomeBytesMax?: number;
}

/** @throws `DefinitionInvalid` */
export function commandSettings(options: CommandStoreOptions, others: OtherSettings): CommandSettings {
  const { commands = {}, record = false, outcomeBytesMax } = options;
  if (!isObject(commands) || Array.isArray(commands))
    throw invalid('commands', `must be an object of commands by name, got ${show(commands)}`);
  const settings = {
    commands: new Map(),
    commandInputs: new Map(),
    commandRetention: retentionOf(options.retention),
    outcomeBytesMax: outcomeBytesMax === undefined ? undefined : limitOrDefault('outcomeBytesMax', outcomeBytesMax, 0),
  };
  const given = commands as Readonly<Record<string, AnyCommand>>;
  setCommands(settings, given, others);
  if (record === false) return { ...settings, callRecorder: undefined };
  const { definitions, onError } = others;
  const definitionOf = (table: string) => definitions.get(table);
  const callRecorder = new CallRecorder(given, record, {
    createRecorders: (described, option) => createRecorders(described, option, { definitionOf, onError }),
  });
  refuseRecordedSecrets(given);
  return { ...settings, callRecorder };
}

/** Replaces the commands, for a release of a node that changes nothing else. @throws `DefinitionInvalid` */
export function setCommands(
  settings: Pick<CommandSettings, 'commands' | 'commandInputs'>,
  given: Readonly<Record<string, AnyCommand>>,
  encoding: InputEncoding,
): void {
  const commands = settings.commands as Map<string, AnyCommand>;
  const inputs = settings.commandInputs as Map<string, CommandInputCoder>;
  commands.clear();
  inputs.clear();
  for (const [name, command] of Object.entries(given)) {
    if (typeof (command as Partial<AnyCommand> | undefined)?.handler !== 'function')
      throw invalid(`commands.${name}`, 'must be defined with commandOn of memoir/commands');
    commands.set(name, command);
    inputs.set(name, new CommandInputCoder(name, command, encoding));
  }
}
