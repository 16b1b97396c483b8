// The log preserves values, but not property order or object identity. A fold that depends on either can give different
// rows on replay although its code is unchanged. The probe varies both, to recognize such folds.

import { equalPlain } from '../codecs/values/equality.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { AnyChange } from '../log/batch.js';
import type { AnyFold, ProjectionDefinition } from './definition/projection.js';

/**
 * Wraps a projection so that its folds get copies of all data with the keys in reverse order. Equal fields of `before`
 * and `after` share one object.
 *
 * @param hasOtherFields true to make a fold throw if it lists the fields of its input, as with `Object.keys`
 */
export function probing(definition: ProjectionDefinition, hasOtherFields: boolean): ProjectionDefinition {
  const probe =
    (fold: AnyFold): AnyFold =>
    (tx, item, batch) =>
      fold(reversed(tx), sharingValues(reversed(item, hasOtherFields), item), reversed(batch));
  const probeAll = (folds: ReadonlyMap<string, AnyFold>) =>
    new Map(Array.from(folds, ([name, fold]) => [name, probe(fold)]));
  return { ...definition, changes: probeAll(definition.changes), events: probeAll(definition.events) };
}

/** Makes `before` and `after` share their unchanged values, as they can in a real transaction. */
function sharingValues<A>(copy: A, original: A): A {
  const { before = {}, after = {} } = original as Partial<AnyChange>;
  const rows = copy as Record<'before' | 'after', Record<string, unknown>>;
  for (const name of Object.keys(before))
    if (Object.hasOwn(after, name) && equalPlain(before[name], after[name])) rows.after[name] = rows.before[name];
  return copy;
}

const FORBID_LISTING: ProxyHandler<object> = {
  ownKeys() {
    throw new TypeError('these are not the fields that were written');
  },
};

function reversed<A>(value: A, forbidsListing = false): A {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date || value instanceof Uint8Array) return structuredClone(value);
  if (Array.isArray(value)) return value.map((item: unknown) => reversed(item, forbidsListing)) as A;
  if (!isPlainObject(value) || Symbol.iterator in value) return withReversedResults(value);
  const entries = Object.entries(value).map(([name, item]) => [name, reversed(item, forbidsListing)] as const);
  const copy = Object.fromEntries(entries.toReversed());
  return (forbidsListing ? new Proxy(copy, FORBID_LISTING) : copy) as A;
}

/** Wraps `tx`, a table or an iterator, and reverses the keys of the rows that it returns or passes to callbacks. */
function withReversedResults<A extends object>(source: A): A {
  const argument = (given: unknown): unknown =>
    typeof given === 'function'
      ? (...rows: unknown[]): unknown => Reflect.apply(given, undefined, reversed(rows))
      : given;
  return new Proxy(Object.create(source) as A, {
    get(_, name): unknown {
      const member: unknown = Reflect.get(source, name);
      if (typeof member !== 'function') return reversed(member);
      return (...given: unknown[]): unknown => reversed(Reflect.apply(member, source, given.map(argument)));
    },
  });
}
