import { equalPlain, keyAdder, MemoirError, type Tables } from '../../../core/facade.js';
import type { Commands, CommandUndoOptions } from '../../../commands/command-types.js';
import { withoutAllow } from '../../../commands/define-command.js';
import { callInfo, type User } from '../../../commands/sessions/caller.js';
import { inputReader, type ReadInput } from '../../protocol/command-input.js';
import { digestOfInput } from '../../protocol/definitions.js';
import { isUndo } from '../../protocol/undo.js';
import { readWire, toWire } from '../../protocol/wire-values.js';
import { idOfCommand, type QueuedCommand } from './command-queue.js';
import { withDefaults } from './input-defaults.js';
import { NeedsServer } from '../local/local-transaction.js';

type Definition = Commands<Tables>[string] & { readonly read: ReadInput; readonly version: number };

/** The definitions of a client's commands. */
export class ClientCommands {
  readonly #definitions: ReadonlyMap<string, Definition>;
  readonly #user: User;
  /** The commands whose input has been parsed twice with equal results. */
  readonly #stable = new WeakSet<QueuedCommand>();

  constructor(commands: Commands<Tables>, user: User) {
    const define = (command: Commands<Tables>[string]): Definition => {
      return { ...command, read: inputReader(command), version: command.options.version ?? 1 };
    };
    this.#definitions = new Map(Object.entries(commands).map(([name, command]) => [name, define(command)]));
    this.#user = user;
  }

  /** Undefined if the client has no such command. */
  versionOf(name: string): number | undefined {
    return this.#definitions.get(name)?.version;
  }

  /** A command's digest for the `definitions` of a request. Undefined if the client has no such command. */
  digestOf(name: string): string | undefined {
    const definition = this.#definitions.get(name);
    return definition && digestOfInput(definition);
  }

  /** True if a command has `canUndo`. So may one of another release, which this client does not know. */
  isUndoable(name: string): boolean {
    const options = this.#definitions.get(name)?.options as CommandUndoOptions<Tables> | undefined;
    return options === undefined || options.canUndo !== undefined;
  }

  /** Checks a call. @throws `OptionInvalid`, `RowInvalid`, `UnknownField` */
  prepare(name: string, given: unknown): Pick<QueuedCommand, 'name' | 'version' | 'input'> {
    if (isUndo(name)) return { name, version: 1, input: null };
    const definition = this.#definitions.get(name);
    if (definition === undefined) throw new MemoirError('OptionInvalid', `there is no command ${JSON.stringify(name)}`);
    const input = withDefaults(given, definition.read);
    const wire: unknown = input === undefined ? undefined : JSON.parse(JSON.stringify(toWire(input)));
    return { name, version: definition.version, input: wire };
  }

  /** An input as its schema returns it, which may have properties that are undefined. */
  outputOf(name: string, given: unknown): unknown {
    const result = this.#definitions.get(name)?.schema?.['~standard'].validate(given);
    return result !== undefined && 'value' in result ? result.value : given;
  }

  /** An input as its handler gets it: with the undefined keys that its io-ts codec requires. */
  withKeys(name: string, input: unknown): unknown {
    const codec = this.#definitions.get(name)?.codec;
    return (codec && keyAdder(codec)?.(input)) ?? input;
  }

  /** Runs the handler of a command as the server will. @param adapt only for a trial: changes the handler's input */
  run(command: QueuedCommand, tx: object, adapt?: (input: unknown) => unknown): unknown {
    if (isUndo(command.name)) throw new NeedsServer('only the server knows what is undone');
    const definition = this.#definitions.get(command.name);
    if (definition?.version !== command.version) throw new NeedsServer('another release has made it');
    const read = (): unknown => definition.read(readWire(command.input));
    const input = read();
    if (!this.#stable.has(command) && !equalPlain(input, read()))
      throw new NeedsServer('its schema gives another input each time');
    this.#stable.add(command);
    const info = callInfo(this.#user, idOfCommand(command), command.at);
    if (adapt !== undefined)
      return withoutAllow(definition.handler)(tx as never, adapt(this.withKeys(command.name, input)) as never, info);
    return definition.handler(tx as never, input as never, info);
  }
}
