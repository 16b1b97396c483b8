import type { Position } from '../log/position.js';
import type { QueryData } from '../query/query-data.js';
import type { WireTable } from './definitions.js';
import type { Problem } from './problem.js';

/** A stream has at least one message in this time. A client that hears nothing for much longer should reconnect. */
export const HEARTBEAT_MS = 15_000;

/** The body of `POST sync`. The answer is a stream with one `SyncMessage` on each line. */
export interface SyncRequest {
  /** Messages refer to them by their index. */
  readonly subscriptions: readonly QueryData[];
  /** What the client holds. The first update is then a `delta`, if the server can still tell the difference. */
  readonly resume?: SyncResume;
  /** The queues of commands for which updates report `applied`. */
  readonly clients?: readonly string[];
  /** The id of the user whose data the client holds. If another one is logged in, the answer is 409. */
  readonly user?: string | number;
  /** The client's tables by name. Queries and answers then have the client's names. */
  readonly definitions?: Readonly<Record<string, WireTable>>;
}

/** All three belong to one stream: the one whose update the client has applied last. */
export interface SyncResume {
  /** From the first update of that stream. */
  readonly owner: string;
  /** From its last update or heartbeat. */
  readonly token: string;
  readonly subscriptions: readonly QueryData[];
}

/** Pass each parsed line to `fromWire`. Ignore messages of other types. */
export type SyncMessage = SyncUpdate | SyncHeartbeat | SyncError;

/** The effect of one or more whole batches, to be applied atomically. Members that would be empty are left out. */
export interface SyncUpdate {
  /** A `state` replaces all rows that the client holds. It is only ever the first update of a stream. */
  readonly type: 'state' | 'delta';
  readonly position: Position;
  readonly token: string;
  /** Only in the first update of a stream, which completes all its subscriptions. */
  readonly start?: SyncStart;
  /** New and changed rows by table: whole rows, whatever `select` says, but without hidden fields. */
  readonly put?: Readonly<Record<string, readonly Readonly<Record<string, unknown>>[]>>;
  /** The rows to drop by table, each as the list of the values of its primary key, also if that has one field. */
  readonly delete?: Readonly<Record<string, readonly (readonly unknown[])[]>>;
  /** Whole results by subscription: all in the first update, and later those that have changed. */
  readonly results?: Readonly<Record<number, unknown>>;
  /**
   * For each of the request's `clients`, the highest sequence that this state includes, or 0: all in the first update,
   * and later those that have changed. A change causes an update even if no row of the client has changed.
   */
  readonly applied?: Readonly<Record<string, number>>;
}

/** What holds for a whole stream. */
export interface SyncStart {
  /** The part of the token that names the user. It is sent only once, so that users can share all later updates. */
  readonly owner: string;
  /**
   * For each subscription, `rows` if the client runs the query on the rows that it holds, or `result` if it comes in
   * `results`: it has groups, measures or a negated `$has`. `failed` follows an error message.
   */
  readonly served: readonly ('rows' | 'result' | 'failed')[];
  /** The fields that rows lack, by table. Tables without hidden fields are left out. */
  readonly hidden: Readonly<Record<string, readonly string[]>>;
  /** Only if the request has `definitions`: the version of each of those tables that is served. */
  readonly versions?: Readonly<Record<string, number>> | undefined;
}

/** Nothing has changed for the client up to this position. */
export interface SyncHeartbeat {
  readonly type: 'heartbeat';
  readonly position: Position;
  readonly token: string;
}

/**
 * With `subscription`, that one has ended and the others go on; the next update deletes the rows that only it needed.
 * Without, this is the last message of the stream. Unless the status is 401, the client can resume.
 */
export interface SyncError {
  readonly type: 'error';
  readonly subscription?: number;
  readonly problem: Problem;
}
