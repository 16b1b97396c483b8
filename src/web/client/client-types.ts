import type { Observable } from 'rxjs';

import type { KeyOf, Position, RowOf, Tables, View } from '../../core/facade.js';
import type { AnswerOf, InputOf } from '../../commands/command-types.js';
import type { Rejection } from '../../commands/rejection.js';
import type { User } from '../../commands/sessions/caller.js';
import type { HistoryChange, RowHistoryOptions } from '../protocol/history.js';
import type { Problem } from '../protocol/problem.js';
import type { UndoResult } from '../protocol/undo.js';
import type { Query, QueryPage, ServedResult } from '../../query/facade.js';

/** Options of `connect`. */
export interface ConnectOptions<S extends Tables, C, U extends User = User> {
  /** Where the handler of `serve` is mounted, such as `/api`. */
  readonly url: string | URL;
  /**
   * The name of the store. A server with many stores requires it, even if the `url` has the name too, and refuses
   * requests for which its `storeOf` finds another one. To change stores, close the client and connect another.
   * Default: none.
   */
  readonly store?: string | undefined;
  /**
   * Gets the commands that a client without `store` has left in `storage`, if they name no store. Return `send` to run
   * them in this client's store, `discard` to delete them, or `keep` to decide on a later page. Some may have run
   * already: `send` does not repeat them in the same store, but `run` would. Default: none, so they are kept, with
   * the warning `CommandsHeld`.
   *
   * Those with an `error` were kept by `keepRefused`. `send` moves them to this client's `status.refused`.
   */
  readonly onUnassigned?: (commands: readonly (WaitingCommand | RefusedCommand)[]) => Assignment | Promise<Assignment>;
  /** The tables that the server has, or some of them. */
  readonly tables: S;
  /** The commands that `run` can call, by name: the same definitions as on the server. Default: none. */
  readonly commands?: C;
  /**
   * The logged-in user, as the server's `authenticate` finds it. Handlers get this user when they run on the client.
   */
  readonly user: U;
  /**
   * Headers for each request, such as `authorization`. A function is called each time, so it can renew a token.
   * Default: none.
   *
   * When a token expires, the client calls the function again, and needs a login only if the new token is refused too.
   * After a login, `reconnect()` tries immediately.
   */
  readonly headers?: HeaderFields | (() => HeaderFields | Promise<HeaderFields>);
  /**
   * Sends the requests. Replace it, for example, to send cookies to another origin. Default: the global `fetch`.
   *
   * To test a component without a port or a mock, connect to a server in memory: pass `url: 'http://localhost'` and
   * `fetch: (url, init) => handler(new Request(url, init))`.
   */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /**
   * A name under which synced rows and waiting commands are saved in IndexedDB, separately for each user and `store`.
   * Default: none, so they are kept only in memory.
   *
   * The database holds the rows of the most recently active tab only. To make a query available offline on every page,
   * subscribe to it whenever a page loads.
   *
   * React Native has no IndexedDB, so a client there cannot keep its commands across restarts.
   */
  readonly storage?: string;
  /**
   * Keeps each command that the server refuses in `status.refused` until `dismiss` is called, so that the user's input
   * is not lost. With `storage`, it survives a reload, and does not go to `onError`. Default: false.
   *
   * If its error has the code `OutcomeUnknown`, the server no longer knows whether the command has run. A refused
   * undo or redo is listed too, with the name `memoir.undo` or `memoir.redo`.
   *
   * A logout with `close({ forget: true })` deletes these commands, so check first that `status.refused` is empty.
   */
  readonly keepRefused?: boolean;
  /** How long rows stay synced after the last subscriber of their query has left, in ms. Default: 5,000. */
  readonly lingerMs?: number;
  /**
   * Called with errors that no caller can catch: those that a subscriber or another callback throws, a storage failure,
   * a warning, or the rejection of a command that a closed tab left behind. Default: `console.error`.
   */
  readonly onError?: (error: unknown) => void;
}

type Assignment = 'send' | 'discard' | 'keep';

type HeaderFields = Readonly<Record<string, string>>;

/** The result of a query on a client. */
export interface Synced<A> {
  /** The result on the rows that the client holds, with the effects of its waiting commands. */
  readonly value: A;
  /**
   * True until the client has the server's rows for this query, from the network, its storage or other synced queries.
   * It is true again while a waiting command makes the query need related rows that the client lacks.
   */
  readonly isLoading: boolean;
  /**
   * Present if the client lacks the rows to apply its waiting commands to a loaded result. A count may then lack their
   * effects, and a list with a `limit` may be too short. The server's next result corrects that.
   */
  readonly isStale?: true;
}

/** The changes of a row, as `history` of a client emits them. */
export interface SyncedHistory<R> {
  /** The changes that the server has committed, oldest first. */
  readonly value: readonly HistoryChange<R>[];
  /** True until the server has answered. */
  readonly isLoading: boolean;
  /** True if the `limit` has left out older changes. */
  readonly hasMore: boolean;
}

/** Options of a client's `query`. */
export interface ServerQueryOptions {
  /** A past state, by offset, position or time. Default: the present one. */
  readonly at?: number | Position | Date;
  readonly signal?: AbortSignal;
}

/** A command that the server has yet to answer. */
export interface WaitingCommand {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
  /**
   * Present if the command takes effect only when the server has run it. It says why, for the developer.
   *
   * That happens if the handler:
   *
   * - throws on the client, since the server may have other rows;
   * - calls `tx.nextId`, `tx.random` or `tx.stream` (make ids with `idFor(name)` instead);
   * - reads a hidden field;
   * - scans a range that is not synced, or finds no row for a key in such a range.
   *
   * A range is _synced_ if a live query covers all of it and has not reached its `limit`. For example, a query with
   * `where: { status: 'open' }` syncs `prefix: ['open']` on an index that begins with `status`.
   *
   * Some things always wait for the server. Only the server checks references, cascades deletes and updates
   * projections. Unless all rows that they read are synced, it also computes related counts, and the results of queries
   * with groups, measures, `offset`, `before`, an order by related rows, or a negated condition on related rows.
   */
  readonly needsServer?: string;
}

/** A command that the server has refused, and that the option `keepRefused` keeps. */
export interface RefusedCommand extends Omit<WaitingCommand, 'needsServer'> {
  readonly error: Rejection;
}

/** The connection state of a client, and its unanswered commands. */
export interface ClientStatus {
  /** The state of the connection. It is `offline` after a failed attempt to connect, and after `disconnect`. */
  readonly connection: 'connecting' | 'online' | 'offline' | 'closed';
  /** The position in the server's log up to which the client is synced. Updates and heartbeats advance it. */
  readonly position: Position | undefined;
  /** The commands that the server has not answered yet. With `storage`, those of all the user's tabs. */
  readonly waiting: readonly WaitingCommand[];
  /** With `keepRefused`, the refused commands that were not dismissed. With `storage`, those of all tabs. */
  readonly refused: readonly RefusedCommand[];
  /** Why the server has refused the last request. The client keeps trying. */
  readonly problem: Problem | undefined;
  /**
   * What the user must do to resolve `problem`, if anything: log in, or reload the page. Waiting commands are kept.
   *
   * The server translates renamed tables and fields for memoir's client, and leaves out those that the client does not
   * define. So most releases need no reload. A client needs one if
   *
   * - the server lacks a field that the client requires, or has a different primary key;
   * - a table that it queries was dropped, or has a new `migrate` step;
   * - it would get a value that its own type lacks, such as a new enum value;
   * - the server does not know its command, or has no upcast for it;
   * - the server has many stores, and the client lacks the option `store`;
   * - the server has refused a request as too new for ten minutes, as after a rollback.
   *
   * Ask the user before you reload: during a deploy, even a fresh page can reach an old server. The `relations` of a
   * server are not translated, so a query fails if it follows a renamed one.
   */
  readonly needs: 'login' | 'reload' | undefined;
  /**
   * Present if a server with many stores has said that the user's store does not exist (`missing`), or that `storeOf`
   * gives the user none (`forbidden`). An answer of a proxy does not count.
   *
   * The client has then deleted its rows, also those in `storage`, and its queries and histories are loading. It keeps
   * the waiting commands, and keeps trying. The member is gone when the server sends rows again.
   */
  readonly noStore?: 'missing' | 'forbidden' | undefined;
}

/**
 * The result of `connect`. A client keeps a local copy of the rows that its live queries need, and applies commands
 * optimistically, before the server confirms them.
 */
export interface Client<S extends Tables, C> extends Disposable {
  /**
   * Emits the result of a query immediately, and again whenever it changes. The query's rows are synced while it has
   * subscribers. The observable fails with a `ServerError` if the server refuses the query, and with `StoreClosed` if
   * the client was closed before the subscription.
   *
   * A query is loaded immediately, also offline, if other live queries have synced its rows. That holds for a row by
   * its primary key, and for a query that only adds conditions to a synced query, whatever its order or measures. A
   * synced query that has reached its `limit` covers only lists within its rows, in the same order.
   *
   * The client moves from one consistent state of the server to the next, so its queries agree with each other, and it
   * never shows an older state unless the store is restored. To query a projection, add its tables to the option
   * `tables`.
   */
  live<A, B = unknown>(query: Query<A, View<S>, B>): Observable<Synced<ServedResult<A, B>>>;
  /**
   * Returns the result of a query on the rows that the client already holds, without starting to sync the query.
   *
   * @throws `StoreClosed`
   */
  peek<A, B = unknown>(query: Query<A, View<S>, B>): Synced<ServedResult<A, B>>;
  /**
   * Asks the server for a page of a query with a `limit`: its `rows`, and the cursors `next` and `previous`. To get
   * those pages, pass `next` as the option `after` of the query, or `previous` as `before`.
   */
  query<A, B = unknown>(
    query: Query<A, View<S>, B>,
    options: ServerQueryOptions & { readonly page: true },
  ): Promise<QueryPage<ServedResult<A, B>>>;
  /**
   * Asks the server for the result of a query, once. To read a past state, pass a log offset or a Date as `at`. The
   * server answers only if the table's access rule has `past: true`.
   *
   * @throws (rejects) `ServerError`, `StoreClosed`, and the errors of `fetch`
   */
  query<A, B = unknown>(query: Query<A, View<S>, B>, options?: ServerQueryOptions): Promise<ServedResult<A, B>>;
  /**
   * Emits the changes of a row, and again whenever the server has changed it. They are not stored for use offline.
   * Changes that cancel each other out within one update show with the next change.
   * It fails with a `ServerError` if the server no longer has all the batches that it needs, unless `from` is set.
   */
  history<N extends keyof S & string>(
    table: N,
    key: KeyOf<S[N]>,
    options?: RowHistoryOptions,
  ): Observable<SyncedHistory<RowOf<S[N]>>>;
  /**
   * Runs a command optimistically on the client, and queues it for the server. The server runs the queued commands in
   * order and exactly once, as soon as it can be reached.
   *
   * @returns the server's result, once the client's state includes the command
   * @throws (rejects) a `Rejection` if the server refuses the command, whose local effects are then rolled back;
   *   `RowInvalid` or `UnknownField` for invalid input; `OptionInvalid` for an unknown name; `PendingFull` if 10,000
   *   commands are waiting; `StoreClosed` if the client is closed first, in which case the command may still run
   */
  run<N extends keyof C & string>(name: N, input: InputOf<C[N]>): Promise<AnswerOf<Pick<C, N>>>;
  /**
   * Undoes the user's newest command that has the option `canUndo`. It is queued like a command, and takes effect when
   * the server has run it. If that command is still queued, the undo takes back no other, even if it is rejected.
   *
   * All tabs and devices of a user share the undo and redo stacks, which reach back at most 100,000 batches of the
   * whole store. Commands that were rejected, changed nothing or lack `canUndo` are skipped, so show the returned name
   * to the user. A command that emits events also needs the option `compensate`.
   *
   * The undo of a queued command resolves with null if that is rejected or changes nothing. An undo is rejected with
   * `UndoNotAllowed` if `canUndo` refuses, and with `Conflict` if any field of its rows has changed since. The command
   * then leaves the stack, so the next undo reaches the one before it.
   *
   * @returns the name of the command, or null if there is nothing to undo
   * @throws (rejects) a `Rejection` with the code `Conflict`, `UndoNotAllowed` or `UndoUnavailable`; and as `run` does
   */
  undo(): Promise<UndoResult>;
  /** Redoes the command that the user has undone last. It returns and rejects as `undo` does. */
  redo(): Promise<UndoResult>;
  /**
   * Removes a command from `status.refused`, in all tabs. Ignores an id that is not there. The write starts
   * immediately. The promise resolves once it is stored, or `onError` has been told that the storage fails.
   *
   * @throws (rejects) `StoreClosed` if the client is closed
   */
  dismiss(id: string): Promise<void>;
  /** The current connection state and waiting commands. */
  readonly status: ClientStatus;
  /** Emits the status at once, and then each change. */
  statusChanges(): Observable<ClientStatus>;
  /** Goes offline until `reconnect` is called. Live queries keep working on the local rows, and commands are queued. */
  disconnect(): void;
  /** Tries to reach the server now, for example after a login. */
  reconnect(): void;
  /**
   * Completes all live queries and closes the connection. Later queries and commands fail with `StoreClosed`.
   * @param options `forget: true` is for a logout. It first sends the waiting commands, for as long as the server
   * answers within five seconds. Then it deletes the user's data under the name `storage`, for all stores. That
   * includes the refused commands, and those that it could not send.
   * @throws (rejects) `LogRefused` if that data is not deleted within two seconds
   */
  close(options?: { readonly forget?: boolean }): Promise<void>;
}
