import type { Commands, RecordingOptions } from '../../commands/command-types.js';
import type { CommandRetention } from '../../commands/remembered-outcomes.js';
import type { Answer } from '../../fsm/types.js';
import type { EventSchemas, NoEvents, Tables } from '../../core/facade.js';
import type { TraceContext, User } from '../../commands/sessions/caller.js';
import type { AccessOptions } from './access/access-options.js';
import type { RequestHead } from './http/exchange.js';
import type { ServerLimits } from './limits.js';
import type { Authenticate } from './login.js';

/**
 * Appends an entry to the replicated log, and returns the complete answer that the state machine's `apply` gave for the
 * entry. The server calls this function concurrently, without waiting for earlier calls.
 */
export type Propose = (data: Uint8Array) => Answer<unknown> | PromiseLike<Answer<unknown>>;

/**
 * Returns the URL of the server to forward commands to, or undefined if no server accepts commands at the moment.
 *
 * @param address the `address` of the writer of a shared log, if that is known
 */
export type Forward = (address: string | undefined) => string | URL | undefined;

/**
 * If `authenticate` has a parameter without a type, TypeScript checks `record` twice: first with `User` for `U`, then
 * with the inferred user. This lets any fields pass the first check.
 */
type BeforeInference<U> = [User, keyof U] extends [U, keyof User]
  ? { readonly user?: readonly string[]; readonly personal?: object; readonly bytesMax?: number }
  : never;

/** Options of `serve`. */
export interface ServeOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
  C = Commands<S, E>,
> extends AccessOptions<S, E, U, X> {
  /**
   * Identifies the user of a request. If it finds no user, the response is 401.
   *
   * A single-use token fails when the server authenticates the HTTP stream again. Cache the result in a `WeakMap` keyed
   * by `request`, which is the same object each time.
   */
  readonly authenticate: Authenticate<U>;
  /**
   * The longest time between two calls of `authenticate` for an open stream, in ms. The stream ends if the call finds
   * no user, finds one that differs in any field, or fails. `Infinity` turns these calls off. Default: 60,000.
   *
   * Keep values that vary, such as a time, out of `user`.
   */
  readonly reauthenticateMs?: number;
  /**
   * The longest life of a stream, in ms. Its client then connects again, and so passes your middleware again. If
   * `authenticate` takes the user from a middleware, no other check sees a logout. `Infinity` keeps streams open.
   * Default: 60,000.
   */
  readonly reconnectMs?: number;
  /**
   * The commands that clients can run, by name, defined with `commandOn`. Each must have the option `allow`, except in
   * the previous release of a node. The store must have the `sessionTables`. Default: none.
   */
  readonly commands?: C;
  /**
   * Only for a state machine: appends a command to its replicated log. Without it, the machine is served read-only.
   * Default: none.
   */
  readonly propose?: Propose;
  /**
   * Tells a process that cannot write where to forward commands. Cookies and other headers are forwarded too, and the
   * writer authenticates the request again. Its `source` is then the forwarded request, and its `Set-Cookie` is
   * dropped. Without a shared `secret`, it sees the URL from this function, where any client can claim `https:`. If it
   * does not answer within 10 s, the caller gets 503. Without this option, a read-only store or a replica answers 403,
   * and a process of a shared log that cannot write answers 503. Default: none.
   *
   * For example, pass `(address) => address && address + '/api'`. You need no sticky sessions.
   */
  readonly forward?: Forward;
  /**
   * Records a W3C `traceparent` and `tracestate` in the `meta` of each command, whose handler gets them as `trace`.
   * `true` takes the headers of the request. A function returns the values instead, for example those of the active
   * span. Invalid values are ignored, as is a `tracestate` of more than 512 characters; `baggage` is never stored. If
   * the function throws, `onError` gets the error, and the commands run without a trace. A command that is sent again
   * keeps its first trace. With `forward`, the writer's option applies. In a state machine, the trace is part of the
   * entry. Default: false.
   *
   * With OpenTelemetry, the function returns an object that it has passed to
   * `propagation.inject(context.active(), carrier)`. Without a server, pass that object as the `meta` of `transact`. A
   * timer has only the `meta` that `schedule` gives it. A command gets its `trace` in its third argument, so pass that
   * on as `{ meta: trace }`.
   *
   * An effect can run days after its request, and in another process. To keep both in one trace, let its handler start
   * a span whose parent is `propagation.extract(ROOT_CONTEXT, meta)`. With `true`, callers choose the trace id and
   * whether it is sampled, so pass a function if you do not trust them.
   */
  readonly trace?: boolean | ((request: RequestHead) => Partial<TraceContext> | undefined);
  /**
   * Records each command in its batch, with its input and user, so that it can be replayed. Clients never see the
   * records. For a node, give this option to its release instead. `createFsm` records nothing. Default: false.
   *
   * A record stays as long as its batch, also for a rejected command. Backups, replicas and readers of change streams
   * get the record.
   */
  readonly record?: boolean | RecordingOptions<NoInfer<U>> | BeforeInference<NoInfer<U>>;
  /**
   * Members to add to the generated `openapi.json`, such as `info`, `security` and `components.securitySchemes`.
   * Default: none.
   */
  readonly openApi?: Readonly<Record<string, unknown>>;
  /**
   * The key that signs the tokens with which clients resume syncing, and the URLs of forwarded requests: at least 32
   * random characters, the same in all processes. Default: a random key, so a client downloads all its data again when
   * it reaches another process or the server has restarted.
   */
  readonly secret?: string | undefined;
  /**
   * Limits on requests, queries and connections. Those that you omit keep their defaults. Default: set per field.
   */
  readonly limits?: Partial<ServerLimits>;
  /**
   * Replaces the store's `retention` for the commands of this server, including those of its `run`. Default: the
   * store's.
   *
   * A user who has too many outcomes gets 429 for new commands. A retry whose outcome expired under an earlier, shorter
   * value runs again, even with its `age`.
   */
  readonly retention?: Partial<CommandRetention>;
  /**
   * Other origins whose pages may send requests with cookies (CORS), such as `['https://app.example.org']`. Default:
   * none.
   *
   * To send cookies from such a page, give the client a `fetch` that sets `credentials: 'include'`.
   */
  readonly origins?: readonly string[];
  /**
   * The path at which the handler is mounted, such as `/api`. Omit it if the framework strips it, as Express does.
   * Default: none.
   */
  readonly prefix?: string;
  /**
   * Called with unexpected errors, whose details are not sent to the client: those behind a response with status 500,
   * and those that a command handler or `propose` throws. It is not called for a `Rejection`, or for a write that fails
   * with `Conflict`, `RowNotFound`, `UniqueViolation` or a violated reference. With a state machine, no `MemoirError`
   * of a handler is reported. It also gets the server's warnings. Default: `console.error`.
   */
  readonly onError?: (error: unknown) => void;
}

export type AnyServeOptions = ServeOptions<Tables, EventSchemas>;

export const OPTION_NAMES: readonly string[] = [
  'authenticate',
  'reauthenticateMs',
  'reconnectMs',
  'commands',
  'propose',
  'forward',
  'trace',
  'record',
  'openApi',
  'access',
  'hideInResults',
  'relations',
  'events',
  'meta',
  'secret',
  'limits',
  'retention',
  'origins',
  'prefix',
  'onError',
];
