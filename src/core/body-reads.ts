// A transaction begins at the newest batch, which may still wait for the log. The store's own reads must show the same
// state while the transaction runs, or a check in a helper function would miss concurrent requests.
// See src/core/README.md#reads-inside-a-body.
// They throw where they would show another state than the code around them works on: see `noteRead` and `checked`.

import type { Retention } from '../engine/history/retention.js';
import type { Engine } from '../engine/tables/engine.js';
import type { ViewFactory } from '../engine/views/view-factory.js';
import type { PinnedState, ViewFacade } from '../engine/views/view.js';
import type { Log } from '../log/log.js';
import type { Feed } from '../log/memory/feed.js';
import { offsetOf, timeOfBound, type Bound } from '../log/position.js';
import { currentReadScope } from '../platform/async/read-scope.js';
import { MemoirError } from '../platform/errors.js';
import type { Committer } from '../txn/commit/committer.js';
import { checkedView } from '../txn/reads/body-view.js';
import { readAfterWriteError } from '../txn/reads/read-after-write.js';
import type { OpenTransaction } from '../txn/transaction.js';
import type { StoreSettings } from './store-settings.js';

interface Parts {
  readonly settings: StoreSettings;
  readonly engine: Engine;
  readonly log: Log;
  readonly feed: Feed;
  readonly retention: Retention;
  readonly committer: Committer;
  readonly transactions: { readonly open: OpenTransaction | undefined };
  readonly views: ViewFactory;
  readonly classes: { readonly View: typeof ViewFacade };
}

type Pending = Committer['pending'][number];

/** What tells a point that means the present, for a running body, from a fixed point of the past. */
export interface BodyStart {
  readonly at: number;
  /** The first value that the body has read from `store.head`. */
  seenHead?: number | undefined;
}

/** Knows the bodies of `transactAsync`. */
export interface OutsideCheck {
  /** The body that has started the caller. */
  readonly body: BodyStart | undefined;
}

/** Extends the reads of a store to the pending batches, while a transaction runs. */
export class BodyReads {
  /** The number of reads that bodies have made through the store. The outcome of such a body depends on the state. */
  count = 0;
  /** Extension point, set by the first `transactAsync`. */
  outside: OutsideCheck | undefined;
  readonly #parts: Parts;
  /** The view of `now`, until it is closed or its batch is no longer pending. Only bodies get it. */
  #now: { readonly state: PinnedState; readonly pending: Pending; readonly view: ViewFacade } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call for each read. Returns true if a transaction runs, and has begun at a pending batch. */
  seesPending(): boolean {
    if (this.#parts.transactions.open === undefined) return false;
    this.count++;
    return this.#parts.committer.pending.length > 0;
  }

  /** The newest batch that the caller can read. */
  get head(): number {
    const { committer, log } = this.#parts;
    return this.seesPending() ? committer.head : log.head;
  }

  /** Implements `store.head`. */
  showHead(): number {
    const { head } = this;
    const body = this.#parts.transactions.open ?? this.outside?.body;
    if (body !== undefined) body.seenHead ??= head;
    return head;
  }

  /** The pending batches that the caller can read, up to a point. Empty outside a body. */
  visible(until: Bound): readonly Pending[] {
    return this.seesPending() ? this.#pendingUntil(until) : [];
  }

  /**
   * Call in each method of the store that writes rows.
   *
   * @throws the `refusal` of the feed; `NestedTransaction` in the body of `transactAsync`
   */
  noteWrite(method: string): void {
    const { refusal } = this.#parts.feed;
    if (refusal !== undefined) throw refusal;
    if (this.outside?.body !== undefined) throw nestedWrite(method);
  }

  /**
   * Call in each method of the store that reads rows, also outside a transaction.
   *
   * @param until where the read ends; default: the head
   * @throws the `refusal` of the feed; `UntrackedRead` in a fold, in a query of the past, and for a read of the present
   *   in the body of `transactAsync`
   */
  noteRead(method: string, until?: Bound): void {
    const { feed, settings, transactions } = this.#parts;
    if (feed.refusal !== undefined) throw feed.refusal;
    const scope = currentReadScope();
    if (scope?.family === settings.family && (scope.kind === 'past' || settings.rules.version >= 1))
      throw untrackedRead(method, scope.kind);
    // A `transact` body is serializable, even if an asynchronous body has started it.
    const body = transactions.open === undefined ? this.outside?.body : undefined;
    if (body !== undefined && this.#isPresent(body, until)) throw untrackedRead(method, 'async');
  }

  /** For a body's read of the present: makes a view refuse the tables that the body has written. */
  checked(view: ViewFacade, until?: Bound): ViewFacade {
    const check = this.tableCheck(until);
    return check === undefined ? view : checkedView(this.#parts.engine, view, check);
  }

  /** Like `checked`, for the view that a query gets. */
  checkedQuery<A>(query: (view: ViewFacade) => A): (view: ViewFacade) => A {
    return this.#parts.transactions.open === undefined ? query : (view) => query(this.checked(view));
  }

  /**
   * For a body's read of the present: returns a function that throws for a table that the body has written, and for a
   * projection whose input it has written.
   */
  tableCheck(until?: Bound): ((table: string) => undefined) | undefined {
    const { transactions } = this.#parts;
    const tx = transactions.open;
    if (tx === undefined || tx.rulesVersion < 1 || !this.#isPresent(tx, until)) return undefined;
    return (table) => {
      if (transactions.open !== tx || tx.allowsStaleReads) return;
      if (tx.hasWritten(table)) throw writtenTableError(table, tx.rulesVersion);
      tx.checkInputUnchanged(table);
    };
  }

  /** For a body that starts a live query, which reads views of its own: tries the query on a checked view. */
  checkLive(query: (view: ViewFacade) => unknown): void {
    if (this.tableCheck() === undefined) return;
    try {
      this.#parts.views.read(this.checkedQuery(query));
    } catch (error) {
      // The subscriber gets any other error from the query's own run.
      if (error instanceof MemoirError && error.reason === 'ReadAfterWrite') throw error;
    }
  }

  /** An offset from elsewhere, or a time before the body, names a fixed state, even if that is still the newest. */
  #isPresent({ at, seenHead = Infinity }: BodyStart, until: Bound | undefined): boolean {
    if (until instanceof Date) return until.getTime() >= at;
    const offset = typeof until === 'number' ? until : until?.offset;
    return offset === undefined || offset >= seenHead;
  }

  /** For an asynchronous read that a body starts: resolves when the batches before the body are no longer pending. */
  whenSettled(): Promise<void> | undefined {
    const { transactions, committer } = this.#parts;
    if (transactions.open === undefined || committer.pending.length === 0) return undefined;
    // The callers of those transactions get the error.
    return committer.waitForPending(false).catch(() => undefined);
  }

  // The methods below require that `seesPending` has returned true.

  now(label: string): ViewFacade {
    const pending = this.#parts.committer.pending.at(-1)!;
    // A table that has been added since changes the class of views.
    if (this.#now?.pending !== pending || this.#now.view.constructor !== this.#parts.classes.View)
      this.#now = { pending, ...this.#open(pending, label) };
    return this.#now.view;
  }

  read<A>(query: (view: ViewFacade) => A): A {
    const { committer, views } = this.#parts;
    const { view, facade } = views.trackedOn(this.#pin(committer.pending.at(-1)!, 'read()'));
    try {
      return query(facade);
    } finally {
      view.close();
    }
  }

  /** Calls `refuse` if the state after a pending batch is not committed, before the body's caller learns that. */
  async watch({ batch, version }: Pending, refuse: () => void): Promise<void> {
    const { engine, log, retention, committer } = this.#parts;
    const { tables } = engine;
    try {
      await committer.waitForPending(false);
    } catch {
      // Only a later batch may have failed. The version identifies the state, since versions are never reused.
      const isInLog = log.head >= batch.offset && retention.versions.at(batch.offset) === version;
      if (!isInLog || engine.tables !== tables) refuse();
    }
  }

  /** The pending batches that the state at a point includes. Empty for a point after all of them, which is an error. */
  #pendingUntil(point: Bound): readonly Pending[] {
    const { log, committer } = this.#parts;
    if (point instanceof Date) {
      const time = timeOfBound(point);
      return committer.pending.slice(0, committer.pending.findLastIndex(({ batch }) => batch.at <= time) + 1);
    }
    const offset = offsetOf(log, point);
    return offset > log.head && offset <= committer.head ? committer.pending.slice(0, offset - log.head) : [];
  }

  #open(pending: Pending, label: string): { readonly state: PinnedState; readonly view: ViewFacade } {
    const state = this.#pin(pending, label);
    const view = this.#parts.views.on(state);
    const refuse = (): void => {
      state.isRefused = true;
      view.close();
    };
    void this.watch(pending, refuse).then(() => this.#forget(state));
    return { state, view };
  }

  /** Pins the head of the log, which also keeps the row versions of all later states. */
  #pin({ batch: { offset }, version }: Pending, label: string): PinnedState {
    const { log, retention } = this.#parts;
    const head = retention.pinState(log.head, label);
    const release = (): void => {
      head.release();
      this.#forget(state);
    };
    const state: PinnedState = { version, offset, tables: head.tables, release };
    return state;
  }

  #forget(state: PinnedState): void {
    if (this.#now?.state === state) this.#now = undefined;
  }
}

const UNTRACKED = {
  fold: 'in a fold, and would not show the state of the folded batch: list the table in `sources`, and read `tx`',
  past: 'in a query of the past, and would show another state: read the view that the query gets, or one opened before',
  async:
    'in the body of `transactAsync`, and would not be checked for conflicts: read through `tx`. For a fixed offset, ' +
    'open its view before the body, or do not read `store.head` in the body. If a shared queue runs this call for ' +
    'another request, wrap the job in `AsyncLocalStorage.bind` when you add it',
};

function untrackedRead(method: string, place: keyof typeof UNTRACKED): MemoirError {
  return new MemoirError('UntrackedRead', `\`${method}\` was called on the store ${UNTRACKED[place]}`, {
    path: method,
  });
}

function nestedWrite(method: string): MemoirError {
  const message =
    `\`${method}\` was called in the body of \`transactAsync\`, and would not be rolled back with it: write through ` +
    '`tx`, and pass `tx` to the functions that the body calls. To commit separately on purpose, or in a job of a ' +
    'shared queue, wrap the function in `AsyncLocalStorage.bind` outside the body';
  return new MemoirError('NestedTransaction', message, { path: method });
}

function writtenTableError(table: string, rulesVersion: number): MemoirError {
  const message =
    `a transaction reads ${table} through the store, which does not show its writes to that table. Read ` +
    `tx.${table}, and pass \`tx\` to the functions that the body calls. For the rows from before, use \`readStale\``;
  return readAfterWriteError(rulesVersion, message, { table });
}
