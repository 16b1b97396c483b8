import type { AnyCommand } from '../../../features/commands/command-types.js';
import { inputReader, type ReadInput } from '../../../web/protocol/command-input.js';
import { ServedCommand } from '../../../web/server/commands/served-command.js';
import { sameCommonParts } from '../report/comparison.js';
import { CannotRerun } from './command-source.js';
import { validatorOf, type Validate, type Validated } from './validate-again.js';

/** A command's current definition. Recorded inputs are schema outputs, so transforms must not run on them again. */
export class CurrentCommand {
  readonly handler: AnyCommand['handler'];
  readonly #withCodecs: ServedCommand;
  /** The input readers, by command version. */
  readonly #schemas: ReadonlyMap<number, ReadInput>;
  readonly #validators: ReadonlyMap<number, Validate>;

  constructor(name: string, command: AnyCommand) {
    const { codec, handler, options } = command;
    const steps = Object.entries(options.upcasts ?? {});
    const upcasts = Object.fromEntries(steps.map(([from, step]) => [from, { codec: step.codec, to: step.to }]));
    const older = steps.map(([from, step]) => [Number(from), inputReader(step)] as const);
    this.handler = handler;
    this.#withCodecs = new ServedCommand(name, { codec, handler, options: { ...options, upcasts } });
    this.#schemas = new Map([...older, [this.#withCodecs.version, inputReader(command)]]);
    const versions = [...steps, [this.#withCodecs.version, command] as const];
    this.#validators = new Map(versions.map(([version, { schema }]) => [Number(version), validatorOf(schema)]));
  }

  reads(version: number): boolean {
    return version >= this.#withCodecs.oldest && version <= this.#withCodecs.version;
  }

  /** Validates a recorded input with that version's Standard Schema. Transforms can make the result `unknown`. */
  validate(version: number, input: unknown): Validated {
    return this.#validators.get(version)!(input);
  }

  /** @throws `CannotRerun`, and what an upcast throws */
  read(version: number, input: unknown): unknown {
    try {
      return this.#withCodecs.read(version, input).input;
    } catch {
      return this.#withCodecs.read(version, this.#withDefaults(version, input)).input;
    }
  }

  /** The schema may add and remove fields. If it changes or rejects a value, the command cannot be replayed. */
  #withDefaults(version: number, input: unknown): unknown {
    try {
      const output = this.#schemas.get(version)!(input);
      if (sameCommonParts(input, output)) return output;
    } catch {
      // Reported below, like a changed value.
    }
    throw new CannotRerun({ name: this.#withCodecs.name, reason: 'input' });
  }
}
