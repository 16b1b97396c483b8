import type { KeyPart } from '../../codecs/keys/key.js';
import type { Link, OrderTerm, Source } from '../checked-query.js';

/** What the planner is asked for: the first rows of a source. Without `order`, any order will do. */
export interface Read extends Source {
  readonly order?: readonly OrderTerm[];
  readonly limit?: number;
}

/** How to find the rows of a read. It may find more: the executor tests each row against the whole condition. */
export type Plan = IndexScan | Union | ReverseJoin | HashLookup;

interface Estimate {
  /** The estimated number of rows that are read. */
  readonly cost: number;
  /** The estimated number of rows that the plan finds if no limit stops it. */
  readonly rows: number;
}

/** A part of a key: a value, or the position of one in the key of the lookup. */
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
