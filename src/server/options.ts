import type { Commands } from '../commands/command-types.js';
import type { Answer } from '../fsm/types.js';
import type { EventSchemas, NoEvents, Tables } from '../entries/index.js';
import type { User } from '../protocol/caller.js';
import type { AccessOptions } from './access/access-options.js';
import type { ServerLimits } from './limits.js';
import type { Authenticate } from './login.js';

/** How long a store remembers which commands have run, in milliseconds. */
export interface CommandRetention {
  /** The queue of a client, from its newest command on. Default: 30 days. */
  readonly sessionMs: number;
  /** The outcome of a command with an id. Default: 24 hours. */
  readonly idMs: number;
}

/**
 * Appends an entry to the replicated log, and returns what `apply` has answered for it, with all its members. It is
 * called again before earlier calls have ended.
 */
export type Propose = (data: Uint8Array) => Answer<unknown> | PromiseLike<Answer<unknown>>;

/**
 * Returns the URL of the handler that accepts commands; undefined if there is none now.
 *
 * @param address the `address` of the writer of a shared log, if that is known
 */
export type Forward = (address: string | undefined) => string | URL | undefined;

/** Options of `serve`. */
export interface ServeOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
> extends AccessOptions<S, E, U, X> {
  readonly authenticate: Authenticate<U>;
  /** What clients can do, as defined with `commandOn`. The store needs the `sessionTables` for them. */
  readonly commands?: Commands<S, E>;
  /** How a state machine gets commands into its log. Without it, the machine is read-only. */
  readonly propose?: Propose;
  /** Where a store that cannot write passes commands on to, with their cookies and other headers. */
  readonly forward?: Forward;
  /** Members of the OpenAPI document, such as `info`, `security` and `components.securitySchemes`. */
  readonly openApi?: Readonly<Record<string, unknown>>;
  /**
   * Signs the tokens with which clients resume: at least 32 random characters, the same in all processes. Without it,
   * a client gets its whole state again from another process, and after a restart.
   */
  readonly secret?: string | undefined;
  readonly limits?: Partial<ServerLimits>;
  readonly retention?: Partial<CommandRetention>;
  /** The origins of other sites whose pages may send requests, with cookies: `['https://app.example.org']`. */
  readonly origins?: readonly string[];
  /** The path that all requests begin with, such as `/api`, unless the host removes it as Express does. */
  readonly prefix?: string;
  /** Gets the errors of which a client learns only the code, but for refused writes. Default: `console.error`. */
  readonly onError?: (error: unknown) => void;
}

export type AnyServeOptions = ServeOptions<Tables, EventSchemas>;

export const OPTION_NAMES: readonly string[] = [
  'authenticate',
  'commands',
  'propose',
  'forward',
  'openApi',
  'access',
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
