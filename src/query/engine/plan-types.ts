// The contract between the planner (planner.ts, index-scan.ts) and the executor (read.ts).
//
// The planner guarantees:
// - A plan yields ranges of rows. Together they hold every row that meets the condition of the read and has its key.
//   They hold no row with another key, but may hold rows that do not meet the condition, and they may overlap.
// - Only a scan promises an order, and only within each range: by the first `sorted.length` terms of the read's order.
// - A read that has a key gets a scan whose prefixes contain the whole key, or else a hash lookup.
// - Planning reads statistics, never rows. Estimates decide which plan is chosen, but every plan gives the same rows.
//
// The executor must:
// - use a plan only on the view that it was made for, because another view may have other indexes;
// - test each row against the whole condition, and drop rows that an earlier range has yielded;
// - apply the cursor and the limit, and sort unless there is one range and it has the whole order.

import type { KeyPart } from '../../codecs/keys/key.js';
import type { Link, OrderTerm, Source } from '../checked-query.js';

/** What the planner is asked for: the first rows of a source. Without `order`, any order will do. */
export interface Read extends Source {
  readonly order?: readonly OrderTerm[];
  readonly limit?: number;
  /** A field that is measured: the plan may leave out the rows in which it is null or missing. */
  readonly measured?: string | undefined;
  /** Set if the read is made for one plan, so that a cache would never find it again. */
  readonly isTemporary?: true;
}

/** How to find the rows of a read. It may find other rows too. */
export type Plan = IndexScan | Union | ReverseJoin | HashLookup;

interface Estimate {
  /** The estimated number of rows that are read. */
  readonly cost: number;
  /** The estimated number of rows that the plan finds if no limit stops it. */
  readonly rows: number;
}

/** A part of a scan prefix: either a constant, or an index into the lookup's join key. */
export type PrefixPart = { readonly value: KeyPart } | { readonly at: number };

/** Reads one range of an index for each prefix. */
export interface IndexScan extends Estimate {
  readonly kind: 'scan';
  readonly index: string;
  readonly prefixes: readonly (readonly PrefixPart[])[];
  /** Bounds on the part that follows the prefix. */
  readonly bounds: Readonly<Partial<Record<'gt' | 'gte' | 'lt' | 'lte' | 'startsWith', KeyPart>>>;
  /** True if a prefix is a whole key of a unique index. */
  readonly isUnique: boolean;
  readonly reverse: boolean;
  /** For each leading term of the order that a range is sorted by: the position of its field in the key. */
  readonly sorted: readonly number[];
}

/** Reads the rows of each branch of an `or`. */
export interface Union extends Estimate {
  readonly kind: 'union';
  readonly of: readonly Plan[];
}

/** Starts from the related rows of a `has`, and looks up the rows that they belong to. */
export interface ReverseJoin extends Estimate {
  readonly kind: 'join';
  readonly link: Link;
  readonly lookup: IndexScan;
}

/** For lookups without an index: reads the source once, and keeps its rows by key until the run ends. */
export interface HashLookup extends Estimate {
  readonly kind: 'hash';
}
