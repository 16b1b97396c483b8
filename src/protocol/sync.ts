import type { Position } from '../log/position.js';
import type { QueryData } from '../query/query-data.js';
import type { WireTable } from './definitions.js';
import type { Problem } from './problem.js';

/** A stream has at least one message in this time. A client that hears nothing for much longer should reconnect. */
export const HEARTBEAT_MS = 15_000;

/** The body of `POST sync`. The response is a stream with one `SyncMessage` on each line. */
export interface SyncRequest {
  /** The queries to subscribe to. Messages identify a subscription by its index in this list. */
  readonly subscriptions: readonly QueryData[];
  /**
   * Resumes an earlier stream. If the server can still compute what has changed since then, the first update is a
   * `delta` instead of a whole `state`.
   */
  readonly resume?: SyncResume;
  /** The ids of the command queues (`client` in `CommandsRequest`) whose progress updates report in `applied`. */
  readonly clients?: readonly string[];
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

/**
 * One line of a sync stream, as JSON. Values that JSON lacks are objects with one property: `$date`, `$bigint`,
 * `$bytes` or `$number`. Ignore messages with an unknown `type`.
 */
export type SyncMessage = SyncUpdate | SyncHeartbeat | SyncError;

/** The effect of one or more whole batches, to be applied atomically. Members that would be empty are left out. */
export interface SyncUpdate {
  /** A `state` replaces all rows that the client holds, and can only be the first update. A `delta` changes them. */
  readonly type: 'state' | 'delta';
  readonly position: Position;
  readonly token: string;
  /** Present only in the first update of a stream, which has the initial data of all subscriptions. */
  readonly start?: SyncStart;
  /** New and changed rows by table: whole rows, whatever `select` says, but without hidden fields. */
  readonly put?: Readonly<Record<string, readonly Readonly<Record<string, unknown>>[]>>;
  /** The primary keys of the rows to delete, by table. Each key is an array, even if it has only one field. */
  readonly delete?: Readonly<Record<string, readonly (readonly unknown[])[]>>;
  /**
   * The results of the subscriptions that are served as `result`, by index. The first update has all of them, and later
   * updates have those that changed.
   */
  readonly results?: Readonly<Record<number, unknown>>;
  /**
   * For each of the request's `clients`, the highest command sequence that this state includes, or 0. The first update
   * has all of them, and later updates have those that changed, even if none of the client's rows changed.
   */
  readonly applied?: Readonly<Record<string, number>>;
}

/** Information about a whole sync stream, sent with its first update. */
export interface SyncStart {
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
}

/**
 * An error in a sync stream. If `subscription` is set, only that subscription has ended, and the next update deletes
 * the rows that no other subscription needs. Otherwise this is the last message of the stream, and the client can
 * resume unless the status is 401.
 */
export interface SyncError {
  readonly type: 'error';
  readonly subscription?: number;
  readonly problem: Problem;
}
