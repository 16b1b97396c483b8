// `durable.scan` gives the results of RxJS's `scan`. A stored state is a tree with sorted properties, of which none is
// undefined. So it also records their order, unless the seed implies it, and the objects that it holds twice.

import { ValueError } from '../../codecs/bytes/value-error.js';
import { equalPlain } from '../../codecs/values/equality.js';
import { getOwn, isPlainObject, setOwn } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { sortedCopy } from './durable-state.js';
import type { DurableStep } from './durable-types.js';
import type { Kept, StateIdentity } from './state-identity.js';

type Names = readonly string[];
type Fields = Readonly<Record<string, unknown>>;

/** The properties of an object: each as its position among the sorted names, or by name if it is undefined. */
type Order = readonly (number | string)[];

/** What a stored value lacks. Both fields follow the order in which `layoutOf` visits the value. */
interface Layout {
  /** For each plain object. Empty for one that has its default order. */
  readonly orders?: readonly Order[] | undefined;
  /** Pairs of places that have the same object, of any kind: a later one, and the first. */
  readonly shared?: readonly (readonly [number, number])[] | undefined;
}

export interface Scanned<S> extends Layout, Kept<S> {
  /** The index of the next value. Unknown for a state that has begun under the outcome rules of version 0. */
  readonly index?: number | undefined;
}

export type Accumulator<S, A> = (state: S, value: A, index: number) => S;

const NO_INDEX =
  'the accumulator uses the index, which a state from memoir 0.12 lacks. Raise `version`, or count the values in the ' +
  'state';

/** Returns the function for `durable.step`. @param refuse stops the pipeline, and throws */
export function scanStep<S, A>(
  accumulator: Accumulator<S, A>,
  seed: S,
  refuse: (problem: string) => never,
  identity: StateIdentity,
) {
  const unknownIndex = Object.create({ [Symbol.toPrimitive]: () => refuse(NO_INDEX) }) as number;
  return (state: Scanned<S> | undefined, input: A): DurableStep<Scanned<S>, S> => {
    const last = state ?? { ...identity.keep(seed), index: 0, ...layoutOf(seed, seed) };
    const objects: unknown[] = [];
    const copy = arranged(last, seed, objects) as S;
    identity.addRead(objects);
    let value = accumulator(copy, input, last.index ?? unknownIndex);
    // The copy has shown that the accumulator does not modify its state, so the seed itself can take its place.
    const isSeed = last.seedOf !== undefined && (state === undefined || identity.restore(state) === seed);
    if (isSeed && equalPlain(seed, copy)) value = accumulator(seed, input, last.index ?? unknownIndex);
    // An object that the accumulator returns in two calls, and has from neither argument, is a constant of the program.
    // The second call gets a copy of its own, since `value` may share parts of the first, which it would modify again.
    const isEqual = typeof value === 'object' && !objects.includes(value) && equalPlain(copy, value);
    if (
      isEqual &&
      !traverse(input).objects.has(value as object) &&
      accumulator(arranged(last, seed, []) as S, input, last.index ?? unknownIndex) === value
    )
      identity.addRead([value]);
    const index = last.index === undefined ? undefined : last.index + 1;
    return { state: { value, seedOf: identity.seedOf(value), index, ...layoutOf(value, seed, input) }, emit: [value] };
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

/** Copies a state, and gives it the recorded layout. @param copies receives the objects of the copy */
function arranged(state: Scanned<unknown>, wholeSeed: unknown, copies: unknown[]): unknown {
  const orders = (state.orders ?? []).values();
  const firstPlaces = state.shared && new Map(state.shared);
  let places = 0;
  function visit(value: unknown, seed: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const place = places++;
    const copy = copyOf(value, seed);
    const first = copies[firstPlaces?.get(place) ?? place];
    // A `migrate` step may have changed the value, and not its layout.
    return (copies[place] = first !== undefined && equalPlain(first, copy) ? first : copy);
  }
  function copyOf(value: object, seed: unknown): unknown {
    if (Array.isArray(value)) return value.map((item, i) => visit(item, partOf(seed, i)));
    if (!isPlainObject(value)) return sortedCopy(value);
    const names = sortedNames(value);
    const order = orders.next().value ?? [];
    const recorded = order.flatMap((one) => (typeof one === 'string' ? one : (names[one] ?? [])));
    const copy = withNames(order.length === 0 ? namesInSeed(value, seed) : recorded, seed);
    for (const name of names) setOwn(copy, name, visit(value[name], partOf(seed, name)));
    return copy;
  }
  return visit(state.value, wholeSeed);
}

/** @param input what it holds twice does not count: two versions of a row share objects only in memory */
function layoutOf(state: unknown, wholeSeed: unknown, input?: unknown): Layout {
  const orders: Order[] = [];
  const { repeats } = traverse(state, wholeSeed, (value, names, seed) =>
    orders.push(orderOf(Object.keys(value), names, Object.keys(withNames([...namesInSeed(value, seed), ...names])))),
  );
  const ofInput = new Set(repeats.length === 0 ? [] : traverse(input).repeats.map(({ object }) => object));
  const shared = repeats.filter(({ object }) => !ofInput.has(object)).map(({ places }) => places);
  return {
    orders: orders.some((order) => order.length > 0) ? orders : undefined,
    shared: shared.length > 0 ? shared : undefined,
  };
}

/** Visits the objects in a value, depth first by sorted name. Also returns those that it has met twice. */
function traverse(whole: unknown, wholeSeed?: unknown, onPlain?: (one: Fields, names: Names, seed: unknown) => void) {
  const repeats: { readonly object: object; readonly places: readonly [number, number] }[] = [];
  const firstPlaces = new Map<object, number>();
  const limits = new TraversalLimits('RowInvalid');
  function visit(value: unknown, seed: unknown): void {
    if (typeof value !== 'object' || value === null) return;
    limits.enter();
    const place = firstPlaces.size + repeats.length;
    const first = firstPlaces.get(value);
    if (first === undefined) firstPlaces.set(value, place);
    else repeats.push({ object: value, places: [place, first] });
    if (Array.isArray(value)) value.forEach((item, i) => visit(item, partOf(seed, i)));
    else if (isPlainObject(value)) {
      const names = sortedNames(value);
      onPlain?.(value, names, seed);
      for (const name of names) visit(value[name], partOf(seed, name));
    }
    limits.leave();
  }
  try {
    visit(whole, wholeSeed);
  } catch (error) {
    // A state beyond the limits, such as a cyclic one, is refused when it is stored.
    if (!(error instanceof ValueError)) throw error;
  }
  return { objects: firstPlaces, repeats };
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
