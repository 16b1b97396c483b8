import type { Position } from '../../log/position.js';
import type { QueryData } from '../../query/query-data.js';
import type { WireTable } from './definitions.js';
import type { Problem } from './problem.js';

/** A stream has at least one message in this time. A client that hears nothing for much longer should reconnect. */
export const HEARTBEAT_MS = 15_000;

/** How many of the rows that meet a `$has` are sent. With two, a client knows the result after it has deleted one. */
export const HAS_ROWS = 2;

/** The most entries in the `clients` of a request. */
export const CLIENTS_MAX = 256;

/** A wildcard in `clients`: all the user's command queues that have advanced recently, or advance later. */
export const ANY_CLIENT = '*';

/** The body of `POST sync`. The response is a stream with one `SyncMessage` on each line. */
export interface SyncRequest {
  /** The queries to subscribe to. Messages identify a subscription by its index in this list. */
  readonly subscriptions: readonly QueryData[];
  /**
   * Resumes an earlier stream. If the server can still compute what has changed since then, the first update is a
   * `delta` instead of a whole `state`.
   */
  readonly resume?: SyncResume;
  /**
   * Changes the subscriptions of an open stream. The process that holds the stream answers with `changed`, and sends an
   * update with a `start` in that stream. Any other process opens a new stream.
   */
  readonly replaces?: SyncReplaces;
  /**
   * The ids of the command queues (`client` in `CommandsRequest`) whose progress updates report in `applied`. With `*`,
   * they also report the user's other queues: at first those that have advanced lately, and then any that advances.
   */
  readonly clients?: readonly string[];
  /** The tables whose histories the client shows. Updates report `revokedAt` for those that a subscription reads. */
  readonly histories?: readonly string[];
  /** The id of the user whose data the client holds. If a different user is logged in, the response is 409. */
  readonly user?: string | number;
  /** The client's table definitions, by name. Queries and responses then use the client's names. */
  readonly definitions?: Readonly<Record<string, WireTable>>;
}

/** Where to resume syncing. All members must come from the same stream: that of the last update the client applied. */
export interface SyncResume {
  /** The `start.owner` of the stream's first update. */
  readonly owner: string;
  /** The `token` of the stream's last update or heartbeat. */
  readonly token: string;
  readonly subscriptions: readonly QueryData[];
}

/** The stream whose subscriptions a request changes. */
export interface SyncReplaces {
  /** The `start.stream` of that stream. */
  readonly stream: string;
  /** A number that grows with each request, so that a late one cannot undo a newer one. */
  readonly revision: number;
}

/**
 * One line of a sync stream, as JSON. Values that JSON lacks are objects with one property: `$date`, `$bigint`,
 * `$bytes` or `$number`. Ignore messages with an unknown `type`.
 */
export type SyncMessage = SyncUpdate | SyncHeartbeat | SyncError | SyncChanged;

/** The effect of one or more whole batches, to be applied atomically. Members that would be empty are left out. */
export interface SyncUpdate {
  /** A `state` replaces all rows that the client holds, and can only be the first update. A `delta` changes them. */
  readonly type: 'state' | 'delta';
  readonly position: Position;
  readonly token: string;
  /** The offset of the newest erasure, if there has been one. */
  readonly lastErasure?: number;
  /** Present in the first update of a stream, and in the first one after its subscriptions were changed. */
  readonly start?: SyncStart;
  /** New and changed rows by table: whole rows, whatever `select` says, but without hidden fields. */
  readonly put?: Readonly<Record<string, readonly Readonly<Record<string, unknown>>[]>>;
  /** The primary keys of the rows to delete, by table. Each key is an array, even if it has only one field. */
  readonly delete?: Readonly<Record<string, readonly (readonly unknown[])[]>>;
  /**
   * The results of the subscriptions that are served as `result`, by index. The first update has all of them, and later
   * updates have those that are new or have changed.
   */
  readonly results?: Readonly<Record<number, unknown>>;
  /**
   * For each of the request's `clients`, the highest command sequence that this state includes, or 0. An update with a
   * `start` has all of them, and others have those that changed, even if none of the client's rows changed.
   */
  readonly applied?: Readonly<Record<string, number>>;
  /** The offset of this update, if the user may have lost access to a part of the request's `histories`. */
  readonly revokedAt?: number;
}

/** Information about a sync stream and its subscriptions. */
export interface SyncStart {
  /** The id of the stream, for `replaces`. */
  readonly stream: string;
  /** If the subscriptions of the stream were changed: the `revision` of that request. */
  readonly revision?: number | undefined;
  /**
   * The part of the resume token that identifies the user. It is sent only once, so that the server can send the same
   * later updates to several users.
   */
  readonly owner: string;
  /**
   * How each subscription is served. `rows`: the client receives rows and runs the query itself. `result`: the server
   * sends the result in `results`, because the query has groups, measures or a negated `$has`. `failed`: an earlier
   * error message has ended the subscription.
   */
  readonly served: readonly ('rows' | 'result' | 'failed')[];
  /** The fields that the access rules hide, by table. Tables without hidden fields are left out. */
  readonly hidden: Readonly<Record<string, readonly string[]>>;
  /** Only if the request has `definitions`: the version of each of those tables that is served. */
  readonly versions?: Readonly<Record<string, number>> | undefined;
}

/** Tells the client that none of its data has changed up to `position`. */
export interface SyncHeartbeat {
  readonly type: 'heartbeat';
  readonly position: Position;
  readonly token: string;
  readonly lastErasure?: number;
}

/** The only message in the answer to a request that has changed the subscriptions of an open stream. */
export interface SyncChanged {
  readonly type: 'changed';
}

/**
 * An error in a sync stream. If `subscription` is set, only that subscription has ended: an update follows, to whose
 * subscriptions the index refers, and deletes the rows that no other subscription needs. Otherwise this is the last
 * message of the stream, and the client can resume unless the status is 401.
 */
export interface SyncError {
  readonly type: 'error';
  readonly subscription?: number;
  readonly problem: Problem;
}
