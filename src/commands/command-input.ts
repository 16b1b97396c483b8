import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import { compileCoder, valueCoder, type StoredValueCoder, type ValueCoder } from '../codecs/schema/value-coder.js';
import { shapeOf } from '../codecs/shapes/shape-from-codec.js';
import { shapeToJson } from '../codecs/shapes/shape-json.js';
import type { StandardSchema } from '../codecs/standard-schema/standard-schema.js';
import type { Codec } from '../codecs/values/codec.js';
import { MemoirError } from '../platform/errors.js';
import type { Warn } from '../platform/warnings.js';
import type { CommandOptions } from './command-types.js';
import { watchValues } from './impure-commands.js';
import { hashOf } from './plain-hash.js';
import { keyAdder, withRequiredKeys } from '../codecs/values/required-keys.js';

const NAME_BYTES_MAX = 255;
const VERSION_MAX = 0xffff;

interface InputDefinition {
  readonly codec: Codec;
  readonly schema?: StandardSchema;
  readonly options: CommandOptions<unknown>;
}

export interface InputEncoding {
  readonly codec: ByteCodec;
  readonly rules: { readonly version: number };
  /** Gets `ImpureFunction` if an upcast reads the clock or draws a random value. */
  readonly warn?: Warn | undefined;
  /** Set for the store of a state machine, whose upcasts get the time of their entry, and so need no warning. */
  readonly machine?: object | undefined;
}

/** Encodes the inputs of a command, and decodes them in every version, converted to the current one. */
export class CommandInputCoder {
  readonly version: number;
  /** Differs between releases whose schemas for the current version have different shapes. */
  readonly digest: number;
  /**
   * Decodes an input of a version from 1 to the current one.
   *
   * @throws `Damaged`, and what upcasts throw
   */
  readonly decode: (version: number, bytes: Uint8Array) => unknown;
  readonly #name: string;
  readonly #warn: Warn | undefined;
  readonly #current: StoredValueCoder;
  /**
   * Like `#current`, but also runs the Standard Schema, if there is one. That schema runs only where the command is
   * proposed, and the entry holds its output. So machines with different versions of the schema library apply the same
   * input.
   */
  readonly #proposed: ValueCoder<unknown>;
  /** The coder of each older version, from 1, and the conversion to the next. */
  readonly #upcasts: readonly { readonly coder: StoredValueCoder; readonly to: (input: never) => unknown }[];

  /** @throws `DefinitionInvalid` */
  constructor(name: string, { codec, schema, options }: InputDefinition, encoding: InputEncoding) {
    const { version = 1, upcasts = {} } = options;
    if (new TextEncoder().encode(name).length > NAME_BYTES_MAX || !name.isWellFormed() || name === '')
      throw invalid(name, `the name must have 1 to ${NAME_BYTES_MAX} bytes`);
    if (!Number.isInteger(version) || version < 1 || version > VERSION_MAX)
      throw invalid(name, `version must be a whole number from 1 to ${VERSION_MAX}, got ${version}`);
    this.version = version;
    this.digest = hashOf(shapeToJson(shapeOf(codec)));
    this.#name = name;
    this.#warn = encoding.machine === undefined ? encoding.warn : undefined;
    this.#current = compileCoder(codec, encoding.codec);
    this.#proposed = schema === undefined ? this.#current : valueCoder(schema, encoding.codec);
    this.#upcasts = Array.from({ length: version - 1 }, (_, i) => {
      const upcast = upcasts[i + 1];
      if (upcast === undefined) throw invalid(name, `version is ${version}, but there is no upcast from ${i + 1}`);
      const old = { addKeys: keyAdder(upcast.codec) };
      const { to } = upcast;
      const convert = (input: never): unknown => to(withRequiredKeys(input, old, encoding.rules));
      return { coder: compileCoder(upcast.codec, encoding.codec), to: convert };
    });
    this.decode = this.#decode.bind(this);
    const unused = Object.keys(upcasts).find((from) => !(Number(from) >= 1 && Number(from) < version));
    if (unused !== undefined) throw invalid(name, `there is an upcast from ${unused}, but version is ${version}`);
  }

  encode(input: unknown): Uint8Array {
    return encodeInput(this.#name, this.#proposed, input);
  }

  /** True if the schema, with its refinements, takes an encoded input of the current version once more. */
  acceptsAgain(bytes: Uint8Array): boolean {
    try {
      this.#proposed.encode(this.#current.decode(bytes));
      return true;
    } catch {
      return false;
    }
  }

  /** Encodes an input on which the schema has run already. */
  encodeOutput(input: unknown, version: number): Uint8Array {
    return (version === this.version ? this.#current : this.#upcasts[version - 1]!.coder).encodeStored(input);
  }

  #decode(version: number, bytes: Uint8Array): unknown {
    if (version === this.version) return this.#current.decode(bytes);
    const upcasts = this.#upcasts.slice(version - 1);
    const old = upcasts[0]!.coder.decode(bytes);
    const convert = (): unknown => upcasts.reduce<unknown>((input, { to }) => to(input as never), old);
    const input = this.#warn === undefined ? convert() : watchValues(convert, (global) => this.#warnOf(global));
    // The round trip validates the converted input, and normalizes it like a newly proposed one.
    return this.#current.decode(this.#current.encodeStored(input));
  }

  #warnOf(global: string): void {
    const message = (): string =>
      `an upcast of the command ${this.#name} used ${global}, so each run can get another input. Let it depend only ` +
      'on its argument';
    this.#warn?.('ImpureFunction', { path: `commands.${this.#name}` }, message);
  }
}

/** Validates and encodes the input that a caller has passed to a command. @throws `RowInvalid`, `UnknownField` */
export function encodeInput(name: string, coder: ValueCoder<unknown>, input: unknown): Uint8Array {
  try {
    return coder.encode(input);
  } catch (cause) {
    if (input !== undefined) throw cause;
    const advice = 'if it needs none, define it with z.null() or t.null, and pass null';
    throw new MemoirError('RowInvalid', `the input of the command ${name} is undefined: ${advice}`, { cause });
  }
}

function invalid(name: string, problem: string): MemoirError {
  const path = `commands.${name}`;
  return new MemoirError('DefinitionInvalid', `command ${JSON.stringify(name)}: ${problem}`, { path });
}
