import type { Commands } from '../../../commands/command-types.js';
import type { EventSchemas, NoEvents, Tables } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import type { RequestHead } from '../http/exchange.js';
import { invalidOption } from '../limits.js';
import { OPTION_NAMES, type AnyServeOptions, type ServeOptions } from '../options.js';

/** A request, as `storeOf` gets it. */
export interface StoreRequest extends RequestHead {
  /**
   * The store that the caller asks for: by `{store}` in the `prefix`, or by the option `store` of `connect`. A caller
   * can ask for any name, so check that the user belongs to it.
   */
  readonly store: string | undefined;
}

/**
 * Options of `serve` for many stores. The `prefix` may have placeholders, as in `/teams/{store}`. A store that cannot
 * be opened answers with 500, or with 503 if its log is unavailable or this release is too old. Only the limits on
 * outcomes count for each store; the others hold across all stores.
 *
 * Even if the `prefix` contains `{store}`, a client still needs the option `store`, which keeps the tenants apart in
 * its `storage`.
 */
export interface ServeStoresOptions<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  X = unknown,
  C = Commands<S, E>,
> extends Omit<ServeOptions<S, E, U, X, C>, 'propose' | 'forward'> {
  /**
   * Returns the name of the store for a request, or undefined to refuse it with 403. It is called after each call of
   * `authenticate`. Write it below that option, so that TypeScript knows the type of the user. An HTTP stream ends if
   * the result differs when it is authenticated again.
   *
   * If `storeOf` returns a different store than the client requested, the request is refused. The client's
   * `status.needs` becomes `login`, and its commands wait until the user switches back to that store. A store that does
   * not exist answers 404, unless `createStore` lets the request create it. A client without the option `store` is
   * refused.
   */
  readonly storeOf: (request: StoreRequest, user: U) => string | undefined | PromiseLike<string | undefined>;
  /** Whether a request may create its store if that has never existed. Default: false, which answers 404. */
  readonly createStore?: boolean | ((name: string, user: U) => boolean | PromiseLike<boolean>);
  /**
   * With `global`, an id means the same user in all stores, who has one set of limits. Use `perStore` if different
   * tenants can have users with equal ids. Default: `global`.
   */
  readonly userIds?: 'global' | 'perStore';
}

export type AnyStoresOptions = ServeStoresOptions<Tables, EventSchemas>;

export const STORES_OPTION_NAMES: readonly string[] = [
  'storeOf',
  'createStore',
  'userIds',
  ...OPTION_NAMES.filter((name) => name !== 'propose' && name !== 'forward'),
];

/** Checks the options that only many stores have. @throws `DefinitionInvalid` */
export function checkStoresOptions(options: AnyServeOptions): AnyStoresOptions {
  const given = options as AnyStoresOptions;
  if (typeof given.storeOf !== 'function')
    throw invalidOption('storeOf', 'must be a function that returns the name of the store for a request');
  if (!['function', 'boolean', 'undefined'].includes(typeof given.createStore))
    throw invalidOption('createStore', 'must be true, false or a function');
  if (![undefined, 'global', 'perStore'].includes(given.userIds))
    throw invalidOption('userIds', "must be 'global' or 'perStore'");
  return given;
}
