import {
  checked,
  detached,
  HistoryStamp,
  MemoirError,
  onAbort,
  settled,
  type HistoryChanges,
  type Position,
  type Steps,
  type Tables,
  type View,
} from '../../../core/facade.js';
import { internalsOf, PAST, REMEMBERED_OUTCOMES, workOnPast, type PastWork } from '../../../store/facade.js';
import { host } from '../host.js';
import type { Charge } from './memory-account.js';
import { LABEL, StoreStates, type ServedStore } from './store-states.js';

/** The bytes that a row takes in a rebuilt state, with its index entries. */
const REBUILT_ROW_BYTES = 250;

/** The request that a job works for. */
export interface Requester {
  readonly signal: AbortSignal;
  charge(): Charge;
}

type Point = number | Date | Position;

type Work<A> = (view: View<Tables>) => Steps<A>;

interface PastRead<A> {
  readonly point: Point;
  readonly work: Work<A>;
  /** True for the rows that the store has shown at that point, instead of recomputed ones. */
  readonly isRecorded: boolean;
}

const NO_BOUNDARIES: ReadonlyMap<string, number> = new Map();

/** Ends work on a state that must not be shown any more. */
class Outdated extends Error {}

/** Lends states of the store to the jobs of requests, and charges their users for what that keeps in memory. */
export class StateReader {
  readonly #store: ServedStore;
  #states: StoreStates | undefined;
  #changes: Readonly<HistoryChanges> | undefined;
  /** Resolves when the last job that has asked for a rebuilt state is done with it. */
  #lastRebuild = detached(() => Promise.resolve());
  /** The number of jobs that read a state which is not in memory. */
  #loadingJobs = 0;
  /** The offset of the newest erasure that is known to have ended. */
  #endedErasure = 0;

  constructor(store: ServedStore) {
    this.#store = store;
  }

  get states(): StoreStates {
    return (this.#states ??= StoreStates.of(this.#store));
  }

  /** A closed store has no `states`, and a node may be served with one. @throws `DefinitionInvalid` */
  get outcomes(): StoreStates['outcomes'] {
    return internalsOf(this.#store)[REMEMBERED_OUTCOMES]?.() ?? this.states.outcomes;
  }

  /** By table: the offset before which its states are recomputed. Empty if the past is read as it was recorded. */
  get boundaries(): ReadonlyMap<string, number> {
    return this.states.recomputedPast?.boundaries() ?? NO_BOUNDARIES;
  }

  /** The first state in which none of some tables is recomputed. It is Infinity while one of them awaits a build. */
  boundaryOf(tables: readonly string[]): number {
    const { boundaries } = this;
    return tables.reduce((latest, table) => Math.max(latest, boundaries.get(table) ?? 0), 0);
  }

  /** Returns a stamp that detects later erasures and restores. An erasure counts when its batch commits. */
  stamp(): HistoryStamp {
    return new HistoryStamp((this.#changes ??= historyChanges(this.#store, this.states)));
  }

  /** Runs work on the present state. After an erasure or a restore, it begins again. */
  present<A>(request: Requester, work: Work<A>): Steps<A> {
    return this.#repeated((check) => this.#inMemory(request, this.states.head, check, work));
  }

  /**
   * Runs `work` on a past state. Whenever a part of the state has to be loaded, an exception interrupts `work`, and it
   * restarts. So it must rethrow unknown errors, and reset its memory charges when it starts.
   *
   * @throws the errors of `asOf`
   */
  past<A>(request: Requester, point: Point, work: Work<A>): Steps<A> {
    return this.#repeated((check) => this.#past(request, { point, work, isRecorded: false }, check));
  }

  /** Like `past`, for the rows that clients were sent then. A table throws instead of being folded. */
  recorded<A>(request: Requester, point: Point, work: Work<A>): Steps<A> {
    return this.#repeated((check) => this.#past(request, { point, work, isRecorded: true }, check));
  }

  /**
   * Waits until the last erasure has removed its values from the history, which happens after its batch commits. Uses
   * `history`, which waits for that even if it then reads nothing.
   */
  *awaitErasure(): Steps<void> {
    const { lastErasure } = this.#store;
    if (lastErasure === this.#endedErasure) return;
    yield Promise.resolve(this.#store.history('', [], { signal: AbortSignal.abort() })).catch(() => undefined);
    this.#endedErasure = lastErasure;
  }

  /** True if `recorded` may have to wait until another state is loaded. */
  wouldWaitFor(position: Position): boolean {
    return this.#loadingJobs > 0 && !this.#isInMemory(position, true);
  }

  #isInMemory(point: Point, isRecorded: boolean): point is number | Position {
    if (point instanceof Date) return false;
    const store = this.#store;
    const { lineage, offset } = typeof point === 'number' ? { lineage: store.lineage, offset: point } : point;
    if (!isRecorded && offset < Math.max(...this.boundaries.values())) return false;
    const isRetained = lineage === store.lineage && offset >= store.retainedFrom - 1 && offset <= store.head;
    return isRetained && !this.states.isWrongInMemory(offset) && this.states.viewAt(offset) !== undefined;
  }

  *#repeated<A>(attempt: (check: () => void) => Steps<A>): Steps<A> {
    for (;;) {
      const stamp = this.stamp();
      try {
        return yield* attempt(() => {
          if (!stamp.isValid) throw new Outdated();
        });
      } catch (error) {
        if (stamp.isValid && !isIndexDropped(error)) throw error;
        yield;
      }
    }
  }

  *#past<A>(request: Requester, read: PastRead<A>, check: () => void): Steps<A> {
    const { point, work, isRecorded } = read;
    yield* this.awaitErasure();
    check();
    if (this.#isInMemory(point, isRecorded))
      return yield* this.#inMemory(request, typeof point === 'number' ? point : point.offset, check, work);
    const canLoadParts = internalsOf(this.#store)[PAST] !== undefined;
    this.#loadingJobs++;
    try {
      return yield* canLoadParts ? this.#partial(request, read, check) : this.#rebuilt(request, read, check);
    } finally {
      this.#loadingJobs--;
    }
  }

  *#inMemory<A>(request: Requester, offset: number, check: () => void, work: Work<A>): Steps<A> {
    using charge = request.charge();
    const pin = this.states.pin(offset);
    try {
      return yield* checked(work(this.states.viewAt(offset)!), () => {
        request.signal.throwIfAborted();
        check();
        charge.resize(pin.bytes());
      });
    } finally {
      pin.release();
    }
  }

  /** Loads only what the work reads. A table is charged once it is loaded; the store loads one large one at a time. */
  *#partial<A>(request: Requester, { point, work, isRecorded }: PastRead<A>, check: () => void): Steps<A> {
    const { signal } = request;
    using charge = request.charge();
    let heldBytes = (): number => 0;
    const onView: PastWork<A> = (view, bytes) => {
      // A date can resolve to an offset whose state is still in memory.
      if (this.#isInMemory(view.offset, isRecorded)) return this.#inMemory(request, view.offset, check, work);
      heldBytes = bytes;
      charge.resize(heldBytes());
      return work(view as unknown as View<Tables>);
    };
    const options = { label: LABEL, signal, isMetered: true, isRecorded };
    return yield* checked(workOnPast(this.#store, point, onView, options), () => {
      signal.throwIfAborted();
      check();
      charge.resize(heldBytes());
    });
  }

  /**
   * Rebuilds a whole past state: the fallback for a wrapped store. Only one rebuild runs at a time. Each user has at
   * most one waiting job, so users take turns.
   */
  *#rebuilt<A>(request: Requester, { point, work, isRecorded }: PastRead<A>, check: () => void): Steps<A> {
    const previous = this.#lastRebuild;
    let done!: () => void;
    this.#lastRebuild = new Promise((resolve) => (done = resolve));
    const ended = new AbortController();
    const stopListening = onAbort(request.signal, () => ended.abort());
    try {
      yield previous;
      request.signal.throwIfAborted();
      using charge = request.charge();
      const opening = this.#store.asOf(point, { label: LABEL, signal: ended.signal });
      // Do not charge for a state that opens within one event loop turn: the store already had it in memory.
      const isAtHand = (yield Promise.race([opening, host.pause()])) !== undefined;
      if (!isAtHand) charge.resize(this.#rebuiltBytes());
      using view = yield* settled(opening);
      check();
      const { offset } = view;
      if (!this.#isInMemory(offset, isRecorded)) {
        charge.resize(this.#rebuiltBytes());
        return yield* checked(work(view), check);
      }
      view.close();
      charge.release();
      done();
      return yield* this.#inMemory(request, offset, check, work);
    } finally {
      stopListening();
      ended.abort();
      done();
    }
  }

  /** Estimates the memory of a rebuilt state, assuming that it has as many rows as the current one. */
  #rebuiltBytes(): number {
    return REBUILT_ROW_BYTES * Object.values(this.#store.stats().tables).reduce((sum, { rows }) => sum + rows, 0);
  }
}

/** Tracks restores and erasures without the log's counters, which a wrapped store or another copy of memoir hides. */
function historyChanges(store: ServedStore, states: StoreStates): Readonly<HistoryChanges> {
  return {
    get restores() {
      return states.restores;
    },
    get discontinuities() {
      return states.restores;
    },
    get erasures() {
      return store.lastErasure;
    },
  };
}

/** True if a plan has lost its index while the work paused. Another plan does without it. */
export function isIndexDropped(error: unknown): boolean {
  return error instanceof MemoirError && error.code === 'IndexDropped';
}
