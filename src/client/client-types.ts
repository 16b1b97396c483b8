import type { Observable } from 'rxjs';

import type { Position, Tables, View } from '../entries/core.js';
import type { AnswerOf, InputOf, User } from '../entries/commands.js';
import type { Problem } from '../protocol/problem.js';
import type { Query } from '../entries/query.js';

/** Options of `connect`. */
export interface ConnectOptions<S extends Tables, C> {
  /** Where the handler of `serve` is mounted, such as `/api`. */
  readonly url: string | URL;
  /** The tables that the server has, or some of them. */
  readonly tables: S;
  readonly commands?: C;
  /** Who is logged in, as `authenticate` of the server returns it. Commands get it when they run here. */
  readonly user: User;
  /** Headers for each request, such as `authorization`. A function is called each time, so it can renew a token. */
  readonly headers?: HeaderFields | (() => HeaderFields | Promise<HeaderFields>);
  /** Replaces the global `fetch`, for example to send cookies to another origin. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** Keeps the rows and the waiting commands in IndexedDB, under this name and the id of the user. Default: nowhere. */
  readonly storage?: string;
  /** How long rows stay synced after the last subscriber of their query has left, in ms. Default: 5000. */
  readonly lingerMs?: number;
  /** As for a store: in development, the default, rows are frozen. */
  readonly mode?: 'development' | 'production';
  /** Receives errors that no caller can catch, such as refusals of closed tabs' commands. Default: `console.error`. */
  readonly onError?: (error: unknown) => void;
}

type HeaderFields = Readonly<Record<string, string>>;

/** The result of a query on a client. */
export interface Synced<A> {
  /** The result on the rows that the client holds, with the effects of its waiting commands. */
  readonly value: A;
  /** True until the client has the server's rows for this query, from the network or from its storage. */
  readonly isLoading: boolean;
}

/** A command that the server has yet to answer. */
export interface WaitingCommand {
  readonly id: string;
  readonly name: string;
  readonly input: unknown;
}

/** The connection of a client, and what is waiting for it. */
export interface ClientStatus {
  /** It is `offline` after a failed attempt and after `disconnect`. */
  readonly connection: 'connecting' | 'online' | 'offline' | 'closed';
  /** The server's state that the client shows. It advances at least with each heartbeat. */
  readonly position: Position | undefined;
  readonly waiting: readonly WaitingCommand[];
  /** Why the server has refused the last request. The client keeps trying. */
  readonly problem: Problem | undefined;
  /** What the user has to do about the problem, if anything. Waiting commands are kept. */
  readonly needs: 'login' | 'reload' | undefined;
}

/** A local copy of the rows that its live queries need, with commands that take effect at once. */
export interface Client<S extends Tables, C> extends Disposable {
  /**
   * Emits the result of a query at once, and then each one that differs. Its rows are synced while it has subscribers.
   * It fails with a `ServerError` if the server refuses the query.
   */
  live<A>(query: Query<A, View<S>>): Observable<Synced<A>>;
  /** What `live` would emit first. It syncs nothing. */
  peek<A>(query: Query<A, View<S>>): Synced<A>;
  /**
   * Asks the server for the result of a query, once.
   *
   * @param options `at`: a past state, by offset, position or time
   * @throws (rejects) `ServerError`, and the errors of `fetch`
   */
  query<A>(
    query: Query<A, View<S>>,
    options?: { readonly at?: number | Position | Date; readonly signal?: AbortSignal },
  ): Promise<A>;
  /**
   * Runs a command here at once, and on the server exactly once, in order, whenever that can be reached.
   *
   * @returns the server's result, once the client's state includes the command
   * @throws (rejects) a `Rejection` if the server refuses it, and its effects are taken back; `RowInvalid` or
   *   `UnknownField` for its input; `PendingFull` if 10,000 are waiting; `StoreClosed` if the client is closed first,
   *   and the command may still run
   */
  run<N extends keyof C & string>(name: N, input: InputOf<C[N]>): Promise<AnswerOf<Pick<C, N>>>;
  readonly status: ClientStatus;
  /** Emits the status at once, and then each change. */
  statusChanges(): Observable<ClientStatus>;
  /** Stops using the network until `reconnect`. Queries and commands go on. */
  disconnect(): void;
  /** Tries to reach the server now, for example after a login. */
  reconnect(): void;
  /** Ends live queries and the connection. @param options `forget`: also deletes the storage, as at a logout */
  close(options?: { readonly forget?: boolean }): Promise<void>;
}
