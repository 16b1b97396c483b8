import type { DomainEvent, Events as EventSchemas, NoEvents } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { StandardSchema } from '../codecs/standard-schema/standard-schema.js';
import type { WrittenOf } from '../codecs/standard-schema/standard-types.js';
import type { Codec, TypeOf } from '../codecs/values/codec.js';
import type { Change } from '../log/batch.js';
import type { Transaction } from '../txn/transaction-types.js';
import type { PersonalFields } from '../codecs/definitions/personal-fields.js';
import type { Abort } from '../platform/async/abort.js';
import type { Caller, TraceContext, User } from './sessions/caller.js';
import type { Refusal } from './sessions/outcomes.js';

/** The third argument of a command handler: the command's entry in the replicated log. */
export interface EntryInfo {
  /** The position of the entry in the replicated log. */
  readonly index: number;
  /** The term of the entry, as in Raft. */
  readonly term: number;
  /**
   * When the command was proposed, in ms since 1970, by the proposer's clock. Use this time instead of reading a clock,
   * which would give a different time on each node.
   *
   * For a command of a client, the client's run uses the time of the call, and the server the time of its transaction.
   */
  readonly at: number;
  /** The trace of the request, if the server has the option `trace`. Pass it on as the `meta` of a timer. */
  readonly trace?: TraceContext;
}

/** The entry and the caller of a command. Outside a state machine, `index` and `term` are 0. */
export interface CallInfo<U extends User = User> extends EntryInfo, Caller<U> {}

/** The third argument of a handler defined with `forUser`. */
export interface HandlerInfo<U extends User = User> extends CallInfo<U> {
  /**
   * Returns the UUID for a name, such as `'card'`. It is derived only from the user, `id` and the name, so the client
   * and the server get the same one even if the handler takes different branches. Give each new row its own name.
   *
   * `newId()` counts its calls instead, so if the server skips a call, later rows get different ids on the client and
   * the server.
   */
  readonly idFor: (name: string) => string;
}

/** The function that executes a command: it reads and writes through `tx`, and returns the answer. */
export type Handler<S extends Tables, I, A, E extends EventSchemas = NoEvents, Info = EntryInfo> = (
  tx: Transaction<S, E>,
  input: I,
  entry: Info,
) => A extends PromiseLike<unknown> ? never : A;

/** A command as defined with `commandOn`. */
export interface Command<S extends Tables, I, A, E extends EventSchemas = NoEvents> {
  /** The codec of the handler's input. */
  readonly codec: Codec;
  /** The Standard Schema, if one was given. It validates the caller's input, and its output goes to the handler. */
  readonly schema?: StandardSchema;
  readonly handler: Handler<S, I, A, E>;
  /** The version of the input, and the conversions from older versions. */
  readonly options: CommandOptions<unknown>;
}

/** A command whose input has the Standard Schema `C`. */
export interface SchemaCommand<S extends Tables, C extends StandardSchema, A, E extends EventSchemas> extends Command<
  S,
  TypeOf<C>,
  A,
  E
> {
  readonly schema: C;
}

/** The version of a command's input, how to read older versions, and whether its handler is deterministic. */
export interface CommandOptions<I, C = Codec> {
  /**
   * The current version of the input; 1 by default.
   *
   * Raise the version when you add a field to the input. Otherwise, during a deploy, a server with the old release
   * rejects a plain HTTP request that has the field with `UnknownField`, as if the input were wrong.
   */
  readonly version?: number;
  /**
   * For each version before the current one, how to convert its inputs to the next version.
   *
   * A browser tab can stay open during a deploy, and then send a command with the old input. To accept that input,
   * raise the command's `version`, and add the old schema with a function that converts it, as in
   * `version: 2, upcasts: { 1: { codec: Euros, to: toCents } }`. Keep the entry as long as an offline client may have
   * queued a command with the old input.
   *
   * Upcasts form a chain, and the handler sees only the newest version. Aliases do not apply to inputs. Results and the
   * data of rejections are not converted.
   *
   * A client keeps a command that is too new for the server, and retries until the server is updated. If a reloaded
   * page has no upcast for a stored command, it discards the command, and its `onError` gets a `Rejection` with the
   * name and input.
   */
  readonly upcasts?: Readonly<Record<number, Upcast<I, C>>>;
  /**
   * `false` states that the handler reads the clock or draws random values on purpose. Otherwise, a store warns of
   * that. In `createFsm`, a handler always gets the entry's time, and `Math.random` is seeded by the entry.
   */
  readonly deterministic?: boolean;
}

/** The option `record` of a store, of `serve`, and of a cluster's release. */
export interface RecordingOptions<U extends User = User> {
  /** The fields of the user to record beside `id`. For a replay, name all that handlers read. Default: none. */
  readonly user?: readonly (keyof U & string)[];
  /** Declares which of those fields are personal, and whose they are, for `erase`. Default: none. */
  readonly personal?: PersonalFields<U> | readonly PersonalFields<U>[];
  /** Above this estimated size, a command record omits the input and the user's fields. Default: 256 KiB. */
  readonly bytesMax?: number;
}

/** What a store, a server or a node with the option `record` stores of a command's input. */
export interface CommandRecordingOptions<I, U extends User = User> {
  /**
   * Declares which fields hold personal data, and whose, as for an event; `erase` then replaces exactly these fields.
   * A function in `key` gets the input and the user. Default: `erase` must name the command as a place.
   *
   * A command's declaration is stored in each record, so it does not apply to earlier records. Those are only searched.
   * If a declared field is erased, the command's stored result becomes `'erased'`.
   */
  readonly personal?: NoInfer<PersonalFields<I, U> | readonly PersonalFields<I, U>[]>;
  /**
   * The fields that are never recorded, such as `['password', 'card.number']`, or true for the whole input. A path
   * passes through lists, and `*` stands for any name. A server that records refuses a path that the input's type does
   * not name, so end a transform with `.pipe(schema)`.
   */
  readonly omit?: true | readonly string[];
  /**
   * The fields that are named like secrets, such as `token`, and are meant to be recorded. Paths are as in `omit`. A
   * store, a server or a node that records refuses a schema with such a field, unless one of the two options lists it.
   * For a schema whose fields memoir cannot read, `[]` says that it has no secret.
   */
  readonly recorded?: readonly string[];
}

/** The option with which a command declares who may run it. */
export interface CommandAccessOptions<S extends Tables, I, E extends EventSchemas = NoEvents, U extends User = User> {
  /**
   * Returns true if the user may run the command with this input; otherwise it is rejected with `NotAllowed`. It runs
   * in the transaction, before the handler, and must be as deterministic. `true` states that every user may, or that
   * the handler checks. `serve` refuses a command without it. A timer does not call it.
   */
  readonly allow?: true | ((tx: Transaction<S, E>, user: U, input: NoInfer<I>) => boolean);
}

/** The options with which a command lets its user undo and redo it through a server. */
export interface CommandUndoOptions<S extends Tables, E extends EventSchemas = NoEvents, U extends User = User> {
  /**
   * Returns true if the user may undo or redo the command now. It runs on the server, in the transaction of the undo or
   * redo, before any row is restored. The handler does not run again, so this is the only check of the user's rights.
   * Without this option, the command is never undone.
   */
  readonly canUndo?: (tx: Transaction<S, E>, user: U, undone: UndoneCommand<S, E>) => boolean;
  /**
   * Runs in the same transaction, after the rows have been restored, for example to emit events that correct those of
   * the command. Required if the command emits events, because events cannot be taken back.
   */
  readonly compensate?: (tx: Transaction<S, E>, user: U, undone: UndoneCommand<S, E>) => void;
}

/** What an undo or a redo takes back: the work of a command, or for a redo, the work of its undo. */
export interface UndoneCommand<S extends Tables, E extends EventSchemas = NoEvents> {
  readonly kind: 'undo' | 'redo';
  /** The changes to revert: each row is restored to its `before` value. */
  readonly changes: readonly Change<S>[];
  readonly events: readonly DomainEvent<E>[];
}

/** The undo options of any command. The callbacks of untyped programs can return anything. */
export interface AnyUndoOptions {
  readonly canUndo: (tx: Transaction<Tables>, user: User, undone: UndoneCommand<Tables>) => unknown;
  readonly compensate: AnyUndoOptions['canUndo'] | undefined;
}

/** Converts a command's inputs from one version to the next. */
export interface Upcast<I, C = Codec> {
  /** The codec of the older version. */
  readonly codec: C;
  /** Set by `commandOn` if `codec` was a Standard Schema. */
  readonly schema?: StandardSchema;
  /** Converts an input of the older version to the next version. */
  readonly to: (input: never) => I | Readonly<Record<string, unknown>>;
}

/** Commands by name, as passed to a store, a node, `serve` and `connect`. */
export type Commands<S extends Tables, E extends EventSchemas = NoEvents> = Readonly<
  Record<string, Command<S, never, unknown, E>>
>;

/** Commands of any tables and events. */
export type UncheckedCommands = Readonly<Record<string, { readonly handler: (...args: never) => unknown }>>;

/** The commands `C`, which must fit the tables and events of their store, as far as their types are known. */
export type CheckedCommands<C, S extends Tables, E extends EventSchemas> = C &
  NoInfer<[UncheckedCommands] extends [C] ? unknown : Commands<S, E>>;

/** The type of the input that a caller passes to the command `C`. */
export type InputOf<C> = C extends { readonly schema: infer Z }
  ? WrittenOf<Z>
  : C extends { readonly handler: (tx: never, input: infer I, entry: EntryInfo) => unknown }
    ? I
    : never;

/** The input for `store.run` and `schedule`. Their user has only an `id`, so nothing fits a command that needs more. */
export type OwnInputOf<C> = InputOf<C> &
  (Required<C> extends { readonly needsUser: true } ? { 'the user of this call has only an id': never } : unknown);

/** The union of what the given commands return. */
export type AnswerOf<C> = {
  [N in keyof C]: C[N] extends { readonly handler: (...args: never) => infer A } ? A : never;
}[keyof C];

/** Options of `store.run`. A node has the same ones. */
export interface CommandRunOptions {
  /**
   * Makes the call safe to repeat within `retention.idMs`: a repetition gets the first result, `Rejection` or refused
   * write, with `repeated: true`. After any other error, it runs the command again. Needs `sessionTables()`, and a
   * result that is plain data. Default: none.
   *
   * The same id with another input is refused with `Conflict`, even if a release has only changed the form of the
   * input.
   */
  readonly id?: string;
  /** How long to wait for the outcome, in ms. It starts again after a wait for a rebuild. Default: 10,000. */
  readonly timeoutMs?: number;
  /** Ends the wait. It does not undo a command that has run. */
  readonly signal?: Abort;
}

/** What a command has returned. */
export interface CommandResult<A> {
  readonly value: A;
  /** The offset of its batch, also if the call is `repeated`. It is the store's head if the call wrote nothing. */
  readonly offset: number;
  /** Set if the command has run and written nothing. `undo` then does nothing for this result. */
  readonly appended?: false;
  /** Set if an earlier call with the same `id` has run the command. The `value` and the `offset` are from then. */
  readonly repeated?: true;
  /**
   * Set if the call is `repeated`, and memoir 0.14 has stored its outcome, without an offset. The `offset` is then the
   * store's head, and `undo` refuses this result.
   */
  readonly hasLaterOffset?: true;
}

/** The method of a store that has the option `commands`. */
export interface RunMethod<C> {
  /**
   * Runs a command in a transaction, as the user `{ id: 'memoir.node' }`, and resolves when it is committed. It is
   * asynchronous in memory too, like `run` of a node.
   *
   * @throws (rejects) the `Rejection` of the command, or one with the code of the error that it has thrown;
   *   `RowInvalid` for an invalid input; `LogRefused` if the command was not run; `OutcomeUnknown` if it may have been;
   *   `ProjectionStale` if it was not run, because a rebuild has failed or has outlasted the timeout;
   *   `HistoryFull` if it was not run, because its id is new and the outcomes have reached `outcomeBytesMax`
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   * import { commandOn } from 'memoir/commands';
   *
   * const tables = { notes: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
   * const add = commandOn(tables)(t.string, (tx, id) => tx.notes.insert({ id }));
   * const store = createStore({ tables, commands: { add } });
   * console.log(await store.run('add', 'n1')); // { value: { id: 'n1' }, offset: 1 }
   * ```
   */
  run<N extends keyof C & string>(
    name: N,
    input: OwnInputOf<C[N]>,
    options?: CommandRunOptions,
  ): Promise<CommandResult<AnswerOf<Pick<C, N>>>>;
}

export type AnyCommand = Command<Tables, never, unknown>;

/** The part of an `Answer` that `serve` reads. It is present for commands that `serve` has proposed. */
export interface CallAnswer {
  /**
   * `new`: this is the first entry with the command. `repeated`: the command is a retry, and the outcome is that of the
   * earlier entry. `early`: the command did not run, because a command that must precede it is missing.
   */
  readonly kind: 'new' | 'repeated' | 'early';
  /** The details of a rejection that may be sent to the user. */
  readonly refusal?: Refusal | undefined;
  /** The index that caused a `UniqueViolation`. It is not stored, so the answer to a retry lacks it. */
  readonly violated?: { readonly table: string; readonly index: string };
  /** True if the handler failed by a programming error, such as an invalid row. Not stored for retries. */
  readonly isUnexpected?: boolean;
}
