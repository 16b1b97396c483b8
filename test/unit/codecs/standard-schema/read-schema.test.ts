import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import * as mini from 'zod/mini';
import { z as z3 } from 'zod/v3';

import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import type { Shape } from '../../../../src/codecs/shapes/shape.js';
import { createStore, date, table, valueCoder, withShape } from '../../../../src/entries/index.js';
import { outputCodec } from '../../../../src/codecs/standard-schema/output-codec.js';
import type { Schema, StandardSchema } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

function textOf(shape: Shape): string {
  switch (shape.kind) {
    case 'record':
      return `{${shape.fields.map((one) => `${one.name}${one.optional ? '?' : ''}: ${textOf(one.shape)}`).join(', ')}}`;
    case 'list':
    case 'map':
      return `${shape.kind}<${textOf(shape.item)}>`;
    case 'tuple':
      return `[${shape.items.map(textOf).join(', ')}]`;
    case 'union':
      return shape.branches.map(textOf).join(' | ');
    case 'enum':
      return JSON.stringify(shape.values);
    default:
      return shape.kind;
  }
}

/** Checks the shape of a schema, and that each value is encoded in it without loss. */
function expectShape(expected: string, schema: Schema, ...values: readonly unknown[]) {
  expect(textOf(shapeOf(outputCodec(schema)))).toBe(expected);
  const coder = valueCoder(schema as StandardSchema);
  for (const value of values) expect(coder.decode(coder.encode(value))).toEqual(value);
}

/** A schema of another library, which accepts everything. */
function foreign(jsonSchema?: () => object): StandardSchema<{ id: string }> {
  const converter = jsonSchema && { jsonSchema: { output: jsonSchema } };
  return { '~standard': { version: 1, vendor: 'other', validate: (value) => ({ value }) as never, ...converter } };
}

describe('the shape of a schema', () => {
  it('is that of the output for Zod', () => {
    const [a, b] = [z.object({ a: z.string() }), z.object({ b: z.date() })];
    expectShape('{a: string}', z.object({ a: z.string().optional().default('x').readonly() }));
    expectShape('{a?: null | int}', z.object({ a: z.number().int().nullish() }), {}, { a: null }, { a: 1 });
    expectShape('date', z.coerce.date().catch(new Date(0)));
    expectShape('number', z.string().transform(Number).pipe(z.number()));
    expectShape(
      'date',
      z.preprocess((text) => new Date(text as string), z.date()),
    );
    expectShape('string', z.templateLiteral(['a', z.number()]), 'a1');
    expectShape('null | ["a",true,{"bigint":"2"}]', z.literal(['a', true, 2n, null]), 'a', true, 2n, null);
    expectShape('[1,2]', z.enum({ One: 1, Two: 2 }), 2);
    expectShape('{a: int, b: int}', z.record(z.enum(['a', 'b']), z.int()), { a: 1, b: 2 });
    expectShape('map<int>', z.partialRecord(z.enum(['a', 'b']), z.int()), { b: 2 });
    expectShape('{x: {a: string, b: date}}', z.object({ x: a }).and(z.object({ x: b })));
    expectShape('{a: string, b: date}', a.and(b), { a: 'x', b: new Date(1) });
    expectShape(
      '{a: string}',
      a.strict().refine(() => true),
    );
    expectShape('{a: list<date>, b?: int}', mini.object({ a: mini.array(mini.date()), b: mini.optional(mini.int()) }));
  });

  it('is that of the output for Valibot', () => {
    expectShape(
      '{a: string, b: int}',
      v.object({ a: v.nullish(v.string(), 'x'), b: v.pipe(v.number(), v.safeInteger()) }),
    );
    expectShape(
      '{a?: null | string, b?: date}',
      v.object({ a: v.nullish(v.string()), b: v.exactOptional(v.date()) }),
      {},
    );
    expectShape('{a: null | string}', v.required(v.object({ a: v.nullish(v.string()) })), { a: null });
    expectShape('string', v.pipe(v.string(), v.trim(), v.toLowerCase(), v.readonly(), v.description('a name')));
    expectShape('number', v.pipe(v.string(), v.transform(Number), v.number()));
    expectShape('date', v.pipe(v.string(), v.toDate()));
    expectShape('[1,2]', v.enum({ One: 1, Two: 2 }), 2);
    expectShape('{a: string, b: bigint}', v.intersect([v.object({ a: v.string() }), v.object({ b: v.bigint() })]));
  });

  it('has null if that is a default of Valibot', () => {
    const schema = v.object({ a: v.nullish(v.string(), null), b: v.nullable(v.date(), null) });
    expectShape('{a: null | string, b: null | date}', schema, { a: null, b: null }, { a: 'x', b: new Date(1) });
    const coder = valueCoder(schema);
    expect(coder.decode(coder.encode({ b: null }))).toEqual({ a: null, b: null });
  });

  it('is bytes for a Zod Uint8Array with a refinement or a description', () => {
    const Bytes = z.instanceof(Uint8Array);
    expectShape('bytes', Bytes.refine(({ length }) => length > 0).describe('a key'), Uint8Array.of(1));
    expectShape('bytes', mini.instanceof(Uint8Array).check(mini.minLength(1)), Uint8Array.of(1));
  });

  it("is plain data for ArkType's object, which may have any keys", () => {
    const schema = type({ a: 'object', b: 'object[]', c: { '+': 'reject' } });
    expectShape('{a: plain, b: list<plain>, c: {}}', schema, { a: { x: 1 }, b: [{ y: [2] }], c: {} });
  });

  it('is that of the output for ArkType', () => {
    expectShape('{a: date, b: int}', type({ a: 'string.date.parse', b: 'string.integer.parse' }));
    expectShape('list<bigint | string>', type('(bigint | string)[]'), [1n, 'a']);
    expectShape('[{"bigint":"5"}]', type('5n'), 5n);
    expectShape(
      'number',
      type('number').narrow((n) => n > 0),
      1,
    );
    expectShape('{}', type({}), {});
  });

  it('comes from the Standard JSON Schema of any other library', () => {
    const node = { type: 'object', properties: { next: { $ref: '#/$defs/node' } } };
    const properties = {
      a: { type: ['string', 'null'] },
      b: { oneOf: [{ const: 1 }, { type: 'boolean' }] },
      c: { type: 'object', additionalProperties: { type: 'integer' } },
      d: { $ref: '#/$defs/node' },
      e: { $ref: 'elsewhere.json' },
      f: { enum: [{ x: 1 }, 2] },
      g: true,
    };
    const schema = foreign(() => ({ type: 'object', properties, required: ['a'], $defs: { node } }));
    const expected =
      '{a: null | string, b?: boolean | [1], c?: map<int>, d?: {next?: ref}, e?: plain, f?: plain, g?: plain}';
    expectShape(expected, schema, { a: null, d: { next: { next: {} } }, e: [1], f: { x: 1 }, g: new Date(1) });
  });

  it.each<readonly [string, z.ZodType, unknown]>([
    ['a custom type', z.custom(() => true), { at: new Date(1) }],
    ['an object with other keys', z.looseObject({ x: z.number() }), { x: 1, y: 2n }],
    ['a tuple with a rest', z.tuple([z.string()], z.number()), ['a', 1, 2]],
    ['a tuple with an optional item', z.tuple([z.string(), z.number().optional()]), ['a']],
    ['objects without a tag', z.union([z.object({ x: z.number() }), z.object({ y: z.string() })]), { y: 'a' }],
    ['two kinds of lists', z.union([z.array(z.string()), z.array(z.number())]), [1]],
    ['JSON', z.json(), { a: [1, { b: null }] }],
  ])('is plain data for %s, in that field only', (_, a, value) => {
    const schema = z.object({ outer: z.object({ a, n: z.int() }) });
    expectShape('{outer: {a: plain, n: int}}', schema, { outer: { a: value, n: 1 } });
  });

  it('keeps a recursive optional field optional at every level', () => {
    const Children: z.ZodType = z.array(z.lazy(() => z.object({ children: Children }))).optional();
    expectShape('{children?: list<{children?: list<ref>}>}', z.object({ children: Children }), { children: [{}] });
  });

  it('is found in linear time for the values of a deep union whose tag comes last', () => {
    const Expression: z.ZodType = z.lazy(() =>
      z.discriminatedUnion('op', [
        z.object({ of: Expression, op: z.literal('not') }),
        z.object({ of: Expression, op: z.literal('minus') }),
        z.object({ op: z.literal('one') }),
      ]),
    );
    const deep = Array.from({ length: 60 }).reduce((of) => ({ of, op: 'minus' }), { op: 'one' });
    const coder = valueCoder(Expression);
    expect(coder.decode(coder.encode(deep))).toEqual(deep);
  });
});

describe('a table', () => {
  it('has a tagged union as its rows, and a transformed field as its key', () => {
    const id = z.string().transform((text) => text.toLowerCase());
    const forms = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('a'), n: z.int() }),
      z.object({ kind: z.literal('b') }),
    ]);
    const store = createStore({ tables: { items: table(z.object({ id }).and(forms), { primaryKey: 'id' }) } });
    store.transact((tx) => [tx.items.insert({ id: 'X', kind: 'a', n: 1 }), tx.items.insert({ id: 'Y', kind: 'b' })]);
    expect([...store.now().items.scan()]).toEqual([
      { id: 'x', kind: 'a', n: 1 },
      { id: 'y', kind: 'b' },
    ]);
  });

  it('has a transformed field of ArkType as its key, if its type is named', () => {
    const id = type('string')
      .pipe((text) => text.toLowerCase())
      .to('string');
    const store = createStore({ tables: { items: table(type({ id }), { primaryKey: 'id' }) } });
    expect(store.transact((tx) => tx.items.insert({ id: 'X' })).result).toEqual({ id: 'x' });
  });

  it.each([
    ['no object', z.string()],
    ['an object with other keys', z.looseObject({ id: z.string() })],
    ['a library that tells nothing', foreign()],
    ['a JSON Schema that cannot be made', foreign(() => JSON.parse('') as object)],
    ['Zod 3', z3.object({ id: z3.string() })],
  ])('is refused for %s', (_, schema) => {
    const error = errorOf(() => table(schema as StandardSchema<{ id: string }>, { primaryKey: 'id' }));
    expect(error).toMatchObject({ code: 'DefinitionInvalid', message: expect.stringContaining('withShape()') });
  });

  it('takes its fields from withShape, and runs the schema', () => {
    const User = z3.object({ id: z3.string().trim(), at: z3.date().default(new Date(1)) });
    const users = table(withShape(User, t.strict({ id: t.string, at: date })), { primaryKey: 'id' });
    const store = createStore({ tables: { users } });
    expect(store.transact((tx) => tx.users.insert({ id: ' a ' })).result).toEqual({ id: 'a', at: new Date(1) });
    expect(errorOf(() => store.transact((tx) => tx.users.put({ id: 'b', x: 1 } as never))).code).toBe('UnknownField');
    expect(errorOf(() => withShape(User, User as never)).path).toBe('codec');
    expect(errorOf(() => withShape({} as never, t.string)).path).toBe('schema');
  });
});
