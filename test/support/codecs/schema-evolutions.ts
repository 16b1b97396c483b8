import * as fc from 'fast-check';
import * as t from 'io-ts';

import { date } from '../../../src/codecs/values/date-and-bytes.js';
import { fromPairs, samples } from './random-codecs.js';

/** Two versions of a codec, and the conversion of values from the first to the second. */
export interface Evolution {
  readonly writer: t.Mixed;
  readonly reader: t.Mixed;
  readonly values: fc.Arbitrary<unknown>;
  readonly convert: (value: unknown) => unknown;
}

const same = (value: unknown): unknown => value;
const record = (value: unknown): Readonly<Record<string, unknown>> => value as Readonly<Record<string, unknown>>;
const smallInts = fc.integer({ min: -9, max: 9 });

const unchanged: fc.Arbitrary<Evolution> = samples.map(({ codec, values }) => ({
  writer: codec,
  reader: codec,
  values,
  convert: same,
}));

const scalars: fc.Arbitrary<Evolution> = fc.constantFrom<Evolution>(
  { writer: t.Int, reader: t.number, values: smallInts, convert: same },
  { writer: t.Int, reader: t.bigint, values: smallInts, convert: (value) => BigInt(value as number) },
  { writer: t.bigint, reader: t.Int, values: smallInts.map(BigInt), convert: Number },
  { writer: t.literal('a'), reader: t.string, values: fc.constant('a'), convert: same },
  {
    writer: t.keyof({ b: null, c: null }),
    reader: t.keyof({ a: null, b: null, c: null }),
    values: fc.constantFrom('b', 'c'),
    convert: same,
  },
  {
    writer: t.union([t.literal('b'), t.literal(2)]),
    reader: t.union([t.string, t.number]),
    values: fc.constantFrom('b', 2),
    convert: same,
  },
);

/** A field, and how the reader's schema changes it. */
interface Named {
  readonly name: string;
  readonly change: string;
  readonly inner: Evolution;
}

/** Objects with fields that are added, removed or made optional, in any order. */
function fields(inner: fc.Arbitrary<Evolution>): fc.Arbitrary<Evolution> {
  const change = fc.constantFrom('keep', 'add', 'drop', 'loosen', 'optional');
  const named = fc.record({ name: fc.constantFrom('a', 'b', 'c', '__proto__', 'a-b'), change, inner });
  return fc.uniqueArray(named, { selector: ({ name }) => name, maxLength: 4 }).chain((all) => {
    const withChange = (what: string): Named[] => all.filter((field) => field.change === what);
    const [add, drop, keep, loosen, optional] = ['add', 'drop', 'keep', 'loosen', 'optional'].map(
      withChange,
    ) as Named[][] & [Named[], Named[], Named[], Named[], Named[]];
    const objectOf = (side: 'writer' | 'reader', required: Named[], partial: Named[]): t.Mixed => {
      const props = (some: Named[]): t.Props => fromPairs(some.map((one) => [one.name, one.inner[side]])) as t.Props;
      return t.intersection([t.type(props(required)), t.partial(props(partial))]);
    };
    const written = [...keep, ...drop, ...loosen, ...optional];
    const read = new Map([...optional, ...loosen, ...keep].map((one) => [one.name, one.inner]));
    return fc.constant({
      writer: objectOf('writer', [...keep, ...drop, ...loosen], optional),
      reader: objectOf('reader', keep.toReversed(), [...add, ...optional, ...loosen]),
      values: fc
        .tuple(...written.map(({ name, inner: { values } }) => values.map((value) => [name, value] as const)))
        .map(fromPairs),
      convert: (value: unknown) =>
        fromPairs(
          Object.entries(record(value)).flatMap(([name, item]) => {
            const evolution = read.get(name);
            return evolution === undefined ? [] : [[name, evolution.convert(item)] as const];
          }),
        ),
    });
  });
}

/** Tagged objects, with an additional variant in the reader. */
function variants(inner: fc.Arbitrary<Evolution>): fc.Arbitrary<Evolution> {
  return fc.tuple(inner, inner).map(([a, b]) => {
    const one = (side: 'writer' | 'reader', kind: string, { [side]: codec }: Evolution): t.Mixed =>
      t.type({ kind: t.literal(kind), is: codec });
    const value = (kind: string, { values }: Evolution): fc.Arbitrary<unknown> => values.map((is) => ({ kind, is }));
    return {
      writer: t.union([one('writer', 'a', a), one('writer', 'b', b)]),
      reader: t.union([t.type({ kind: t.literal('0'), at: date }), one('reader', 'b', b), one('reader', 'a', a)]),
      values: fc.oneof(value('a', a), value('b', b)),
      convert: (given: unknown) => {
        const { kind, is } = record(given);
        return is === undefined ? { kind } : { kind, is: (kind === 'a' ? a : b).convert(is) };
      },
    };
  });
}

/** Random nested codecs with a compatible later version, which can read all values of the first. */
export const evolutions: fc.Arbitrary<Evolution> = fc.letrec<{ any: Evolution }>((tie) => ({
  any: fc.oneof(
    { depthSize: 'small', maxDepth: 3 },
    fc.oneof(scalars, unchanged),
    tie('any').map((one) => ({
      writer: t.array(one.writer),
      reader: t.readonlyArray(one.reader),
      values: fc.array(one.values, { maxLength: 3 }),
      convert: (value: unknown) => (value as unknown[]).map(one.convert),
    })),
    tie('any').map((one) => ({
      writer: t.record(t.string, one.writer),
      reader: t.record(t.string, one.reader),
      values: fc.dictionary(fc.constantFrom('x', 'y', '__proto__'), one.values, { maxKeys: 2 }),
      convert: (value: unknown) =>
        fromPairs(Object.entries(record(value)).map(([name, item]) => [name, one.convert(item)])),
    })),
    fc.tuple(tie('any'), fc.constantFrom<t.Mixed>(t.null, t.undefined)).map(([one, more]) => ({
      ...one,
      reader: widened(one.reader, more),
    })),
    tie('any').map((one) => ({ ...one, reader: t.unknown, convert: same })),
    fields(tie('any')),
    variants(tie('any')),
  ),
})).any;

/** Returns `reader` if io-ts cannot create the union: it throws for tags with the name of an inherited property. */
function widened(reader: t.Mixed, more: t.Mixed): t.Mixed {
  try {
    return t.union([reader, more]);
  } catch {
    return reader;
  }
}
