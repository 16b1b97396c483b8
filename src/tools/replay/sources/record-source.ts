import { COMMAND_IDS, SESSIONS } from '../../../codecs/schema/table-roles.js';
import { cloneData } from '../../../codecs/values/plain-data.js';
import type { AnyCommand } from '../../../commands/command-types.js';
import { PLAIN_ID_PREFIX } from '../../../commands/own-calls.js';
import { recordedCommand, type RecordedCommand } from '../../../commands/recorded-commands/recorded-command.js';
import { storedRecordOf } from '../../../commands/recorded-commands/stored-record.js';
import { callInfo } from '../../../commands/sessions/caller.js';
import type { AnyBatch, Meta } from '../../../log/batch.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { inputReader, type ReadInput } from '../../../web/protocol/command-input.js';
import { CONFIRM } from '../../../web/protocol/commands.js';
import { REDO, UNDO } from '../../../web/protocol/undo.js';
import { ServedCommand } from '../../../web/server/commands/served-command.js';
import { sameCommonParts } from '../report/comparison.js';
import { CannotRerun, type CommandSource, type FoundCommand, type Rerun } from './command-source.js';
import { commandOfEntry, entryOf } from './entry-batches.js';
import { validatorOf, type Validate, type Validated } from './validate-again.js';

/** The field name that is reported when a handler copies the whole user. */
const ALL_FIELDS = '*';

/** Takes commands from the records that a server or a node has put into their batches. */
export class RecordSource implements CommandSource {
  readonly #commands: ReadonlyMap<string, CurrentCommand>;

  /** @throws `DefinitionInvalid` */
  constructor(commands: ReadonlyMap<string, AnyCommand>) {
    this.#commands = new Map(Array.from(commands, ([name, command]) => [name, new CurrentCommand(name, command)]));
  }

  commandOf(batch: AnyBatch): FoundCommand {
    const record = recordedCommand(batch);
    if (record === undefined) return this.#unrecordedCommand(batch);
    const { name, version, input, user, incomplete, run, outcome } = record;
    if (name === UNDO || name === REDO) return { name, reason: 'builtIn' };
    const command = this.#commands.get(name);
    if (command === undefined) return { name, reason: 'removed' };
    if (!command.reads(version)) return { name, reason: 'version' };
    if (incomplete !== undefined) return { name, reason: incomplete };
    // A record lacks the fields that were hidden from the user, so the handler would now remove them.
    if (batch.meta['code'] === 'HiddenFieldRemoved') return { name, reason: 'unread' };
    const { validity, input: validated } = command.validate(version, input);
    const { partialUser = false, direct = false, checksum, entry } = storedRecordOf(batch.meta)!;
    // Under rules version 0, a call without an id has no user.
    const lacksUser = direct && !record.id.startsWith(PLAIN_ID_PREFIX);
    const { index = 0, term = 0 } = entry ?? entryOf(batch) ?? {};
    const execute: Rerun['execute'] = (tx) =>
      withRecordedUser(record, partialUser, (watched) => {
        if (validity === 'invalid') throw new CannotRerun({ name, reason: 'input' });
        const info = lacksUser
          ? { index, term, at: tx.at }
          : withTrace(callInfo(watched, record.id, tx.at, index, term), batch.meta);
        return command.handler(tx, command.read(version, validated) as never, info);
      });
    const isUnvalidated = validity === 'unknown';
    const describe = () => ({ name, input, user: direct ? undefined : user });
    const call = direct ? undefined : JSON.stringify([user.id, record.id, checksum]);
    return { name, call, run, outcome, hasAnswer: !direct, isUnvalidated, execute, describe };
  }

  #unrecordedCommand(batch: AnyBatch): FoundCommand {
    // An erasure is not a command, although in a cluster its batch names one, and can change session rows.
    if (erasesOf(batch) !== undefined) return undefined;
    const entry = entryOf(batch);
    const name = entry === undefined ? calledCommand(batch, this.#commands) : commandOfEntry(entry, this.#commands);
    return name === undefined || name === CONFIRM ? undefined : { name, reason: 'unrecorded' };
  }
}

/** The name of a command without a record. One that is no longer defined is recognized by its session or id row. */
function calledCommand({ meta, changes }: AnyBatch, commands: ReadonlyMap<string, unknown>): string | undefined {
  const name = meta['command'];
  const isServed = changes.some(({ table, after }) => after && (table === SESSIONS || table === COMMAND_IDS));
  return typeof name === 'string' && (isServed || commands.has(name)) ? name : undefined;
}

function withTrace<A extends object>(info: A, { traceparent, tracestate }: Meta): A {
  if (traceparent === undefined) return info;
  return { ...info, trace: { traceparent, ...(tracestate !== undefined && { tracestate }) } };
}

/** A command's current definition. Recorded inputs are schema outputs, so transforms must not run on them again. */
class CurrentCommand {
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

/**
 * @param isPartial true if the user had more fields than the record
 * @throws `CannotRerun` if the handler read a field that the record lacks, whether it then returned or threw
 */
function withRecordedUser(
  { name, user }: RecordedCommand,
  isPartial: boolean,
  run: (user: RecordedCommand['user']) => unknown,
): unknown {
  const missing: string[] = [];
  const note = (target: object, field: string | symbol): object => {
    // `JSON.stringify` asks every object for `toJSON`.
    if (typeof field === 'string' && !(field in target) && field !== 'toJSON') missing.push(field);
    return target;
  };
  const watched = new Proxy(cloneData(user), {
    get: (target, field): unknown => Reflect.get(note(target, field), field),
    has: (target, field) => field in note(target, field),
    getOwnPropertyDescriptor: (target, field) => Reflect.getOwnPropertyDescriptor(note(target, field), field),
    ownKeys: (target) => Reflect.ownKeys(isPartial ? note(target, ALL_FIELDS) : target),
  });
  try {
    const value = run(watched);
    if (missing.length === 0 || value instanceof Promise) return value;
  } catch (error) {
    // `structuredClone` refuses a proxy.
    if ((error as Partial<Error> | undefined)?.name === 'DataCloneError') missing.push(ALL_FIELDS);
    if (missing.length === 0) throw error;
  }
  throw new CannotRerun({ name, reason: 'user', field: missing[0]! });
}
