import { checkOptions, MemoirError, show } from '../platform/errors.js';
import { definitionOf } from '../codecs/definitions/table.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { Readers } from '../engine/views/view-types.js';
import type { Selection } from './checked-query.js';
import { readerOf } from './engine/run.js';
import { catalogOf, lookUp, type Catalog } from './language/catalog.js';
import type { OnParam } from './language/check-condition.js';
import { checkSelection } from './language/check-selection.js';
import type { Completions, DetectInference, Suggested } from './language/completion-types.js';
import { invalidQuery } from './language/errors.js';
import type { Condition, Findings, Flat, Options, Param, ParamsOf, Result } from './language/option-types.js';
import type { Database, StatedRelations } from './language/schema-types.js';
import { assertObject, toData, type Fields, type QueryLimits } from './language/to-data.js';
import { createQuery, dataMembers, type Query, type ServedResult } from './query.js';

/** A query with parameters: a function from their values to a query. */
export interface QueryTemplate<P, A = unknown, V = object, Served = unknown> extends Pick<
  Query,
  'data' | 'key' | 'toJSON'
> {
  /** @throws `OptionInvalid` if a value is missing or does not fit its field */
  (params: P): Query<A, V, Served>;
}

/** Options of `parse`. */
export interface ParseOptions extends QueryLimits {
  /** The values of the query's parameters, by name: either ordinary values or their JSON form, `ValueData`. */
  readonly params?: Readonly<Record<string, unknown>>;
}

/** The type of a `where` condition on the table `N`. Use it to declare a condition separately from a query. */
export type Where<S extends Tables, N extends keyof S, X = unknown> = Condition<Definitions<S, X>, N>;

/** The result type of a query or a query template, as in `ResultOf<typeof query>`. */
export type ResultOf<Q> = Q extends Query<infer A, never> | QueryTemplate<never, infer A, never> ? A : never;

/** Like `ResultOf`, for a client or `readAs`. There, a related row is null if an access rule hides it. */
export type ServedResultOf<Q> = Q extends
  | Query<infer A, never, infer Served>
  | QueryTemplate<never, infer A, never, infer Served>
  ? ServedResult<A, Served>
  : never;

interface Definitions<S extends Tables, X, Reference extends Database['reference'] = 'one'> {
  readonly tables: S;
  readonly stated: X;
  readonly reference: Reference;
}

/** The result under access rules. It is left unknown for a query whose result has nothing of related rows. */
type ServedOf<S extends Tables, X, N, O> = [keyof O & ('with' | 'groupBy')] extends [never]
  ? unknown
  : Result<Definitions<S, X, 'optional'>, N, O>;

/** Invalid options are compared with the type that they should have, so that the error names the property at fault. */
type Checked<O, T, Suggestions> = [O] extends [T] ? ('unknown name' extends Findings<O, T> ? T : O | Suggestions) : T;

/** `X` is `never` while a generic call that returns the relations is inferred. That call must not see completions. */
type GivenRelations<S extends Tables, X, Inferred> = [X] extends [never]
  ? X
  : X | Suggested<X, StatedRelations<S>, Inferred>;

/** An alias whose name appears in the type error when a template is passed where a query is expected. */
type QueryWithUnboundParams<P, A, V, Served> = QueryTemplate<P, A, V, Served>;

type Built<D extends Database, A, Served, P> = unknown extends P
  ? Query<A, Readers<D['tables']>, Served>
  : QueryWithUnboundParams<Flat<P>, A, Readers<D['tables']>, Served>;

/** Builds queries on the tables that `queryOn` was given. */
export interface QueryBuilder<S extends Tables, X = unknown> {
  /**
   * Builds a query on the table `from`. If the options contain a `param`, returns a `QueryTemplate` instead.
   * @throws `OptionInvalid` with the reason `QueryInvalid` and the path of the problem
   */
  <N extends keyof S & string, const O = Record<never, never>, Inferred = never>(
    from: DetectInference<N, Inferred>,
    options?: Checked<
      O,
      NoInfer<Options<Definitions<S, X>, N, O>>,
      Suggested<O, Completions<Definitions<S, X>, N, O>, Inferred>
    >,
  ): Built<
    Definitions<S, X>,
    Result<Definitions<S, X>, N, O>,
    ServedOf<S, X, N, O>,
    ParamsOf<Findings<O, Options<Definitions<S, X>, N, O>>>
  >;
  /**
   * Validates the `data` of a query, for example from a request, and returns the query.
   * @throws `OptionInvalid` with the reason `QueryInvalid` or `QueryTooLarge`; `TokenInvalid` for a cursor
   */
  parse(data: unknown, options?: ParseOptions): Query<unknown, Readers<S>>;
}

/** A `QueryBuilder` for tables whose types are not known. */
export interface UntypedQueryBuilder {
  (from: string, options?: object): Query | QueryTemplate<object>;
  parse(data: unknown, options?: ParseOptions): Query;
}

/** The defaults for a query that arrives as data. */
const LIMITS = { depthMax: 24, valuesMax: 2000, charactersMax: 100_000 };

/** The program's own queries may be of any size. Only the depth is limited, to catch an object that contains itself. */
const OWN_LIMITS = { depthMax: 200, valuesMax: Infinity, charactersMax: Infinity };

const refuseParam: OnParam = (name, path) => {
  throw invalidQuery(path, `the parameter ${show(name)} has no value`);
};

/**
 * Returns a query builder for the given tables. Queries can follow each reference between the tables in both
 * directions: the reference `author` of `posts` leads back as `postsByAuthor`, and also as `posts` if it is the only
 * reference from `posts` to that table.
 *
 * For a many-to-many relation, define a join table with a reference to each side, and follow both:
 * `with: { members: { with: { project: true } } }`. To filter by a dynamic key of a related row, such as in a
 * `z.record`, use `$has`. In `relations`, add `one: true` to get a single row instead of a list.
 *
 * The planner uses an index for `eq` and `in` on the index's leading fields, and then for a range or the sort order on
 * the next field. So list the fields that you compare for equality first. An index never changes a result. The index
 * `['status', 'hours']` gives the count, minimum and maximum of the hours in one status, without reading all their
 * rows. An index with `lower` serves `ignoreCase`, and one with `each` serves `some`. The planner does not use indexes
 * with `where`, `by`, `keys` or `entries`: scan those yourself.
 *
 * A query is also plain data, for `JSON.stringify`. The receiver calls `query.parse(data)`, which validates the data
 * against its tables and limits the size of the query.
 *
 * @param tables the tables by their names in the store; they may include the tables of projections
 * @param options `relations`: additional relations that join tables on fields you name; see {@link StatedRelations}
 * @throws `DefinitionInvalid` or `OptionInvalid` if a table or a relation is invalid
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { queryOn } from 'memoir/query';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, priority: t.number }), { primaryKey: 'id' }) };
 * const urgent = queryOn(tables)('tasks', { where: { priority: { gte: 5 } }, select: ['id'] });
 *
 * const store = createStore({ tables });
 * store.transact((tx) => tx.tasks.insert({ id: 't1', priority: 7 }));
 * console.log(urgent(store.now())); // [ { id: 't1' } ]
 * ```
 */
export function queryOn<S extends Tables, const X extends StatedRelations<S> = Record<never, never>, Inferred = never>(
  tables: DetectInference<S, Inferred>,
  options: { readonly relations?: GivenRelations<S, X, Inferred> } = {},
): QueryBuilder<S, X> {
  checkOptions('queryOn', options, ['relations']);
  assertObject(tables, 'tables');
  const definitions = Object.entries<Tables[string]>(tables as S).map(
    ([name, table]) => [name, definitionOf(name, table)] as const,
  );
  return builderOf(catalogOf(definitions, options.relations ?? {})) as QueryBuilder<S, X>;
}

/**
 * Returns a query builder for a program that has a store but not its definitions. Queries can name only these tables.
 */
export function queryOnView(view: object, tables: readonly string[], relations: object = {}): UntypedQueryBuilder {
  const definitions = tables.map((name) => [name, readerOf(view, name).statistics.definition] as const);
  return builderOf(catalogOf(definitions, relations));
}

function builderOf(catalog: Catalog): UntypedQueryBuilder {
  function check(from: unknown, options: unknown, onParam: OnParam): Selection {
    const table = lookUp(catalog, 'table', from, 'from');
    return checkSelection(table, options, table.name, onParam);
  }
  function fromData(data: unknown, limits: Required<QueryLimits>, params: Fields = {}): Query {
    assertObject(params, 'params');
    const copied = toData(data, 'query', limits, params);
    assertObject(copied, 'query');
    const { from, ...options } = copied;
    // `check` rewrites some options in place, so build the query's `data` afterwards.
    const selection = check(from, options, refuseParam);
    return createQuery(selection, { from, ...options });
  }
  function build(from: string, given: unknown = {}): unknown {
    const options = toData(given, from, OWN_LIMITS);
    const paramNames = new Set<unknown>();
    const selection = check(from, options, (name) => paramNames.add(name));
    const data = { from, ...(options as Fields) };
    if (paramNames.size === 0) return createQuery(selection, data);
    const template = (params: unknown = {}): Query => {
      if (isPlainObject(params)) return fromData(data, OWN_LIMITS, params);
      const names = [...paramNames].join(', ');
      throw invalidQuery('params', `the query is a template: first call it with a plain object of ${names}`);
    };
    return Object.assign(template, dataMembers(data));
  }
  function parse(data: unknown, options: ParseOptions = {}): Query {
    checkOptions('parse', options, ['params', ...Object.keys(LIMITS)]);
    return fromData(data, limitsOf(options), options.params);
  }
  return Object.assign(build, { parse }) as never;
}

function limitsOf(given: QueryLimits): Required<QueryLimits> {
  const limitOf = (name: keyof QueryLimits): number => {
    const limit: unknown = given[name] ?? LIMITS[name];
    if (typeof limit === 'number' && limit > 0) return limit;
    throw new MemoirError('OptionInvalid', `${name} must be a positive number, got ${show(limit)}`);
  };
  return {
    depthMax: Math.min(limitOf('depthMax'), OWN_LIMITS.depthMax),
    valuesMax: limitOf('valuesMax'),
    charactersMax: limitOf('charactersMax'),
  };
}

/**
 * Creates a named placeholder for a value in a condition, a cursor, `offset` or `limit`. A query with placeholders is
 * a `QueryTemplate`: call it with their values to get a query.
 *
 * Each call validates the query again, so keep the returned query if you run it often.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { param, queryOn } from 'memoir/query';
 *
 * const query = queryOn({ tasks: table(t.strict({ id: t.string, queue: t.string }), { primaryKey: 'id' }) });
 * const inQueue = query('tasks', { where: { queue: param('queue') } });
 * console.log(inQueue({ queue: 'mail' }).data); // { from: 'tasks', where: { queue: 'mail' } }
 * ```
 */
export function param<const Name extends string>(name: Name): Param<Name> {
  return { $param: name };
}
