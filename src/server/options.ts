import type { Commands } from '../fsm/types.js';
import type { EventSchemas, NoEvents, Tables } from '../index.js';
import type { User } from '../protocol/caller.js';
import type { ServerLimits } from './limits.js';
import type { Authenticate } from './login.js';

/** How long a store remembers which commands have run, in milliseconds. */
export interface CommandRetention {
  /** The queue of a client, from its newest command on. Default: 30 days. */
  readonly sessionMs: number;
  /** The outcome of a command with an id. Default: 24 hours. */
  readonly idMs: number;
}

/** Options of `serve`. */
export interface ServeOptions<S extends Tables, E extends EventSchemas = NoEvents, U extends User = User> {
  readonly authenticate: Authenticate<U>;
  /** What clients can do, as defined with `commandOn`. The store needs the `sessionTables` for them. */
  readonly commands?: Commands<S, E>;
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
  'limits',
  'retention',
  'origins',
  'prefix',
  'onError',
];
