import type { Observer, Subscription } from 'rxjs';

import {
  detached,
  MAINTAINER,
  MemoirError,
  type EventSchemas,
  type Maintainer,
  type MaintainerHost,
  type Tables,
  type View,
} from '../../../core/facade.js';
import type { RememberedOutcomes } from '../../../commands/remembered-outcomes.js';
import { internalsOf, PAST, REMEMBERED_OUTCOMES, type PastReads, type ReadableStore } from '../../../store/facade.js';

export type ServedStore = ReadableStore<Tables, EventSchemas>;

export type StateListener = Omit<Maintainer, 'subscribe'>;

/** Keeps a state and the later ones in memory. Unlike a view, it never makes the store refuse a write. */
export type StatePin = ReturnType<MaintainerHost['pin']>;

/** The label under which the store lists the server as retaining history. */
export const LABEL = 'memoir/server';

/**
 * Gives the server the states and batches of a store as they are stored. It is a `Maintainer` of live queries that
 * maintains nothing within a commit.
 */
export class StoreStates implements Maintainer {
  /** Listeners are called within each commit, so they must only take note of it. */
  readonly listeners = new Set<StateListener>();
  /** How often the store has been restored. */
  restores = 0;
  readonly #host: MaintainerHost;

  static of(store: ServedStore): StoreStates {
    let found: StoreStates | undefined;
    StoreStates.observe(store, { next: (states) => (found = states) }).unsubscribe();
    return found!;
  }

  /** Emits the states of a store at once, and completes when the store closes. */
  static observe(store: ServedStore, observer: Partial<Observer<StoreStates>>): Subscription {
    // The first request may come from the body of `transactAsync`, in which the store refuses reads.
    return detached(() => store.live(QUERY, { label: LABEL }).subscribe(observer));
  }

  constructor(host: MaintainerHost) {
    this.#host = host;
  }

  get head(): number {
    return this.#host.log.head;
  }

  /** Defined if the store recomputes its past, even if it is wrapped. */
  get recomputedPast(): PastReads | undefined {
    return internalsOf(this.#host.log)[PAST]?.();
  }

  /** Also of a wrapped store. @throws `DefinitionInvalid` */
  get outcomes(): RememberedOutcomes {
    const outcomes = internalsOf(this.#host.log)[REMEMBERED_OUTCOMES]?.();
    if (outcomes !== undefined) return outcomes;
    const message = 'commands need a store of the entry `memoir`, not one of `memoir/core`';
    throw new MemoirError('DefinitionInvalid', message, { path: 'commands' });
  }

  /** A view of recorded rows, valid while pinned. Undefined if the state is not in memory or has erased values. */
  viewAt(offset: number): View<Tables> | undefined {
    return this.#host.viewAt(offset) as View<Tables> | undefined;
  }

  /** True if a past state must be reconstructed, although `viewAt` has a view of it. */
  isWrongInMemory(offset: number): boolean {
    return this.#host.isWrongInMemory(offset);
  }

  pin(offset: number): StatePin {
    return this.#host.pin(offset, LABEL);
  }

  /** Counts a run or an update of a live query, for the `stats` of the store. */
  countRun(): void {
    this.#host.countRun();
  }

  readonly subscribe: Maintainer['subscribe'] = (_, sink) => {
    sink.next({ offset: this.head, value: this });
    return () => undefined;
  };

  readonly deliver: Maintainer['deliver'] = (batch) => {
    for (const listener of this.listeners) listener.deliver(batch);
  };

  reset(): void {
    this.restores++;
    for (const listener of this.listeners) listener.reset();
  }
}

const QUERY = Object.assign(
  (): StoreStates => {
    throw new MemoirError('DefinitionInvalid', 'a served store must pass the query of live on as it is');
  },
  { [MAINTAINER]: StoreStates },
);
