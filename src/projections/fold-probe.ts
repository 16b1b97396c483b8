// The log keeps values, but not the order of their keys, nor which objects were the same one. A fold that depends on
// either gives other rows for a batch from the log than it gave when the batch was written, without having changed.

import { equalPlain } from '../codecs/values/equality.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { AnyChange } from '../log/batch.js';
import type { AnyFold, ProjectionDefinition } from './definition/projection.js';

/**
 * The same projection, whose folds see copies of all data with their keys in reverse order, and with the equal
 * fields of `before` and `after` identical.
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

/** In a transaction, the rows before and after an update can share the values that it has not changed. */
function sharingValues<A>(copy: A, original: A): A {
  const { before = {}, after = {} } = original as Partial<AnyChange>;
  const rows = copy as Record<'before' | 'after', Record<string, unknown>>;
  for (const name of Object.keys(before))
    if (Object.hasOwn(after, name) && equalPlain(before[name], after[name])) rows.after[name] = rows.before[name];
  return copy;
}

const UNLISTED: ProxyHandler<object> = {
  ownKeys() {
    throw new TypeError('these are not the fields that were written');
  },
};

function reversed<A>(value: A, isUnlisted = false): A {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Date || value instanceof Uint8Array) return structuredClone(value);
  if (Array.isArray(value)) return value.map((item: unknown) => reversed(item, isUnlisted)) as A;
  if (!isPlainObject(value) || Symbol.iterator in value) return withReversedResults(value);
  const entries = Object.entries(value).map(([name, item]) => [name, reversed(item, isUnlisted)] as const);
  const copy = Object.fromEntries(entries.toReversed());
  return (isUnlisted ? new Proxy(copy, UNLISTED) : copy) as A;
}

/** For `tx`, its tables and their iterators. They also pass rows to callbacks, such as that of `update`. */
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
