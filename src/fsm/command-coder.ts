import type { AnyCommand } from '../commands/command-types.js';
import { callWithId } from '../commands/own-calls.js';
import { Rejection } from '../commands/rejection.js';
import type { Call } from '../commands/run-once.js';
import {
  checkInputSize,
  guarded,
  json,
  MemoirError,
  SeededValues,
  type ByteCodec,
  type GuardLevel,
} from '../core/facade.js';
import type { MachineSetup } from '../store/facade.js';
import { callCoder } from './call-encoding.js';
import { decodeCommand, encodeCommand, type EncodedCommand } from './command-encoding.js';
import { CommandInputCoder } from '../commands/command-input.js';
import { DEFINITIONS, SETUP_COMMANDS } from './setup.js';

export interface CommandCoderParts {
  readonly commands: ReadonlyMap<string, AnyCommand>;
  readonly codec: ByteCodec;
  /** The name of a command whose input is not in that codec. */
  readonly undecoded: string | undefined;
  readonly rules: { readonly version: number };
  readonly guardLevel: () => GuardLevel;
  readonly purityWatch: MachineSetup['purityWatch'];
}

export interface DecodedCommand extends EncodedCommand {
  readonly value: unknown;
  readonly decodedCall: Call | undefined;
  readonly handler: AnyCommand['handler'];
}

/** Converts between the commands of a machine and the data of entries. */
export class CommandCoder {
  readonly #parts: CommandCoderParts;
  readonly #inputs: ReadonlyMap<string, CommandInputCoder>;
  readonly #calls = callCoder();

  constructor(parts: CommandCoderParts) {
    this.#parts = parts;
    // A machine with another codec must be able to read that it differs.
    const encodingOf = (name: string): CommandCoderParts => (name === DEFINITIONS ? { ...parts, codec: json } : parts);
    this.#inputs = new Map(
      Array.from(parts.commands, ([name, it]) => [name, new CommandInputCoder(name, it, encodingOf(name))]),
    );
  }

  /**
   * @param call set for a command from a server, which has validated the input. A refused call has no input.
   * @param olderVersion the version of the call's input, if it is not the current one
   */
  encode(name: string, input: unknown, at: number, call?: Call, olderVersion?: number): Uint8Array {
    const inputs = this.#inputs.get(name);
    if (inputs === undefined) throw new MemoirError('OptionInvalid', this.#unknown(name));
    const version = olderVersion ?? inputs.version;
    if (call === undefined && !isBuiltIn(name)) checkInputSize(`the input of ${name}`, input);
    if (call === undefined) return encodeCommand({ name, version, at, input: inputs.encode(input) });
    const bytes = call.refusal === undefined ? inputs.encodeOutput(input, version) : new Uint8Array();
    return encodeCommand({ name, version, at, input: bytes, call: this.#calls.encode(call) });
  }

  /** Encodes a command like a server's call, so that its outcome is stored for retries. @throws `OptionInvalid` */
  encodeWithId(name: string, input: unknown, at: number, id: unknown, retentionMs: number): Uint8Array {
    const command = decodeCommand(this.encode(name, input, at))!;
    const call = callWithId(name, this.#parts.commands.get(name)!, input, id, retentionMs);
    return encodeCommand({ ...command, call: this.#calls.encode(call) });
  }

  /** The command in the data of an entry, or a message that says why this machine does not have it. */
  find(data: Uint8Array): EncodedCommand | string {
    const encoded = decodeCommand(data);
    if (encoded === undefined) return 'its data is not an encoded command';
    const { name, version } = encoded;
    const newest = this.#inputs.get(name)?.version;
    if (newest === undefined) return this.#unknown(name);
    if (version >= 1 && version <= newest) return encoded;
    return `unknown version ${version} of the command ${name}: the newest is ${newest}`;
  }

  /**
   * @param isRejected replaces the handler by one that fails, and runs no upcast
   * @throws `Damaged`, `ImpureFold`, and what upcasts throw
   */
  decode({ name, version, at, input, call }: EncodedCommand, isRejected = false): DecodedCommand {
    const decodedCall = call && this.#calls.decode(call);
    const hasInput = decodedCall?.refusal === undefined && (!isRejected || name.startsWith('memoir.'));
    const value = hasInput && name !== this.#parts.undecoded ? this.#decodeInput(name, version, at, input) : undefined;
    const handler = isRejected ? reject : this.#parts.commands.get(name)!.handler;
    return { name, version, at, input, value, decodedCall, handler };
  }

  /** The input schema and the upcasts get the time at which the command was proposed. */
  #decodeInput(name: string, version: number, at: number, input: Uint8Array): unknown {
    const decode = (): unknown => this.#inputs.get(name)!.decode(version, input);
    const level = this.#parts.guardLevel();
    if (level === 'none') return decode();
    const subject = `the input schema or an upcast of ${name}`;
    const batch = new SeededValues(0, at, `input ${name}`);
    if (level === 'strict') return guarded({ name: subject, batch }, decode);
    // An old entry has passed with an impure input schema, so that is only a warning.
    return guarded({ batch }, this.#parts.purityWatch?.watch(decode, subject, { path: `commands.${name}` }) ?? decode);
  }

  #unknown(name: string): string {
    const known = [...this.#inputs.keys()].filter((one) => !isBuiltIn(one));
    return `unknown command ${JSON.stringify(name)}: the commands are ${known.join(', ')}`;
  }
}

function isBuiltIn(name: string): boolean {
  return SETUP_COMMANDS.includes(name);
}

function reject(): never {
  throw new Rejection('EntryInvalid', 'an operator has rejected the command, because it halted the cluster');
}
