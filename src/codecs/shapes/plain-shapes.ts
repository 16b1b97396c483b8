// A custom codec is stored with the shape `plain`, which carries no type information. So this module keeps the codec's
// `is` for each such shape, and infers types by calling it on sample values. It also keeps the codec's name, to tell
// custom codecs apart.

import type { Shape } from './shape.js';

type Accepts = (value: unknown) => boolean;

const predicates = new WeakMap<Shape, Accepts>();
const names = new WeakMap<Shape, string | undefined>();

/** The `none` of fp-ts. */
const NONE = { _tag: 'None' };

/** Sample values for each type, keyed by the type's name in queries. */
const SAMPLES: Readonly<Record<string, readonly unknown[]>> = {
  boolean: [true, false],
  number: [0, 1],
  bigint: [0n, 1n],
  date: [new Date(0)],
  string: ['', 'a'],
  bytes: [new Uint8Array(1)],
};

/** A new shape of plain data, whose values are those that a predicate accepts. */
export function plainShape(accepts: Accepts, name?: string): Shape {
  const shape: Shape = { kind: 'plain' };
  predicates.set(shape, accepts);
  names.set(shape, name);
  return shape;
}

/** The name of the codec of plain data. Undefined for other shapes, and for one that was read from a log. */
export function plainName(shape: Shape): string | undefined {
  return names.get(shape);
}

/** The shape of the elements of plain data, as in a `nonEmptyArray`. */
export function plainElement(shape: Shape): Shape {
  return plainShape((element) => mayHold(shape, [element]));
}

/** The shape of a property of plain data. Only the `value` of an `Option` is known. */
export function plainProperty(shape: Shape, name: string): Shape {
  if (name !== 'value' || !mayHold(shape, NONE)) return { kind: 'plain' };
  return plainShape((value) => mayHold(shape, { _tag: 'Some', value }));
}

/** False if the codec of plain data refuses the value. */
export function mayHold(shape: Shape, value: unknown): boolean {
  try {
    return predicates.get(shape)?.(value) ?? true;
  } catch {
    // A predicate can throw if it reads a property without checking the type first. That counts as a rejection.
    return false;
  }
}

/** The types of the values of plain data, as `typesOf` names them; `plain` if its codec accepts no sample. */
export function sampledTypes(shape: Shape): readonly string[] {
  const held = (samples: readonly unknown[]): boolean => samples.some((sample) => mayHold(shape, sample));
  const types = Object.keys(SAMPLES).filter((type) => held(SAMPLES[type]!));
  const lists = Object.values(SAMPLES).flatMap((samples) => samples.map((sample) => [sample]));
  if (held([NONE, ...lists])) types.push('object');
  return types.length > 0 ? types : ['plain'];
}
