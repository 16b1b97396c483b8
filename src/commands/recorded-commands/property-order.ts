// A log sorts the properties in `meta` by name, but a handler can depend on the order of the entries of a map.
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { partsOf } from '../../codecs/shapes/shape-parts.js';

/** True if the codec does not determine the order of all properties. */
export function hasFreeOrder(shape: Shape): boolean {
  return [...partsOf(shape)].some(({ kind }) => kind === 'map' || kind === 'plain');
}

/** For each property, depth first, the place of its name among the sorted names of its object. */
export function propertyOrder(value: unknown, order: number[] = []): readonly number[] {
  if (Array.isArray(value)) for (const item of value) propertyOrder(item, order);
  if (!isPlainObject(value)) return order;
  const names = Object.keys(value);
  const places = new Map(names.toSorted().map((name, place) => [name, place]));
  for (const name of names) {
    order.push(places.get(name)!);
    propertyOrder(value[name], order);
  }
  return order;
}

/** Puts the properties back into the order that `propertyOrder` has found. */
export function inOrder(value: unknown, order: Iterator<number, undefined>): unknown {
  if (Array.isArray(value)) return value.map((item) => inOrder(item, order));
  if (!isPlainObject(value)) return value;
  const sorted = Object.keys(value).sort();
  const nextEntry = () => {
    const name = sorted[order.next().value!]!;
    return [name, inOrder(value[name], order)] as const;
  };
  return Object.fromEntries(sorted.map(nextEntry));
}
