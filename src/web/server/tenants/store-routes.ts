import type { Hold, HostedStore, Hosting } from '../../../tenants/hosting.js';
import { Policy } from '../access/policy.js';
import { commandsRoute, type CommandsRoute } from '../commands/commands-route.js';
import { closedError } from '../http/problems.js';
import type { ReadParts } from '../reads/read-parts.js';
import { servedDefinitions } from '../releases/served-definitions.js';
import { StateReader } from '../resources/state-reader.js';
import type { Route, ServerParts } from '../route.js';
import { readRoutes } from '../routes.js';
import { Tokens } from '../sync/tokens.js';
import type { AnyStoresOptions } from './stores-options.js';

/** What the server keeps for an open store. Routes are made on first use. */
interface StoreState {
  readonly parts: ServerParts;
  readonly closing: AbortController;
  commands?: Route['handle'];
  readParts?: ReadParts;
  reads?: readonly Route[];
}

/** The routes of each open store. They share the limits, and what is compiled from the options. */
export class StoreRoutes {
  /** The routes of a blank store, which handle no request. */
  readonly templates: readonly Route[];
  readonly #options: AnyStoresOptions;
  readonly #blank: ReadParts;
  readonly #commands: CommandsRoute | undefined;
  readonly #tokens: Tokens;
  readonly #states = new WeakMap<HostedStore, StoreState>();

  /** @param parts the server parts for a blank store @throws `DefinitionInvalid` */
  constructor(parts: ReadParts, options: AnyStoresOptions) {
    this.#options = options;
    this.#blank = parts;
    this.#commands = options.commands && commandsRoute(parts.store, parts, options);
    this.#tokens = Tokens.of(options.secret);
    this.templates = [...(this.#commands ? [this.#commands] : []), ...readRoutes(this.#blank, this.#tokens)];
  }

  /** Ends the work for each store when it closes, or when the handler does. */
  follow(hosting: Hosting): void {
    const reason = closedError();
    const forget = (store: HostedStore): void => {
      this.#states.get(store)?.closing.abort(reason);
      this.#states.delete(store);
    };
    const stopListening = hosting.onClosing((_, store) => forget(store));
    this.#blank.closed.addEventListener('abort', () => {
      stopListening();
      for (const [, store] of hosting.openStores()) forget(store);
    });
  }

  routeOf(template: Route, hold: Hold): Pick<Route, 'handle'> {
    const state = this.#states.get(hold.store) ?? this.#add(hold.store);
    if (template === this.#commands) return { handle: (state.commands ??= this.#commands.handlerFor(state.parts)) };
    state.reads ??= readRoutes(this.readPartsOf(hold), this.#tokens.forStore(hold.name));
    return state.reads.find(({ path }) => path === template.path)!;
  }

  readPartsOf({ store }: Hold): ReadParts {
    const state = this.#states.get(store) ?? this.#add(store);
    if (state.readParts !== undefined) return state.readParts;
    const policy = new Policy(store, this.#options, state.parts.warn, this.#blank.policy);
    const definitions = servedDefinitions(policy, this.#blank.definitions);
    return (state.readParts = { ...state.parts, policy, definitions, canLag: false });
  }

  #add(store: HostedStore): StoreState {
    const closing = new AbortController();
    const state = { closing, parts: { ...this.#blank, store, reader: new StateReader(store), closed: closing.signal } };
    this.#states.set(store, state);
    return state;
  }
}
