import { keyAdder } from '../../../core/facade.js';
import type { AnyCommand, AnyUndoOptions, CommandRecordingOptions } from '../../../commands/command-types.js';
import { inputReader, type ReadInput } from '../../protocol/command-input.js';
import { CONFIRM, type WireCommand } from '../../protocol/commands.js';
import { digestOfInput } from '../../protocol/definitions.js';
import { pathOf } from '../http/json-body.js';
import { ProblemError } from '../http/problems.js';
import { invalidOption } from '../limits.js';

export interface CheckedInput {
  /** The input in the version of the client. */
  readonly sent: unknown;
  /** The input in the current version. */
  readonly input: unknown;
}

/** A command with the readers for the versions of its input. */
export class ServedCommand {
  readonly version: number;
  /** The oldest input version that can be upcast to the current one. */
  readonly oldest: number;
  /** The digest of the input definition of the current version. */
  readonly digest: string;
  /** Undefined if the command cannot be undone. */
  readonly undo: AnyUndoOptions | undefined;
  /** True if the command has the option `omit`. Its stored outcome must then say nothing about its input. */
  readonly hasSecrets: boolean;
  /** True if the command declares personal fields. Refusals then omit input values, which erasure could not find. */
  readonly hasPersonalFields: boolean;
  readonly #readers = new Map<number, ReadInput>();
  /** By older version, the conversion of a checked input to the current one. */
  readonly #upcasts = new Map<number, ReadInput>();

  /**
   * @param stack only for `memoir.undo` and `memoir.redo`: the stack from which the command takes a step
   * @throws `DefinitionInvalid`
   */
  constructor(
    readonly name: string,
    readonly definition: AnyCommand,
    readonly stack?: 'undo' | 'redo',
  ) {
    if (typeof (definition as Partial<AnyCommand> | undefined)?.handler !== 'function')
      throw invalidOption(`commands.${name}`, 'must be defined with commandOn of memoir/commands');
    const { version = 1, upcasts = {} } = definition.options;
    if (!Number.isSafeInteger(version) || version < 1)
      throw invalidOption(`commands.${name}.version`, `must be a whole number from 1, got ${version}`);
    this.version = version;
    this.undo = undoOptionsOf(name, definition);
    const { omit = [], personal = [] } = definition.options as CommandRecordingOptions<unknown>;
    this.hasSecrets = !Array.isArray(omit) || omit.length > 0;
    this.hasPersonalFields = !Array.isArray(personal) || personal.length > 0;
    this.digest = digestOfInput(definition);
    this.#readers.set(version, inputReader(definition));
    // An upcast returns what a handler gets, so the schema does not run on it.
    const check = inputReader({ codec: definition.codec });
    let convert: ReadInput = check;
    let oldest = version;
    for (let upcast = upcasts[oldest - 1]; upcast !== undefined; upcast = upcasts[oldest - 1]) {
      // An upcast may modify its argument, so it gets a copy.
      const copy = inputReader({ codec: upcast.codec });
      const rest = convert;
      const { to } = upcast;
      const addKeys = keyAdder(upcast.codec);
      const fromHere: ReadInput = (input) => rest(to((addKeys?.(input) ?? input) as never));
      this.#readers.set(--oldest, inputReader(upcast));
      this.#upcasts.set(oldest, (input) => fromHere(copy(input)));
      convert = fromHere;
    }
    this.oldest = oldest;
    const unused = Object.keys(upcasts).find((from) => !(Number(from) >= oldest && Number(from) < version));
    if (unused !== undefined)
      throw invalidOption(`commands.${name}.upcasts.${unused}`, `does not lead to the version ${version}`);
  }

  /** Checks an input, and converts it to the current version. @param version from `oldest` to the current one */
  read(version: number, given: unknown): CheckedInput {
    const sent = this.#readers.get(version)!(given);
    return { sent, input: version === this.version ? sent : this.#upcasts.get(version)!(sent) };
  }

  hasVersion(version: number): boolean {
    return version >= this.oldest && version <= this.version;
  }
}

function undoOptionsOf(name: string, { options }: AnyCommand): AnyUndoOptions | undefined {
  const { canUndo, compensate } = options as Partial<AnyUndoOptions>;
  if (canUndo === undefined && compensate === undefined) return undefined;
  if (typeof canUndo !== 'function')
    throw invalidOption(`commands.${name}.canUndo`, 'must be a function that returns true if the user may undo');
  if (!['function', 'undefined'].includes(typeof compensate))
    throw invalidOption(`commands.${name}.compensate`, 'must be a function');
  return { canUndo, compensate };
}

/** Refuses the whole request if the server cannot read a command, so that its client keeps all of them. */
export function findCommand(
  commands: ReadonlyMap<string, ServedCommand>,
  { name, version = 1 }: WireCommand,
  path: string,
): ServedCommand {
  const command = commands.get(name);
  if (command === undefined) {
    const own = [...commands.values()].filter((one) => one.stack === undefined && one.name !== CONFIRM);
    const detail = `there is no such command: the commands are ${own.map((one) => one.name).join(', ')}`;
    const details = { code: 'SchemaIncompatible', reason: 'CommandUnknown', detail } as const;
    throw new ProblemError(409, { ...details, path: pathOf(path, 'name') });
  }
  if (command.hasVersion(version)) return command;
  const isOld = version < command.oldest;
  const advice = isOld ? 'update the client, or reload its page' : 'send it again when the server has been updated';
  throw new ProblemError(409, {
    code: 'SchemaIncompatible',
    reason: isOld ? 'ClientTooOld' : 'ClientTooNew',
    detail: `the server reads versions ${command.oldest} to ${command.version} of ${name}, not ${version}: ${advice}`,
    path: pathOf(path, 'version'),
  });
}
