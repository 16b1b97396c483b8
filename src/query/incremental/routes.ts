import { isKeyPart, type KeyPart } from '../../codecs/keys/key.js';
import { FULL_RANGE, type KeyInterval } from '../../codecs/keys/key-range.js';
import type { Comparison, Condition, Link, Path } from '../checked-query.js';
import { INEQUALITIES, isComparison, isInequality } from '../engine/comparisons.js';
import { conjunctsOf, lower } from '../engine/condition.js';

/** The values that a filter looks at: those at `path` in a row, or in the rows that `via` leads to. */
export interface FilterField {
  readonly via: readonly Pick<Link, 'table' | 'from' | 'key'>[];
  readonly path: Path;
  /** Set for the elements of the array at `path`: the path within each of them. */
  readonly within?: Path | undefined;
  readonly ignoreCase?: boolean | undefined;
}

/** A row passes if one of the field's values lies in `interval`, or, without an interval, equals `value`. */
export interface Filter {
  readonly field: FilterField;
  readonly value?: unknown;
  readonly interval?: KeyInterval;
}

/** Filters that a row must all pass. */
export type Route = readonly Filter[];

/** The route that every row passes. */
export const UNFILTERED: Route = [];

/** Limits the cross product of the alternatives in an `and`. Conjuncts that would exceed it add no filters. */
const ROUTES_MAX = 64;

/** Converts a condition to routes. Every matching row passes at least one route; other rows may pass too. */
export function routesOf(condition: Condition): readonly Route[] {
  const conjuncts = conjunctsOf(condition);
  let routes: readonly Route[] = [rangesOf(conjuncts)];
  // The part with the most alternatives goes first, because the first one is never left out.
  const parts = conjuncts.map(alternativesOf).sort((a, b) => b.length - a.length);
  for (const alternatives of parts) {
    const multiplies = routes.length > 1 && alternatives.length > 1;
    if (multiplies && routes.length * alternatives.length > ROUTES_MAX) continue;
    routes = routes.flatMap((route) => alternatives.map((filters) => [...route, ...filters]));
  }
  return routes.map((route) => route.toSorted(cheaperFirst));
}

/** Filters that follow fewer links come first; among those, equalities come before intervals. */
function cheaperFirst(a: Filter, b: Filter): number {
  const byLinks = a.field.via.length - b.field.via.length;
  if (byLinks !== 0) return byLinks;
  return Number(a.interval !== undefined) - Number(b.interval !== undefined);
}

/** The routes for one part of an `and`. Comparisons add no filter here, because `rangesOf` combines them. */
function alternativesOf(condition: Condition): readonly Route[] {
  switch (condition.kind) {
    case 'in': {
      const { path, ignoreCase, values } = condition;
      return values.map((value) => [
        { field: { via: [], path, ignoreCase }, value: ignoreCase ? lower(value) : value },
      ]);
    }
    case 'or':
      return condition.of.flatMap(routesOf);
    case 'has': {
      const { table, from, key, where } = condition.link;
      return withFields(where, (field) => ({ ...field, via: [{ table, from, key }, ...field.via] }));
    }
    case 'some':
      return withFields(condition.where, (field) => {
        // Omit the filters of a nested `some`, because `FilterField` supports only one level of arrays.
        if (field.within !== undefined) return undefined;
        return { ...field, path: condition.path, within: field.path };
      });
    default:
      return [UNFILTERED];
  }
}

/** The routes of a nested condition, with fields mapped by `outer`. Omits filters whose field cannot be mapped. */
function withFields(condition: Condition, outer: (field: FilterField) => FilterField | undefined): readonly Route[] {
  return routesOf(condition).map((route) =>
    route.flatMap((filter) => {
      const field = outer(filter.field);
      return field === undefined ? [] : { ...filter, field };
    }),
  );
}

/** One filter for each field that is compared, so that a lower and an upper bound form one interval. */
function rangesOf(conjuncts: readonly Condition[]): Route {
  const ranges = new Map<string, Filter>();
  for (const condition of conjuncts) {
    if (!isComparison(condition) || !isKeyPart(condition.value)) continue;
    const { kind, path, ignoreCase, value } = condition;
    const bounds = boundsOf(kind, ignoreCase ? lower(value) : value);
    if (bounds === undefined) continue;
    const field = { via: [], path, ignoreCase };
    const id = JSON.stringify(field);
    const interval = ranges.get(id)?.interval ?? FULL_RANGE;
    ranges.set(id, { field, interval: { ...interval, ...bounds } });
  }
  return [...ranges.values()];
}

/** The sides of a value on which a bound can lie. */
const BELOW = -1;
const ABOVE = 1;

/** The ends of an interval that a comparison sets. Undefined for `endsWith` and `contains`, which set none. */
function boundsOf(kind: Comparison['kind'], value: KeyPart): Partial<KeyInterval> | undefined {
  const parts = [value];
  if (kind === 'startsWith')
    return { low: { parts, side: BELOW, isPrefix: true }, high: { parts, side: ABOVE, isPrefix: true } };
  if (!isInequality(kind)) return undefined;
  const { bounds, isInclusive } = INEQUALITIES[kind];
  if (bounds === 'low') return { low: { parts, side: isInclusive ? BELOW : ABOVE, isPrefix: false } };
  return { high: { parts, side: isInclusive ? ABOVE : BELOW, isPrefix: false } };
}
