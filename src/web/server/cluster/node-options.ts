import type { Commands } from '../../../features/commands/command-types.js';
import type { EventSchemas, NoEvents, Tables } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import type { ReadableStore } from '../../../store/facade.js';
import { OPTION_NAMES, type ServeOptions } from '../options.js';

export const PREVIOUS_OPTION_NAMES = ['access', 'commands', 'events', 'relations'] as const;

/** The options of `serve` that can differ for the previous release of a node. */
export type PreviousServeOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
> = Pick<ServeOptions<S, E, U, X>, (typeof PREVIOUS_OPTION_NAMES)[number]>;

/**
 * Options of `serve` for a node of a cluster. `P` is the type of `node.previous` while that is defined. A node that is
 * behind a position in a request waits for up to 2 s, and then answers 503. A command goes into the log in the version
 * that its client has sent, so upcasts must be deterministic.
 *
 * The tables must include `sessionTables()`. Clients can run the `commands` that you list, but cannot undo or redo.
 * Keep `user` small, since each entry contains it. A node answers 503 while it is starting, stale, halted or activating
 * a release, and clients retry automatically. Queries over HTTP read `node.store`.
 */
export interface ServeNodeOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
  P = undefined,
  C = Commands<S, E>,
> extends Omit<ServeOptions<S, E, U, X, C>, 'propose' | 'forward'> {
  /**
   * What to serve while the cluster runs the previous release. Default: the same rules, and the previous definitions of
   * the same commands. `serve` asks for it if a served table or field is renamed or dropped, if a rule names something
   * new or is a function that could, or if only the new definition of a command has `allow`. Meanwhile a new client
   * keeps the commands that need the new release, and stays offline while it queries a new table or field.
   */
  readonly previous?: P extends { readonly store: ReadableStore<infer T, infer F> }
    ? PreviousServeOptions<T, F, NoInfer<U>, NoInfer<X>>
    : never;
}

export type AnyNodeOptions = ServeNodeOptions<
  Tables,
  EventSchemas,
  User,
  unknown,
  { readonly store: ReadableStore<Tables, EventSchemas> }
>;

export const NODE_OPTION_NAMES: readonly string[] = [
  ...OPTION_NAMES.filter((name) => name !== 'propose' && name !== 'forward'),
  'previous',
];
