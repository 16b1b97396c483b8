// The types of what a query asks, and of its result. `O` are the options as the program wrote them.

import type { Input } from '../../codecs/definitions/table-types.js';
import type {
  Columns,
  Database,
  Entries,
  Entry,
  FieldName,
  FieldValue,
  Objects,
  PathTo,
  Related,
  RelatedName,
  RelatedValue,
  RelationsOf,
  RowIn,
  Scalar,
  TypeAt,
} from './schema-types.js';

declare const valueType: unique symbol;

/** A named placeholder for a value, created by `param`. Its type is inferred from its place in the query. */
export interface Param<Name extends string = string, T = never> {
  readonly $param: Name;
  /** For type inference only; absent at run time. */
  readonly [valueType]?: readonly [T];
}

/** A value, or a parameter in its place. */
type Given<T> = T | Param<string, T>;
/** The values of a field that a condition can name: not its lists and objects. */
type Single<T> = unknown extends T ? Scalar : Input<Extract<T, Scalar>>;
/** The operand of `lt` and the like: any string or number, even if the field has only some literals, but not null. */
type Ordered<V> = V extends string ? string : V extends number ? number : Exclude<V, null>;
/** The operand of `contains` and the like; `never` for a field without strings. */
type Text<V> = [Extract<V, string>] extends [never] ? never : Given<string>;
/** The operand of `some`, `every` and `none`; `never` for a field without arrays. */
type Element<T> = unknown extends T ? FieldCondition<unknown> : ElementCondition<ElementOf<T>>;
type ElementCondition<E> = [E] extends [never]
  ? never
  : unknown extends E
    ? FieldCondition<E>
    : [Objects<E>] extends [never]
      ? FieldCondition<E>
      : RowCondition<Objects<E>>;

/**
 * The operators of a condition on one field. If several are given, all must match. NaN equals NaN, sorts after
 * Infinity, and fails `lt`, `lte`, `gt` and `gte`, as do values of different types. For an empty, null or missing
 * array, `every` and `none` are true. A path through a relation is null, and also missing, if the related row or its
 * field is absent.
 *
 * A value is missing if an optional field is absent. Null is a value. The condition `null` finds null, and
 * `missing: true` finds a missing value. For both, `ne` and `notIn` with other values are true, and `lt`, `gt`,
 * `contains` and the like are false. As join keys, they match no row. Values of different types are never equal.
 * Objects and arrays cannot be compared as a whole.
 */
export interface Operators<T> {
  readonly eq?: Given<Single<T>>;
  readonly ne?: Given<Single<T>>;
  readonly in?: readonly Given<Single<T>>[] | Param<string, readonly Single<T>[]>;
  readonly notIn?: readonly Given<Single<T>>[] | Param<string, readonly Single<T>[]>;
  readonly lt?: Given<Ordered<Single<T>>>;
  readonly lte?: Given<Ordered<Single<T>>>;
  readonly gt?: Given<Ordered<Single<T>>>;
  readonly gte?: Given<Ordered<Single<T>>>;
  readonly startsWith?: Text<Single<T>>;
  readonly endsWith?: Text<Single<T>>;
  readonly contains?: Text<Single<T>>;
  /** Makes string comparisons case-insensitive, for the other operators of this object and those nested in them. */
  readonly ignoreCase?: Given<boolean>;
  /** True matches rows that lack the field, and false those that have it. A field that is null is not missing. */
  readonly missing?: Given<boolean>;
  /** True is the same as `eq: null`, and false as `ne: null`. The function of an access rule must use this form. */
  readonly isNull?: Given<boolean>;
  readonly not?: FieldCondition<T>;
  /** Matches an array if at least one element meets the condition. */
  readonly some?: Element<T>;
  /** Matches an array if all elements meet the condition, or if it is empty. */
  readonly every?: Element<T>;
  /** Matches an array if no element meets the condition. */
  readonly none?: Element<T>;
}

type FieldCondition<T> = Given<Single<T>> | Operators<T>;

/** A condition for each field. One whose name begins with `$` gets a second `$`, to tell it from the operators. */
type FieldConditions<R> = {
  readonly [
    E in Entries<R> as E extends Entry<infer P extends string> ? (P extends `$${string}` ? `$${P}` : P) : never
  ]?: FieldCondition<FieldValue<E, 'type'>>;
};

interface Logic<R, Has, Via = unknown> {
  readonly $and?: readonly RowCondition<R, Has, Via>[];
  readonly $or?: readonly RowCondition<R, Has, Via>[];
  readonly $not?: RowCondition<R, Has, Via>;
  /** Matches rows that have a related row which meets a condition. Pass `true` to accept any related row. */
  readonly $has?: Has;
  readonly $hasNo?: Has;
}

type RowCondition<R, Has = never, Via = unknown> = FieldConditions<R> & Logic<R, Has, Via> & UnlessEmpty<Via>;

/** Replaces `{}` with `unknown`: in an intersection, `{}` would admit any value, such as a function or a string. */
type UnlessEmpty<Fields> = [keyof Fields] extends [never] ? unknown : Fields;

/** A condition for each field of a single related row, such as `assignee.team`. */
type RelatedFieldConditions<D extends Database, N> = {
  readonly [P in RelatedName<D, N, 'where'>]?: FieldCondition<OrNull<RelatedValue<D, N, P>>>;
};

type RelatedConditions<D extends Database, N> = {
  readonly [R in RelationsOf<D, N> as FieldValue<R, 'name'> & string]?: true | Condition<D, FieldValue<R, 'target'>>;
};

/** A condition on the rows of a table. */
export type Condition<D extends Database, N> = RowCondition<
  RowIn<D, N>,
  RelatedConditions<D, N>,
  RelatedFieldConditions<D, N>
>;

type Directions<R, Via extends string> = { readonly [P in PathTo<Entries<R>, Scalar> | Via]?: 'asc' | 'desc' };

/** @typeParam Via the names of the values of related rows that can be ordered by */
interface Paging<R, Via extends string = never> {
  /**
   * The sort order. Ties are broken by the primary key, or the group keys, in the direction of the last field.
   *
   * You can also order by a related field, `'assignee.name'`, or by the number of related rows, `'tickets.$count'`. No
   * index has such an order, so the query reads all matching rows. In ascending order, missing values come first, and
   * then null.
   */
  readonly orderBy?: Directions<R, Via> | readonly Directions<R, Via>[] | undefined;
  /**
   * Returns the rows after this cursor. Pass the `next` of a page.
   *
   * A cursor stays valid when rows change.
   */
  readonly after?: Given<string | undefined>;
  /** Returns the rows before this cursor. Pass the `previous` of a page. */
  readonly before?: Given<string | undefined>;
  /**
   * The number of rows to skip, from the start or from the cursor. The query still reads the rows that it skips; a
   * cursor avoids that work.
   */
  readonly offset?: Given<number> | undefined;
  readonly limit?: Given<number> | undefined;
}

interface OneOptions<D extends Database, N, O> {
  readonly where?: Condition<D, N> | undefined;
  /** The fields of the result. Default: all. */
  readonly select?: readonly FieldName<RowIn<D, N>>[];
  /**
   * Related rows, which become fields of the result. A to-many relation takes all query options. A to-one relation
   * takes `where`, `select` and `with`.
   *
   * Suppose that you query users with their tickets. A `where` inside `with` filters only the tickets, so users without
   * a matching ticket stay in the result, as in a left join. To drop those users, add
   * `$has: { tickets: { status: 'open' } }` to the outer `where`.
   */
  readonly with?: With<D, N, FieldValue<O, 'with'>>;
}

interface RowOptions<D extends Database, N, O>
  extends OneOptions<D, N, O>, Paging<RowIn<D, N>, RelatedName<D, N, 'orderBy'>> {}

type With<D extends Database, N, W> = {
  readonly [R in RelationsOf<D, N> as FieldValue<R, 'name'> & string]?: R extends Related<
    infer K,
    infer Target,
    infer Count
  >
    ? true | (Count extends 'many' ? Options<D, Target, FieldValue<W, K>> : OneOptions<D, Target, FieldValue<W, K>>)
    : never;
};

interface Measure<Any, Numeric> {
  readonly count?: Any;
  readonly countDistinct?: Any;
  readonly sum?: Numeric;
  readonly average?: Numeric;
  readonly min?: Any;
  readonly max?: Any;
}

interface TotalOptions<D extends Database, N> {
  readonly where?: Condition<D, N> | undefined;
  /**
   * The aggregates to compute, keyed by their names in the result. A sum is computed exactly, and rounded once; NaN
   * makes it NaN. The sum of bigints is a bigint, and their average a number. Without `groupBy`, counts, minima and
   * maxima are read from an index if it covers the whole condition and its next field is the measured one.
   *
   * A measure skips null and missing values. If there are no values, `sum`, `average`, `min` and `max` are null.
   */
  readonly measures?: Readonly<
    Record<
      string,
      'count' | Measure<PathTo<Columns<D, N>, Scalar>, PathTo<Columns<D, N>, number> | PathTo<Columns<D, N>, bigint>>
    >
  >;
}

/**
 * A field to group by, the period of its time in UTC, or each distinct element of its array. A time is a Date, ms since
 * 1970, or an ISO 8601 string, which is in UTC if it has no zone. Only one key can have `each`, with at most 16
 * measures; a row without elements is in no group.
 */
type GroupKey<C, Time = PathTo<C, Date | number | string>> =
  | PathTo<C, Scalar>
  | { readonly day: Time }
  | { readonly week: Time }
  | { readonly month: Time }
  | { readonly each: PathTo<C, readonly (Scalar | undefined)[]> };

interface GroupOptions<D extends Database, N, O> extends TotalOptions<D, N>, Paging<GroupRow<Columns<D, N>, O>> {
  /**
   * The fields to group by, including related ones such as `assignee.team`. Use an object to name the keys.
   *
   * To group by time, use `day`, `week` or `month`, as in `groupBy: { start: { week: 'createdAt' } }`. Each group's key
   * is the Date at which its period begins. Grouping by time uses UTC, and reads numbers as milliseconds. Times in
   * seconds land in January 1970, and values that are not times form the group `null`. To group by local days, store
   * the local date in a field. Weeks begin on Monday, and periods without rows are left out.
   *
   * To group by the elements of an array, write `groupBy: { tag: { each: 'tags' } }`. A row then counts once for each
   * of its distinct tags. A missing key counts as null, which forms a group.
   */
  readonly groupBy: readonly PathTo<Columns<D, N>, Scalar>[] | Readonly<Record<string, GroupKey<Columns<D, N>>>>;
  readonly having?: RowCondition<GroupRow<Columns<D, N>, O>> | undefined;
}

/** The options that a query can have, given whether it groups. */
export type Options<D extends Database, N, O> = [O] extends [{ readonly groupBy: unknown }]
  ? GroupOptions<D, N, O>
  : [O] extends [{ readonly measures: unknown }]
    ? TotalOptions<D, N>
    : RowOptions<D, N, O>;

/** Lists the properties of an intersection, so that editors show them. */
export type Flat<T> = { readonly [K in keyof T]: T[K] } & {};

/** In a group, a missing value becomes null. */
type OrNull<T> = Exclude<T, undefined> | (undefined extends T ? null : never);

type GroupRow<C, O, Empty = never> = Flat<
  GroupKeys<C, FieldValue<O, 'groupBy'>> & Measured<C, FieldValue<O, 'measures'>, Empty>
>;

type GroupKeys<C, G> = G extends readonly string[]
  ? { [P in G[number]]: OrNull<TypeAt<C, P>> }
  : G extends object
    ? { [K in keyof G]: KeyValue<C, G[K]> }
    : unknown;

type KeyValue<C, K> = K extends string
  ? OrNull<TypeAt<C, K>>
  : K extends { readonly each: infer P }
    ? OrNull<ElementOf<TypeAt<C, P>>>
    : PeriodOf<TypeAt<C, K[keyof K]>>;

type ElementOf<T> = T extends readonly (infer E)[] ? E : never;

/** The type of a period key. It is nullable for numbers and strings, which may not be valid times. */
type PeriodOf<T> = [T] extends [Date] ? Date : Date | null;

type Summed<T> = T extends null ? null : T extends bigint ? bigint : number;

/** @typeParam Empty null if there may be no rows */
type Measured<C, M, Empty> = M extends object
  ? {
      [K in keyof M]: M[K] extends { readonly min: infer P } | { readonly max: infer P }
        ? OrNull<TypeAt<C, P>> | Empty
        : M[K] extends { readonly sum: infer P }
          ? Summed<OrNull<TypeAt<C, P>>> | Empty
          : M[K] extends { readonly average: infer P }
            ? number | Extract<OrNull<TypeAt<C, P>>, null> | Empty
            : number;
    }
  : unknown;

type Selected<R, O> = O extends { readonly select: readonly (infer F)[] }
  ? R extends unknown
    ? Pick<R, F & keyof R>
    : never
  : R;

type ResultRow<D extends Database, N, O> = O extends { readonly with: infer W }
  ? Joined<
      Selected<RowIn<D, N>, O>,
      { [K in keyof W]: RelatedResult<D, Extract<RelationsOf<D, N>, { readonly name: K }>, W[K]> }
    >
  : O extends { readonly select: unknown }
    ? Joined<Selected<RowIn<D, N>, O>, unknown>
    : RowIn<D, N>;

/** A row with its related rows, which replace fields of the same name. */
type Joined<R, W> = R extends unknown ? Flat<Omit<R, keyof W> & W> : never;

type RelatedResult<D extends Database, R, O> =
  R extends Related<unknown, infer Target, infer Count>
    ? Count extends 'many'
      ? Result<D, Target, O>
      : ResultRow<D, Target, O> | (Count extends 'optional' ? null : 'where' extends keyof O ? null : never)
    : never;

export type Result<D extends Database, N, O> = O extends { readonly groupBy: unknown }
  ? readonly GroupRow<Columns<D, N>, O>[]
  : O extends { readonly measures: unknown }
    ? GroupRow<Columns<D, N>, O, null>
    : readonly ResultRow<D, N, O>[];

/**
 * Compares the options `O` with their expected type `T`, recursively. Yields a function type for each `param`, and
 * `'unknown name'` for each excess property, which TypeScript does not report when it infers an argument's type.
 */
export type Findings<O, T> = O extends Scalar | undefined
  ? never
  : O extends Param<infer Name, unknown>
    ? (params: ParamOf<Name, T extends Param<string, infer V> ? V : never>) => void
    : O extends readonly (infer Item)[]
      ? Findings<Item, T extends readonly (infer E)[] ? E : never>
      : IsDeclared<keyof O> extends true
        ? never
        : FindingsIn<O, Exclude<Objects<T>, Param<string, unknown>>>;

/** Detects values typed as `Where` or `Operators`. They are already checked, and recursing into them would not end. */
type IsDeclared<K> = keyof Logic<never, never> extends K ? true : keyof Operators<never> extends K ? true : false;

type FindingsIn<O, T> = {
  [K in keyof O]-?: `${K & (string | number)}` extends FieldName<T> ? Findings<O[K], FieldValue<T, K>> : 'unknown name';
}[keyof O];

type ParamOf<Name extends string, T> = string extends Name
  ? unknown
  : undefined extends T
    ? { readonly [K in Name]?: T }
    : { readonly [K in Name]: T };

/** Extracts the parameters' type from `Findings`; `unknown` if there are no parameters. */
export type ParamsOf<F> = [F] extends [never] ? unknown : [F] extends [(params: infer P) => void] ? P : unknown;
