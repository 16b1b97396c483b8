import { isKeyPart, type KeyPart } from '../../codecs/keys/key.js';
import { FULL_RANGE, type KeyInterval } from '../../codecs/keys/key-range.js';
import type { Comparison, Condition, Link, Path } from '../checked-query.js';
import { conjunctsOf, lower } from '../engine/condition.js';

/** The values that a filter looks at: those at `path` in a row, or in the rows that `via` leads to. */
export interface Field {
  readonly via: readonly Pick<Link, 'table' | 'from' | 'key'>[];
  readonly path: Path;
  /** Set for the elements of the array at `path`: the path within each of them. */
  readonly within?: Path | undefined;
  readonly ignoreCase?: boolean | undefined;
}

/** A row passes if one of the field's values lies in `interval`, or, without an interval, equals `value`. */
export interface Filter {
  readonly field: Field;
  readonly value?: unknown;
  readonly interval?: KeyInterval;
}

/** Filters that a row must all pass. */
export type Route = readonly Filter[];

/** Alternatives in several parts of an `and` multiply. Parts that would lead to more routes than this are left out. */
const ROUTES_MAX = 64;

/** Routes of which a row that meets a condition passes at least one. Other rows may pass too. */
export function routesOf(condition: Condition): readonly Route[] {
  const conjuncts = conjunctsOf(condition);
  let routes: readonly Route[] = [rangesOf(conjuncts)];
  for (const part of conjuncts.map(alternativesOf).sort((a, b) => b.length - a.length)) {
    if (routes.length > 1 && part.length > 1 && routes.length * part.length > ROUTES_MAX) continue;
    routes = routes.flatMap((route) => part.map((filters) => [...route, ...filters]));
  }
  return routes.map((route) => route.toSorted((a, b) => costOf(a) - costOf(b)));
}

function costOf({ field, interval }: Filter): number {
  return 2 * field.via.length + (interval === undefined ? 0 : 1);
}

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
      return withFields(condition.where, (field) =>
        field.within === undefined ? { ...field, path: condition.path, within: field.path } : undefined,
      );
    default:
      return [[]];
  }
}

/** The routes of an inner condition as seen from the outer row, without the filters for which there is no field. */
function withFields(condition: Condition, outer: (field: Field) => Field | undefined): readonly Route[] {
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
    if (!('value' in condition) || !isKeyPart(condition.value)) continue;
    const { kind, path, ignoreCase, value } = condition;
    const field = { via: [], path, ignoreCase };
    const id = JSON.stringify(field);
    const bounds = boundsOf(kind, ignoreCase ? lower(value) : value);
    if (bounds !== undefined)
      ranges.set(id, { field, interval: { ...(ranges.get(id)?.interval ?? FULL_RANGE), ...bounds } });
  }
  return [...ranges.values()];
}

function boundsOf(kind: Comparison['kind'], value: KeyPart): Partial<KeyInterval> | undefined {
  const isPrefix = kind === 'startsWith';
  const at = (side: -1 | 1) => ({ parts: [value], side, isPrefix });
  if (isPrefix) return { low: at(-1), high: at(1) };
  if (kind === 'gt' || kind === 'gte') return { low: at(kind === 'gt' ? 1 : -1) };
  return kind === 'lt' || kind === 'lte' ? { high: at(kind === 'lt' ? -1 : 1) } : undefined;
}
