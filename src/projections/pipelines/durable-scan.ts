// `durable.scan` gives the results of RxJS's `scan`. A stored state has sorted properties and none that is undefined,
// so it records their order too, unless the seed implies it. It records the index only if the accumulator takes one.

import { ValueError } from '../../codecs/bytes/value-error.js';
import { getOwn, isPlainObject, setOwn } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { sortedCopy } from './durable-state.js';
import type { DurableStep } from './durable-types.js';

type Fields = Readonly<Record<string, unknown>>;

/** The properties of an object: each as its position among the sorted names, or by name if it is undefined. */
type Order = readonly (number | string)[];

export interface Scanned<S> {
  readonly value: S;
  /** The index of the next value. */
  readonly index?: number | undefined;
  /** For each object in `value`, as `arranged` visits them. Empty for one that has its default order. */
  readonly orders?: readonly Order[] | undefined;
}

export type Accumulator<S, A> = (state: S, value: A, index: number) => S;

const NO_INDEX =
  'the accumulator needs an index that its state lacks. Declare `index` as its third parameter, without a default, ' +
  'and raise `version`. Or count the values in the state';

/** Returns the function for `durable.step`. @param refuse stops the pipeline, and throws */
export function scanStep<S, A>(accumulator: Accumulator<S, A>, seed: S, refuse: (problem: string) => never) {
  // With only rest parameters, the length is 0.
  const takesIndex = accumulator.length === 0 || accumulator.length > 2;
  // For a parameter that the length does not count, such as one with a default.
  const unknownIndex = Object.create({ [Symbol.toPrimitive]: () => refuse(NO_INDEX) }) as number;
  return (state: Scanned<S> | undefined, input: A): DurableStep<Scanned<S>, S> => {
    const index = state === undefined ? 0 : state.index;
    if (index === undefined && accumulator.length > 2) refuse(NO_INDEX);
    const last = arranged(state === undefined ? seed : state.value, seed, (state?.orders ?? []).values());
    const value = accumulator(last as S, input, index ?? unknownIndex);
    const next = takesIndex && index !== undefined ? index + 1 : undefined;
    return { state: { value, index: next, orders: ordersOf(value, seed) }, emit: [value] };
  };
}

/** As `scanStep`, for the outcome rules of version 0: without an index, and with sorted properties. */
export function sortedScanStep<S, A>(accumulator: Accumulator<S, A>, seed: S) {
  return (state: Scanned<S> | undefined, input: A): DurableStep<Scanned<S>, S> => {
    const last = state === undefined ? sortedCopy(seed) : state.value;
    const value = (accumulator as (state: S, value: A) => S)(last, input);
    return { state: { value }, emit: [value] };
  };
}

/** Copies a state, with its properties in the recorded order. @param seed the same place in the seed */
function arranged(value: unknown, seed: unknown, orders: Iterator<Order, undefined>): unknown {
  if (Array.isArray(value)) return value.map((item, i) => arranged(item, partOf(seed, i), orders));
  if (!isPlainObject(value)) return sortedCopy(value);
  const names = sortedNames(value);
  const order = orders.next().value ?? [];
  const recorded = order.flatMap((one) => (typeof one === 'string' ? one : (names[one] ?? [])));
  const copy = withNames(order.length === 0 ? namesInSeed(value, seed) : recorded, seed);
  for (const name of names) setOwn(copy, name, arranged(value[name], partOf(seed, name), orders));
  return copy;
}

/** The order of each object in a state. Undefined if all have their default order. */
function ordersOf(state: unknown, wholeSeed: unknown): readonly Order[] | undefined {
  const orders: Order[] = [];
  const limits = new TraversalLimits('RowInvalid');
  function visit(value: unknown, seed: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    limits.enter();
    if (Array.isArray(value)) value.forEach((item, i) => visit(item, partOf(seed, i)));
    else if (isPlainObject(value)) {
      const names = sortedNames(value);
      orders.push(orderOf(Object.keys(value), names, Object.keys(withNames([...namesInSeed(value, seed), ...names]))));
      for (const name of names) visit(value[name], partOf(seed, name));
    }
    limits.leave();
  }
  try {
    visit(state, wholeSeed);
  } catch (error) {
    // A state beyond the limits, such as a cyclic one, is refused when it is stored.
    if (!(error instanceof ValueError)) throw error;
  }
  return orders.some((order) => order.length > 0) ? orders : undefined;
}

function orderOf(actual: readonly string[], sorted: readonly string[], implied: readonly string[]): Order {
  if (actual.length === implied.length && actual.every((name, i) => name === implied[i])) return [];
  const positions = new Map(sorted.map((name, i) => [name, i]));
  // An empty list means the default order, so an empty object gets a position that names nothing.
  return actual.length === 0 ? [0] : actual.map((name) => positions.get(name) ?? name);
}

function sortedNames(value: Fields): readonly string[] {
  return Object.keys(value)
    .filter((name) => value[name] !== undefined)
    .sort();
}

/** The names that come first in the default order: those of the seed, unless the state has lost them. */
function namesInSeed(value: Fields, seed: unknown): readonly string[] {
  if (!isPlainObject(seed)) return [];
  return Object.keys(seed).filter((name) => seed[name] === undefined || getOwn(value, name) !== undefined);
}

/** An object with undefined properties of these names. It has no prototype if the seed has none. */
function withNames(names: readonly string[], seed?: unknown): Record<string, unknown> {
  const object = isPlainObject(seed) && Object.getPrototypeOf(seed) === null ? (Object.create(null) as {}) : {};
  for (const name of names) setOwn(object, name, undefined);
  return object;
}

function partOf(seed: unknown, name: string | number): unknown {
  return typeof seed === 'object' && seed !== null ? getOwn(seed as Fields, String(name)) : undefined;
}
