import type { Events as EventSchemas, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { outputCodec } from '../codecs/standard-schema/output-codec.js';
import type { StandardSchema } from '../codecs/standard-schema/standard-schema.js';
import type { Schema } from '../codecs/standard-schema/standard-types.js';
import type { Codec, TypeOf } from '../codecs/values/codec.js';
import { MemoirError } from '../platform/errors.js';
import type { User } from './sessions/caller.js';
import { Rejection, takeRejection } from './rejection.js';
import type {
  CallInfo,
  Command,
  CommandAccessOptions,
  CommandOptions,
  CommandRecordingOptions,
  CommandUndoOptions,
  EntryInfo,
  Handler,
  HandlerInfo,
  SchemaCommand,
} from './command-types.js';
import { keyAdder } from '../codecs/values/required-keys.js';
import { RULES_VERSION } from '../txn/rules-version.js';

/**
 * Defines a command from the codec of its input and a handler. The handler must be deterministic: it may depend only on
 * the tables, the input, the entry, `tx.nextId` and `tx.random`. If it throws, its writes are undone and the proposer
 * receives the error as the answer.
 */
export interface DefineCommand<S extends Tables, E extends EventSchemas = NoEvents, Info = EntryInfo> {
  /** A Standard Schema runs when the command is encoded, and the handler gets its output. */
  <C extends StandardSchema, A>(
    schema: C,
    handler: Handler<S, TypeOf<C>, A, E, Info>,
    options?: CommandOptions<TypeOf<C>, Schema> &
      CommandAccessOptions<S, TypeOf<C>, E, UserOf<Info>> &
      CommandUndoOptions<S, E, UserOf<Info>> &
      CommandRecordingOptions<TypeOf<C>, UserOf<Info>>,
  ): SchemaCommand<S, C, A, E> & UserNeeds<UserOf<Info>>;
  <C extends Codec, A>(
    codec: C,
    handler: Handler<S, TypeOf<C>, A, E, Info>,
    options?: CommandOptions<TypeOf<C>, Schema> &
      CommandAccessOptions<S, TypeOf<C>, E, UserOf<Info>> &
      CommandUndoOptions<S, E, UserOf<Info>> &
      CommandRecordingOptions<TypeOf<C>, UserOf<Info>>,
  ): Command<S, TypeOf<C>, A, E> & UserNeeds<UserOf<Info>>;
}

type UserOf<Info> = Info extends CallInfo<infer U> ? U : User;

/** Marks the type of a command whose user has more than an `id`. The property does not exist at run time. */
type UserNeeds<U extends User> = Pick<U, 'id'> extends U ? unknown : { readonly needsUser?: true };

/** What `commandOn` returns. */
export interface DefineCommands<S extends Tables, E extends EventSchemas = NoEvents> extends DefineCommand<S, E> {
  /**
   * Returns a function that defines commands which users call through `memoir/server`. The third argument of their
   * handlers also has `user`, `id`, `idFor` and `newId`. With `run` of a store or a node, the user is
   * `{ id: 'memoir.node' }`. An entry of `createFsm` without a user is rejected with `UserMissing`.
   *
   * @typeParam U what `authenticate` returns as the user
   */
  forUser<U extends User = User>(): DefineCommand<S, E, HandlerInfo<U>>;
}

/**
 * Returns a function that defines commands on the given tables, with typed transactions.
 *
 * @param _tables the tables of the store or state machine; used only for their types
 * @param _events its domain events, if it has any; used only for their types
 * @returns the function to define commands with; see {@link DefineCommand}
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { createFsm } from 'memoir/fsm';
 *
 * const tables = { counters: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
 * const command = commandOn(tables);
 * const fsm = createFsm({
 *   tables,
 *   commands: {
 *     add: command(t.strict({ id: t.string, by: t.number }), (tx, { id, by }) => {
 *       const n = (tx.counters.get(id)?.n ?? 0) + by;
 *       tx.counters.put({ id, n });
 *       return n;
 *     }),
 *   },
 * });
 * const data = fsm.encode('add', { id: 'a', by: 2 }, { at: 0 });
 * console.log(fsm.apply({ index: 7, term: 1, data })); // { status: 'accepted', index: 7, offset: 1, value: 2 }
 * ```
 */
export function commandOn<S extends Tables, E extends EventSchemas = NoEvents>(
  _tables: S,
  _events?: E,
): DefineCommands<S, E> {
  return Object.assign(
    definer((handler) => handler),
    { forUser: () => definer(requireUser) },
  );
}

type AnyHandler = (tx: unknown, input: unknown, info: EntryInfo) => unknown;

const givenHandlers = new WeakMap<object, unknown>();

/** The handler of a command without its check `allow`, for a timer, or a trial whose writes are discarded. */
export function withoutAllow<H extends object>(handler: H): H {
  return (givenHandlers.get(handler) as H | undefined) ?? handler;
}

function definer(wrap: (handler: AnyHandler) => AnyHandler) {
  return (schema: Schema, handler: unknown, options: CommandOptions<unknown, Schema> = {}) => {
    if (typeof handler !== 'function')
      throw new MemoirError('DefinitionInvalid', `a handler must be a function, got ${typeof handler}`);
    const input = inputOf(schema);
    const allowed = wrap(withAllow(handler as AnyHandler, (options as { readonly allow?: unknown }).allow));
    const guarded = underRules(allowed, input);
    givenHandlers.set(guarded, underRules(handler as AnyHandler, input));
    return { ...input, handler: guarded, options: withOutputCodecs(options) } as never;
  };
}

/** Wraps a handler in its `allow` check, so that the check applies unless a caller uses `withoutAllow`. */
function withAllow(handler: AnyHandler, allow: unknown): AnyHandler {
  if (allow === undefined || allow === true) return handler;
  if (typeof allow !== 'function')
    throw new MemoirError('DefinitionInvalid', `allow must be true or a function, got ${typeof allow}`);
  const isAllowed = allow as (tx: unknown, user: User, input: unknown) => unknown;
  return requireUser((tx, input, info) => {
    if (isAllowed(tx, (info as CallInfo).user, input) === true) return handler(tx, input, info);
    throw new Rejection('NotAllowed', 'the option allow of the command has not returned true');
  });
}

function requireUser(handler: AnyHandler): AnyHandler {
  return (tx, input, info) => {
    if (!('user' in info)) throw new Rejection('UserMissing', 'the command needs a user: send it through serve');
    return handler(tx, input, info);
  };
}

function inputOf(schema: Schema): { readonly codec: Codec; readonly schema?: StandardSchema } {
  const codec = outputCodec(schema);
  return codec === schema ? { codec } : { codec, schema: schema as StandardSchema };
}

/** Derives the codecs of the upcasts. Logged inputs are only decoded; schemas validate inputs from old clients. */
function withOutputCodecs({ upcasts, ...options }: CommandOptions<unknown, Schema>): CommandOptions<unknown> {
  if (upcasts === undefined) return options;
  const steps = Object.entries(upcasts).map(([from, step]) => [from, { ...step, ...inputOf(step.codec) }] as const);
  return { ...options, upcasts: Object.fromEntries(steps) };
}

/** Gives a handler the keys that its codec requires, and turns a tagged error that it has returned into a rejection. */
function underRules(handler: AnyHandler, { codec, schema }: ReturnType<typeof inputOf>): AnyHandler {
  // The `tx` of a client has no version, and follows the current rules.
  const isCurrent = (tx: unknown): boolean =>
    ((Reflect.get(Object(tx), RULES_VERSION) as number | undefined) ?? 2) >= 2;
  return (tx, input, info) => {
    const addKeys = schema === undefined ? keyAdder(codec) : undefined;
    try {
      return handler(tx, addKeys !== undefined && isCurrent(tx) ? addKeys(input) : input, info);
    } catch (error) {
      const rejection = takeRejection(error);
      throw rejection !== undefined && isCurrent(tx) ? rejection : error;
    }
  };
}
