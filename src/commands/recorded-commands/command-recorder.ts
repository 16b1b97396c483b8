import type { Codec } from '../../codecs/values/codec.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import type { StandardSchema } from '../../codecs/standard-schema/standard-schema.js';
import { copyPlain, setOwn, sizeOf } from '../../codecs/values/plain-data.js';
import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import type { User } from '../sessions/caller.js';
import { personalRules, type PersonalRule } from '../../codecs/definitions/personal-fields.js';
import { declaredShape, shapeOfInput } from './input-shapes.js';
import { checkPath, deletePath, omittedPaths, type FieldPath } from './omitted-fields.js';
import { hasFreeOrder, propertyOrder } from './property-order.js';
import type { RecordSettings } from './record-options.js';
import { checksumOf, type IncompleteReason, type StoredRecording } from './stored-record.js';
import { storedRules } from './stored-rules.js';

/** What a recorder needs to know of its command. `personal` and `omit` are unchecked. */
export interface RecorderCommand {
  readonly name: string;
  readonly version: number;
  readonly codec: Codec;
  readonly schema?: StandardSchema | undefined;
  readonly isBuiltIn: boolean;
  readonly personal?: unknown;
  readonly omit?: unknown;
}

type Draft = { -readonly [N in keyof StoredRecording]: StoredRecording[N] };

/** Makes the records of one command. */
export class CommandRecorder {
  readonly rules: readonly PersonalRule[] | undefined;
  readonly #command: RecorderCommand;
  readonly #settings: RecordSettings;
  readonly #omitted: readonly FieldPath[];
  readonly #hasFreeOrder: boolean;

  /** @throws `DefinitionInvalid` */
  constructor(command: RecorderCommand, settings: RecordSettings) {
    const { name, codec, schema, personal, omit } = command;
    const shape = shapeOfInput(codec);
    this.#command = command;
    this.#settings = settings;
    this.#omitted =
      omit === true || omit === undefined
        ? []
        : omittedPaths(`commands.${name}.omit`, omit, declaredShape(codec, schema));
    this.#hasFreeOrder = hasFreeOrder(shape);
    this.rules = personalRules(`commands.${name}.personal`, personal);
    for (const rule of this.rules ?? []) checkRule(rule, shape, this.#omitted);
  }

  /**
   * Creates a command record, and never throws. Call it before the handler, which may mutate the input and the user.
   *
   * @param input undefined if the server has refused it
   */
  record(id: string, user: User, input: unknown): StoredRecording {
    const { name, version } = this.#command;
    const record: Draft = { name, version, id, user: { id: user.id } };
    try {
      this.#addUser(record, user as StoredRecording['user']);
      const incomplete = this.#addInput(record, input, user);
      if (incomplete === undefined) record.checksum = checksumOf(name, id, record.user, record.input);
      else record.incomplete = incomplete;
      return sizeOf(record) <= this.#settings.bytesMax ? record : smallestRecording(record);
    } catch (cause) {
      this.#settings.onError(new Error(`the command ${name} is recorded without its input`, { cause }));
      return smallestRecording(record);
    }
  }

  #addUser(record: Draft, user: StoredRecording['user']): void {
    const { userFields, userRules } = this.#settings;
    for (const field of userFields) {
      if (user[field] === undefined) record.unset = [...(record.unset ?? []), field];
      else setOwn(record.user, field, copyPlain(user[field], 'MetaInvalid'));
    }
    if (Object.keys(user).some((field) => field !== 'id' && !userFields.includes(field))) record.partialUser = true;
    if (userRules !== undefined) record.userRules = storedRules(userRules, record.user);
  }

  #addInput(record: Draft, given: unknown, user: User): IncompleteReason | undefined {
    if (given === undefined) return 'unread';
    if (this.#command.isBuiltIn) return 'builtIn';
    if (this.#command.omit === true) return 'omitted';
    const input = copyPlain(given, 'MetaInvalid');
    const deleted = this.#omitted.reduce((count, path) => count + deletePath(input, path), 0);
    record.input = input;
    if (this.rules !== undefined) record.inputRules = storedRules(this.rules, input, user);
    if (deleted > 0) return 'omitted';
    if (this.#hasFreeOrder) record.order = propertyOrder(input);
    return undefined;
  }
}

/** A minimal record to retry with if the batch is refused. Undefined if the record is already minimal. */
export function smallerRecording(record: StoredRecording): StoredRecording | undefined {
  return record.incomplete === 'unstorable' ? undefined : smallestRecording(record);
}

function smallestRecording({ name, version, id, user, userRules }: StoredRecording): StoredRecording {
  return { name, version, id, user: { id: user.id }, userRules, incomplete: 'unstorable' };
}

function checkRule({ path, keyFields, fields }: PersonalRule, shape: Shape, omitted: readonly FieldPath[]): void {
  const branches = shape.kind === 'union' ? shape.branches : [shape];
  if (branches.some(({ kind }) => kind === 'list' || kind === 'tuple'))
    throw invalid(path, 'needs an input that is an object, not a list');
  for (const name of [...keyFields, ...fields.keys()]) checkPath(path, shape, [name]);
  const missing = keyFields.find((name) => omitted.some(([first]) => first === name));
  if (missing !== undefined) throw invalid(`${path}.key`, `${show(missing)} is in omit, but erasure needs the key`);
}
