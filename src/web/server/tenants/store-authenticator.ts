import type { User } from '../../../commands/sessions/caller.js';
import { STORE_HEADER } from '../../protocol/store-header.js';
import { Authenticator, isPromiseLike } from '../authenticator.js';
import type { Incoming, RequestHead } from '../http/exchange.js';
import type { CheckedLogin } from '../login.js';
import type { ServerParts } from '../route.js';
import { FORWARDED_STORE } from './peer-request.js';
import type { StorePrefix } from './store-prefix.js';
import { badNameError, noStoreError, otherStoreError } from './store-problems.js';
import type { AnyStoresOptions, StoreRequest } from './stores-options.js';

/** Finds a request's user and store. `storeOf` chooses the store; a request that names another one is refused. */
export class StoreAuthenticator extends Authenticator {
  readonly #options: AnyStoresOptions;
  readonly #prefix: StorePrefix;

  constructor(options: AnyStoresOptions, parts: ServerParts, prefix: StorePrefix) {
    super(options, parts);
    this.#options = options;
    this.#prefix = prefix;
  }

  override async loginOf(incoming: Incoming): Promise<CheckedLogin> {
    const { user, expires } = await super.loginOf(incoming);
    const inPath = decodeName(this.#prefix.storeIn(incoming.target));
    const inHeader = decodeName(incoming.header(STORE_HEADER));
    const { store, userKey } = await this.loginAs(user, incoming.head, inPath ?? inHeader);
    const named = [inHeader, decodeName(incoming.header(FORWARDED_STORE))];
    if (named.some((name) => name !== undefined && name !== store)) throw otherStoreError();
    return { user, expires, store, userKey };
  }

  /** @throws (rejects) a `ProblemError`, or what the option `storeOf` throws */
  override async loginAs(user: User, head: RequestHead, asked: string | undefined) {
    const { storeOf, userIds } = this.#options;
    const found = storeOf(requestOf(head, asked), user);
    const store: unknown = isPromiseLike(found) ? await this.withinLimit('storeOf', found) : found;
    if (store === undefined || store === null) throw noStoreError();
    if (typeof store !== 'string') throw badNameError(`storeOf must return a text, got ${typeof store}`);
    if (asked !== undefined && asked !== store) throw otherStoreError();
    const userKey = userIds === 'perStore' ? JSON.stringify([store, String(user.id)]) : undefined;
    return { user, expires: Infinity, store, userKey };
  }

  async mayCreate(name: string, user: User): Promise<boolean> {
    const { createStore } = this.#options;
    const found = typeof createStore === 'function' ? createStore(name, user) : createStore;
    return (isPromiseLike(found) ? await this.withinLimit('createStore', found) : found) === true;
  }
}

/** With node:http, the URL and the headers are built only if they are read. */
function requestOf(head: RequestHead, store: string | undefined): StoreRequest {
  return {
    store,
    method: head.method,
    get url() {
      return head.url;
    },
    get headers() {
      return head.headers;
    },
  };
}

function decodeName(text: string | undefined): string | undefined {
  try {
    return text === undefined ? undefined : decodeURIComponent(text);
  } catch {
    throw badNameError('the name of the store has an invalid percent-encoding');
  }
}
