// A query after it has been checked against the definitions: names are resolved, parameters are replaced by their
// values, and the order is total. The planner, the executor and live queries work on this form only.

import type { KeyPart } from '../codecs/keys/key.js';

/** A value that a condition can name. `undefined` stands for a missing value. */
export type Value = KeyPart | Uint8Array | undefined;

/** The names that lead from a row to a value within it. The empty path is the row or the element itself. */
export type Path = readonly string[];

/** A condition on a row. It is true or false, never unknown. */
export type Condition = Junction | Negation | Membership | Comparison | SomeElement | HasRelated | CustomCondition;

/** `and` of nothing is true, `or` of nothing is false. */
export interface Junction {
  readonly kind: 'and' | 'or';
  readonly of: readonly Condition[];
}

export interface Negation {
  readonly kind: 'not';
  readonly of: Condition;
}

/** The value equals one of these. Null equals only null, missing only missing, and NaN only NaN. */
export interface Membership {
  readonly kind: 'in';
  readonly path: Path;
  readonly values: readonly Value[];
  readonly ignoreCase?: boolean;
}

/** Holds only for a value of the same type as `value`, and never for null, a missing value or NaN. */
export interface Comparison {
  readonly kind: 'lt' | 'lte' | 'gt' | 'gte' | 'startsWith' | 'endsWith' | 'contains';
  readonly path: Path;
  readonly value: Value;
  readonly ignoreCase?: boolean;
}

/** The value is an array with an element that meets `where`, whose paths begin at the element. */
export interface SomeElement {
  readonly kind: 'some';
  readonly path: Path;
  readonly where: Condition;
}

/** The row has at least one related row. */
export interface HasRelated {
  readonly kind: 'has';
  readonly link: Link;
}

/** An opaque predicate, for example for SQL arithmetic. The planner cannot use it, and it cannot be serialized. */
export interface CustomCondition {
  readonly kind: 'custom';
  /** @param run the `Run`, if the condition is part of a read */
  test(row: unknown, run?: unknown): boolean;
  /** Set if the test only observes rows and always passes, so that an index-only plan may skip it. */
  readonly alwaysHolds?: true;
}

/** The rows of a table that meet a condition. */
export interface Source {
  readonly table: string;
  readonly where: Condition;
  /** The join key: fields whose values each lookup supplies. Empty if the rows are read only once. */
  readonly key: readonly string[];
}

/** The rows whose `key` equals the fields `from` of another row. Null, a missing value and NaN match nothing. */
export interface Link extends Source {
  readonly from: readonly string[];
}

export interface OrderTerm {
  readonly path: Path;
  readonly descending: boolean;
  /** Set to sort by a value of related rows. `path` then only names the term. */
  readonly column?: Column;
}

/** A value of a row, or of a related row reached through to-one links. Null if there is no such row or value. */
export interface Column {
  /** Where a link finds several rows, the first in its order counts. */
  readonly via: readonly (Link & { readonly order?: readonly OrderTerm[] })[];
  readonly path: Path;
  /** True for the number of rows that the last link finds. `path` is then empty. */
  readonly isCount?: boolean;
}

export type MeasureKind = 'count' | 'countDistinct' | 'sum' | 'average' | 'min' | 'max';

/** `count` without a column counts rows. */
export interface Measure {
  readonly name: string;
  readonly kind: MeasureKind;
  readonly column?: Column;
}

/** The limit on measures where work cannot pause between them: in index-only plans, and when grouping by `each`. */
export const MEASURES_AT_ONCE = 16;

export type Period = 'day' | 'week' | 'month';

export interface GroupKey {
  readonly name: string;
  readonly column: Column;
  /** Groups by the period of the column's time, or by each distinct element of its array, instead of by its value. */
  readonly by?: Period | 'each';
}

export interface Grouping {
  /** Without keys, there is exactly one group, even of no rows. At most one key is by `each`. */
  readonly keys: readonly GroupKey[];
  /** Measures skip nulls. */
  readonly measures: readonly Measure[];
  readonly having: Condition;
}

/** A query, or the part of one that reads related rows. With `group`, the order and the page are of groups. */
export interface Selection extends Source {
  readonly group?: Grouping | undefined;
  /** A total order: it includes the primary key, or the keys of the groups. */
  readonly order: readonly OrderTerm[];
  /** The cursor: only rows that sort after these values of `order` are read. */
  readonly after?: readonly Value[] | undefined;
  /** The number of rows that are then skipped. */
  readonly offset?: number | undefined;
  /** True for the option `before`: `order` is the reverse of the query's, and the result reverses the rows again. */
  readonly isBackward?: boolean | undefined;
  /** Infinity if there is none. */
  readonly limit: number;
  /** The fields of the result; undefined for all. */
  readonly select?: readonly string[] | undefined;
  readonly with: readonly Included[];
  /** True if the result is the first row or null, not a list. */
  readonly one: boolean;
}

/** Related rows that become the field `name` of each result. */
export interface Included extends Selection, Link {
  readonly name: string;
}

/** The condition that every row meets. */
export const ALWAYS: Condition = { kind: 'and', of: [] };
