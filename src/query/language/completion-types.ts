// Types that only serve completion in editors. See docs/design/architecture.md#public-types.
// An editor combines two lists: the properties of a parameter with and without inference from the argument at the
// cursor (`getPropertiesForObjectExpression` in TypeScript's completions.ts).

import type { Options } from './option-types.js';
import type { Database, FieldValue, Related, RelationsOf } from './schema-types.js';

/**
 * Always `A`, but also infers `Inferred` from the argument. `Inferred` thus keeps its default, `never`, only if a
 * program gives the type arguments itself.
 */
export type DetectInference<A, Inferred> = [Inferred] extends [unknown] ? A : Inferred;

/**
 * In a union with the type parameter `A`, makes an editor suggest the properties of `T`. No additional argument is
 * accepted: an inferred `A` accepts its argument anyway, and an explicit one is left as it is.
 *
 * `infer` hides `T` while `A` is generic, or `T` would affect the result types of generic calls in the argument.
 * `Known` is then `unknown`, and `object` keeps it from absorbing the rest of the union.
 */
export type Suggested<A, T, Inferred> = NoInfer<
  [Inferred] extends [never] ? never : [A, T] extends [unknown, infer Known] ? Known & object : never
>;

/** What to suggest for the options `O` of a query, which are empty by default. */
export type Completions<D extends Database, N, O> = [keyof O] extends [never] ? FirstOptions<D, N> : Options<D, N, O>;

/**
 * The options that a query can start with: `Options` has `groupBy` and `measures` only after one is written. The fields
 * of `orderBy` are left out, because they differ between rows and groups.
 */
type FirstOptions<D extends Database, N> = FirstRelatedOptions<D, N> &
  Omit<Options<D, N, unknown>, 'with' | 'orderBy'> &
  NamesOf<Pick<Options<D, N, { readonly groupBy: [] }>, 'groupBy' | 'measures' | 'orderBy'>>;

/** Keeps the names of the properties and their documentation. */
type NamesOf<T> = { readonly [K in keyof T]?: unknown };

interface FirstRelatedOptions<D extends Database, N> {
  /** Related rows, which become fields of the result. */
  readonly with?: {
    readonly [R in RelationsOf<D, N> as FieldValue<R, 'name'> & string]?: R extends Related<unknown, unknown, 'many'>
      ? FirstOptions<D, R['target']>
      : FirstRelatedOptions<D, FieldValue<R, 'target'>>;
  };
}
