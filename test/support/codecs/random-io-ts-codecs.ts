import * as fc from 'fast-check';
import * as t from 'io-ts';
import * as tt from 'io-ts-types';

/** A codec, and inputs that it decodes. */
export interface Decodable {
  readonly codec: t.Mixed;
  readonly inputs: fc.Arbitrary<unknown>;
}

const text = fc.string({ maxLength: 3 });
const json = fc.jsonValue({ maxDepth: 2 }).map((value): unknown => JSON.parse(JSON.stringify(value)));
const keys = fc.constantFrom('k', 'l', '1');

const LEAVES: readonly Decodable[] = [
  { codec: t.string, inputs: text },
  { codec: t.Int, inputs: fc.integer() },
  { codec: t.keyof({ on: null, off: null }), inputs: fc.constantFrom('on', 'off') },
  { codec: tt.NonEmptyString, inputs: fc.string({ minLength: 1, maxLength: 3 }) },
  { codec: tt.NumberFromString, inputs: fc.integer().map(String) },
  { codec: tt.BigIntFromString, inputs: fc.integer().map(String) },
  { codec: tt.DateFromISOString, inputs: fc.date({ noInvalidDate: true }).map((date) => date.toISOString()) },
  { codec: tt.Json, inputs: json },
  { codec: tt.JsonArray, inputs: fc.array(json, { maxLength: 2 }) },
  { codec: tt.JsonRecord, inputs: record(json) },
  { codec: t.union([t.boolean, t.null]), inputs: fc.constantFrom(true, null) },
];

function record(values: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> {
  return fc.dictionary(keys, values, { maxKeys: 2, noNullPrototype: true });
}

function object(fields: Record<string, fc.Arbitrary<unknown>>, requiredKeys = Object.keys(fields)) {
  return fc.record(fields, { requiredKeys, noNullPrototype: true });
}

function orUndefined({ codec, inputs }: Decodable): Decodable {
  return { codec: t.union([codec, t.undefined]), inputs: fc.option(inputs, { nil: undefined, freq: 2 }) };
}

/** Named types must differ in their names. */
let names = 0;

type Combine = (a: Decodable, b: Decodable) => Decodable;

/** An object with a required field `a`, and a field `b` that may be undefined. */
const withUndefined: Combine = (a, other) => {
  const b = orUndefined(other);
  return { codec: t.strict({ a: a.codec, b: b.codec }), inputs: object({ a: a.inputs, b: b.inputs }, ['a']) };
};

const COMBINATORS: readonly Combine[] = [
  withUndefined,
  (a, b) => ({ codec: t.partial({ a: a.codec, b: b.codec }), inputs: object({ a: a.inputs, b: b.inputs }, []) }),
  (a, b) => ({ codec: t.tuple([a.codec, b.codec]), inputs: fc.tuple(a.inputs, b.inputs) }),
  (a) => ({ codec: t.readonlyArray(a.codec), inputs: fc.array(a.inputs, { maxLength: 2 }) }),
  (a) => ({ codec: t.record(t.string, a.codec), inputs: record(a.inputs) }),
  (a) => ({ codec: tt.nonEmptyArray(a.codec), inputs: fc.array(a.inputs, { minLength: 1, maxLength: 2 }) }),
  (a) => ({ codec: tt.optionFromNullable(a.codec), inputs: fc.option(a.inputs) }),
  (a, b) => {
    const inner = withUndefined(a, b);
    return { codec: t.union([inner.codec, t.null]), inputs: fc.option(inner.inputs) };
  },
  (a, b) => ({
    codec: tt.either(a.codec, orUndefined(b).codec, `Either${names++}`),
    inputs: fc.oneof(
      object({ _tag: fc.constant('Left'), left: a.inputs }),
      object({ _tag: fc.constant('Right'), right: orUndefined(b).inputs }),
    ),
  }),
  (a, b) => {
    const [email, note] = [a, orUndefined(b)];
    const members = [t.type({ email: email.codec }), t.type({ phone: t.string })] as const;
    const contacts = [{ email: email.inputs }, { phone: text }, { email: email.inputs, phone: text }];
    return {
      codec: t.intersection([t.type({ note: note.codec }), t.union([...members])]),
      inputs: fc.oneof(...contacts.map((contact) => object({ note: note.inputs, ...contact }))),
    };
  },
  (a) => {
    const value = orUndefined(a);
    const link = (next: fc.Arbitrary<unknown>) => object({ value: value.inputs, next });
    return {
      codec: t.recursion(`Chain${names++}`, (self) => t.type({ value: value.codec, next: t.union([self, t.null]) })),
      inputs: link(fc.option(link(fc.constant(null)))),
    };
  },
];

function nested(depth: number): fc.Arbitrary<Decodable> {
  const leaves = fc.constantFrom(...LEAVES);
  if (depth === 0) return leaves;
  const inner = nested(depth - 1);
  const combined = fc.tuple(fc.constantFrom(...COMBINATORS), inner, inner).map(([combine, a, b]) => combine(a, b));
  return fc.oneof(leaves, { arbitrary: combined, weight: 4 });
}

/** Codecs of objects, made of the combinators of io-ts and of io-ts-types. */
export const decodables = fc.tuple(nested(3), nested(2)).map(([a, b]) => withUndefined(a, b));
