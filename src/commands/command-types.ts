import type {
  Codec,
  EventSchemas,
  NoEvents,
  StandardSchema,
  Tables,
  Transaction,
  WrittenOf,
} from '../entries/index.js';
import type { Caller, User } from '../protocol/caller.js';
import type { Refusal } from '../protocol/commands.js';

/** What a command's handler is told about its entry. */
export interface EntryInfo {
  readonly index: number;
  readonly term: number;
  /** When it was proposed, in ms since 1970, by the proposer's clock. Other clocks differ between nodes: read none. */
  readonly at: number;
}

/** What the handler of a user's command is told. Outside a state machine, `index` and `term` are 0. */
export interface CallInfo<U extends User = User> extends EntryInfo, Caller<U> {}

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
  /** The Standard Schema that makes this input of what is proposed. */
  readonly schema?: StandardSchema;
  readonly handler: Handler<S, I, A, E>;
  /** `unknown`, because the handler already determines the type of the input. */
  readonly options: CommandOptions<unknown>;
}

/** The version of a command's input, and how to read older versions. */
export interface CommandOptions<I, C = Codec> {
  /** The current version of the input; 1 by default. */
  readonly version?: number;
  /** For each version before the current one, how to convert its inputs to the next version. */
  readonly upcasts?: Readonly<Record<number, Upcast<I, C>>>;
}

/** Converts a command's inputs from one version to the next. */
export interface Upcast<I, C = Codec> {
  /** The codec of the older version. */
  readonly codec: C;
  /** Set by `commandOn` if `codec` was a Standard Schema. */
  readonly schema?: StandardSchema;
  readonly to: (input: never) => I | Readonly<Record<string, unknown>>;
}

export type Commands<S extends Tables, E extends EventSchemas = NoEvents> = Readonly<
  Record<string, Command<S, never, unknown, E>>
>;

export type InputOf<C> = C extends { readonly schema: infer Z }
  ? WrittenOf<Z>
  : C extends { readonly handler: (tx: never, input: infer I, entry: EntryInfo) => unknown }
    ? I
    : never;

/** The union of what the given commands return. */
export type AnswerOf<C> = {
  [N in keyof C]: C[N] extends { readonly handler: (...args: never) => infer A } ? A : never;
}[keyof C];

export type AnyCommand = Command<Tables, never, unknown>;

/** What `serve` needs to know about an entry that it has proposed. */
export interface CallAnswer {
  /** `repeated`: the outcome is that of an earlier entry. `early`: an earlier command is missing, and nothing ran. */
  readonly kind: 'new' | 'repeated' | 'early';
  /** What the user may know of a rejection. */
  readonly refusal?: Refusal | undefined;
}
