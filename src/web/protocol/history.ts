// `POST history` answers with the changes of one row.
//
// 1. The answer has the visible changes up to its `position` without gaps, and none after it. If the server cannot
//    read them all, it answers 410.
// 2. A `limit` leaves out the oldest changes. It counts only those that the user may see.
// 3. A hidden row has no changes, like a row that never existed.

import type { ChangeKind } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { WireTable } from './definitions.js';

/** Which changes of a row a client asks for. */
export interface RowHistoryOptions {
  /**
   * `'oldest'` begins with the oldest batch that the server can still read. Default: the first batch, so that the
   * history is complete or fails, with the status 410.
   */
  readonly from?: 'oldest' | undefined;
  /** Asks for only this number of the newest changes: 1 or more. Default: all. */
  readonly limit?: number | undefined;
}

/** The body of `POST history`. */
export interface HistoryRequest extends RowHistoryOptions {
  /** The client's name of the table. */
  readonly table: string;
  /** The primary key of the row: a list of its values, or for a key of one field, also the value alone. */
  readonly key: unknown;
  /** The id of the user who asks. If a different user is logged in, the answer is `UserChanged`. */
  readonly user?: string | number | undefined;
  /** The client's tables by name. The rows of the answer then fit these definitions. */
  readonly definitions?: Readonly<Record<string, WireTable>> | undefined;
}

/** A change of a row as a user sees it. A row that becomes visible is inserted, and one that gets hidden is deleted. */
export interface HistoryChange<R = Readonly<Record<string, unknown>>> {
  /** The position of the batch that made the change. */
  readonly position: Position;
  /** The time of that batch, in ms since 1970. */
  readonly at: number;
  /** The properties of the batch's `meta` that the server's option `meta` names; absent if there are none. */
  readonly meta?: Readonly<Record<string, unknown>> | undefined;
  readonly kind: ChangeKind;
  /** The row without its hidden fields; absent for an insert. */
  readonly before?: R | undefined;
  /** The row without its hidden fields; absent for a delete. */
  readonly after?: R | undefined;
}

/** The answer to `POST history`. */
export interface HistoryResponse {
  /** The state whose history this is. */
  readonly position: Position;
  /** Oldest first. */
  readonly changes: readonly HistoryChange[];
  /** True if the `limit` has left out older changes. */
  readonly hasMore: boolean;
  /** If the request has `definitions`: the server's version of each table. */
  readonly versions?: Readonly<Record<string, number>> | undefined;
}
