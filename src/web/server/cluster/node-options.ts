import type { Commands } from '../../../commands/command-types.js';
import type { EventSchemas, NoEvents, Tables } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import { OPTION_NAMES, type ServeOptions } from '../options.js';

/**
 * Options of `serve` for a node of a cluster. A node that is behind a position in a request waits for up to 2 s, and
 * then answers 503.
 *
 * The tables must include `sessionTables()`. The leader runs the commands, so `user` must be plain data. A node answers
 * 503 while it is starting, stale or halted, or its data lack an upgrade, and clients retry automatically. Queries over
 * HTTP read `node.store`.
 */
export type ServeNodeOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
  C = Commands<S, E>,
> = Omit<ServeOptions<S, E, U, X, C>, 'propose' | 'forward'>;

export const NODE_OPTION_NAMES = OPTION_NAMES.filter((name) => name !== 'propose' && name !== 'forward');
