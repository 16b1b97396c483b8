import { each, type ChangedRow, type Filter, type Route, type Router, type Watcher } from '../../../query/facade.js';
import { equalPlain, type Steps } from '../../../core/facade.js';
import type { UserQuery } from '../access/user-query.js';
import type { Scheduler } from '../resources/scheduler.js';
import { changesBetween, netChanges, type State } from './timeline.js';

/** The most routed changes kept for one step. Beyond it, the subscription scans the step's changes itself. */
const ROUTED_MAX = 1000;

interface Entry {
  readonly table: string;
  /** What the shared router calls. */
  readonly take: Watcher;
}

/**
 * Buffers the changes that the shared router sends to a live result, until the result is updated. For steps that the
 * result has missed, it reads the changes from the timeline instead.
 */
export class Inbox implements Pick<Router, 'add'> {
  readonly #router: Router | undefined;
  readonly #query: UserQuery;
  readonly #accepts: () => boolean;
  readonly #entries = new Map<Watcher, Entry>();
  /** Undefined once `ROUTED_MAX` is exceeded. */
  #routed: (readonly [Watcher, ChangedRow])[] | undefined = [];

  /** @param accepts called for each routed change; returns false while the result ignores the router */
  constructor(router: Router | undefined, query: UserQuery, accepts: () => boolean) {
    this.#router = router;
    this.#query = query;
    this.#accepts = accepts;
  }

  add(table: string, route: Route, watcher: Watcher): () => void {
    let entry = this.#entries.get(watcher);
    if (entry === undefined) this.#entries.set(watcher, (entry = { table, take: (one) => this.#take(watcher, one) }));
    const filters = route.filter((filter) => this.#isCheap(filter));
    return this.#router?.add(table, filters, entry.take) ?? doNothing;
  }

  /** Gives the result the changes that were routed. Returns false if some were dropped. */
  deliverRouted(): boolean {
    const routed = this.#routed;
    this.#routed = [];
    for (const [watcher, change] of routed ?? []) watcher(change);
    return routed !== undefined;
  }

  /** The number of changes that `deliverAll` would handle. */
  countAll(from: State, to: State): number {
    const lists = [...this.#entries.values()].flatMap(({ table }) => changesBetween(from, to, table));
    return lists.reduce((sum, { length }) => sum + length, 0);
  }

  /** Gives the result all changes of its tables, unfiltered: the result tests each change itself. */
  *deliverAll(scheduler: Scheduler, from: State, to: State): Steps<void> {
    this.#routed = [];
    for (const [watcher, { table }] of this.#entries) {
      const lists = changesBetween(from, to, table);
      yield* each(scheduler, lists.length === 1 ? lists[0]! : yield* netChanges(scheduler, lists), watcher);
    }
  }

  #take(watcher: Watcher, change: ChangedRow): void {
    const routed = this.#routed;
    if (routed === undefined || !this.#accepts()) return;
    const last = routed.at(-1);
    if (last?.[0] === watcher && last[1] === change) return;
    if (routed.push([watcher, change]) > ROUTED_MAX) this.#routed = undefined;
  }

  /**
   * True if the shared router may apply a filter. Its reads of related rows are charged to no user. So it follows any
   * relation of an access rule, but in a user's conditions only lookups by primary key.
   */
  #isCheap({ field }: Filter): boolean {
    const { tables } = this.#query.rights.policy;
    const isLookup = field.via.every(({ table, key }) => equalPlain(tables.get(table)?.primaryKey, key));
    return isLookup || this.#query.isOfRule(field.path);
  }
}

function doNothing(): void {
  // Without a router, there is no route to remove.
}
