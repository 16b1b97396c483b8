import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import type { Codec } from '../../../../src/codecs/values/codec.js';
import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import { shapeToJson } from '../../../../src/codecs/shapes/shape-json.js';
import type { Shape } from '../../../../src/codecs/shapes/shape.js';
import { bytes, date } from '../../../../src/codecs/values/date-and-bytes.js';
import { MemoirError } from '../../../../src/platform/errors.js';
import { table } from 'memoir';

/** The shape of a field of this codec, and whether rows may lack it. */
function field(codec: Codec): { readonly shape: Shape; readonly optional: boolean } {
  const shape = shapeOf(t.strict({ f: codec as t.Mixed }));
  if (shape.kind !== 'record') throw new Error('no record');
  const { name: _name, ...rest } = shape.fields[0]!;
  return rest;
}

const fieldShape = (codec: Codec): Shape => field(codec).shape;

/** The error of a codec that has no shape. */
function errorOf(codec: Codec): string {
  try {
    field(codec);
  } catch (error) {
    if (error instanceof MemoirError) return `${error.code} ${error.message}`;
    throw error;
  }
  return 'none';
}

const Circle = t.strict({ kind: t.literal('circle'), r: t.number });
const Square = t.strict({ kind: t.literal('square'), a: t.number });
const custom = new t.Type<unknown>('custom', (value): value is unknown => value === 1, t.success, t.identity);

describe('shapeOf', () => {
  it('returns the type of the values, without refinements', () => {
    expect(fieldShape(t.string)).toEqual({ kind: 'string' });
    expect(fieldShape(t.Int)).toEqual({ kind: 'int' });
    expect(
      fieldShape(t.brand(t.Int, (n): n is t.Branded<t.Int, { readonly Even: symbol }> => n % 2 === 0, 'Even')),
    ).toEqual({
      kind: 'int',
    });
    expect(fieldShape(date)).toEqual({ kind: 'date' });
    expect(fieldShape(bytes)).toEqual({ kind: 'bytes' });
    expect(fieldShape(t.readonlyArray(t.bigint))).toEqual({ kind: 'list', item: { kind: 'bigint' } });
    expect(fieldShape(t.record(t.string, t.boolean))).toEqual({ kind: 'map', item: { kind: 'boolean' } });
  });

  it('recognizes a refinement as t.Int only if it accepts integers alone', () => {
    expect(fieldShape(t.refinement(t.number, (n) => n > 0, 'Int'))).toEqual({ kind: 'number' });
    // Accepts NaN and Infinity, too.
    expect(fieldShape(t.refinement(t.number, (n) => !(n % 1), 'Int'))).toEqual({ kind: 'number' });
    expect(fieldShape(t.refinement(t.number, Number.isInteger, 'Int'))).toEqual({ kind: 'int' });
  });

  it('returns plain for codecs of unknown type', () => {
    for (const codec of [t.unknown, custom, t.intersection([t.string, custom]), t.UnknownArray, t.UnknownRecord])
      expect(fieldShape(codec)).toEqual({ kind: 'plain' });
    expect(fieldShape(t.union([t.string, custom]))).toEqual({ kind: 'plain' });
    expect(fieldShape(t.union([t.bigint, date, t.null]))).toEqual({ kind: 'plain' });
  });

  it('distinguishes optional from nullable fields', () => {
    expect(field(t.union([t.string, t.undefined]))).toEqual({ shape: { kind: 'string' }, optional: true });
    const nullable = { kind: 'union', branches: [{ kind: 'null' }, { kind: 'string' }] };
    expect(field(t.union([t.string, t.null]))).toEqual({ shape: nullable, optional: false });
    expect(field(t.union([t.null, t.string, t.undefined]))).toEqual({ shape: nullable, optional: true });
  });

  it('names an enum and sorts its values', () => {
    const shape = { kind: 'enum', name: 'Row.f', values: ['done', 'open'] };
    expect(fieldShape(t.keyof({ open: null, done: null }))).toEqual(shape);
    expect(fieldShape(t.keyof({ done: null, open: null }, 'Status'))).toEqual({ ...shape, name: 'Status' });
    expect(fieldShape(t.union([t.literal('b'), t.literal(1), t.literal('a')]))).toMatchObject({
      values: ['a', 'b', 1],
    });
  });

  it('omits literals that another union branch includes', () => {
    expect(fieldShape(t.union([t.literal('auto'), t.string]))).toEqual({ kind: 'string' });
    expect(fieldShape(t.union([t.literal('auto'), t.number]))).toMatchObject({
      branches: [{ kind: 'number' }, { kind: 'enum' }],
    });
  });

  it('does not depend on the order of union branches', () => {
    const members: t.Mixed[] = [
      t.null,
      t.string,
      Circle,
      Square,
      t.array(t.Int),
      t.literal(1),
      t.strict({ x: t.Int }, 'X'),
    ];
    const other = members.toReversed();
    expect(shapeToJson(fieldShape(t.union(other as [t.Mixed, t.Mixed])))).toBe(
      shapeToJson(fieldShape(t.union(members as [t.Mixed, t.Mixed]))),
    );
  });

  it('names the records of a union by codec name or tag', () => {
    const names = (codec: Codec): unknown => {
      const shape = fieldShape(codec);
      return shape.kind === 'union' && shape.branches.map((branch) => 'name' in branch && branch.name);
    };
    expect(names(t.union([Square, Circle]))).toEqual(['Row.f.tag.circle', 'Row.f.tag.square']);
    expect(names(t.union([t.strict({ a: t.string }, 'a b'), t.strict({ b: t.string })]))).toEqual([
      'Row.f.record',
      'a_x20_b',
    ]);
  });

  it('gives the items of arrays and maps different names', () => {
    const [a, b] = [t.type({ a: t.string }), t.type({ b: t.string })];
    expect(fieldShape(t.union([t.array(a), t.record(t.string, b)]))).toMatchObject({
      branches: [{ item: { name: 'Row.f.item' } }, { item: { name: 'Row.f.value' } }],
    });
  });

  it('defines each type once and refers to it later', () => {
    const Place = t.strict({ city: t.string }, 'Place');
    expect(shapeOf(t.strict({ from: Place, to: t.readonly(Place) }))).toMatchObject({
      fields: [{ shape: { kind: 'record', name: 'Place' } }, { shape: { kind: 'ref', name: 'Place' } }],
    });
    const again = t.strict({ city: t.string }, 'Place');
    expect(shapeOf(t.strict({ from: Place, to: again }))).toMatchObject({ fields: [{}, { shape: { kind: 'ref' } }] });
  });

  it('renames a type called Row', () => {
    const shape = shapeOf(t.strict({ f: t.strict({ a: t.string }, 'Row') }));
    expect(shape).toMatchObject({ name: 'Row', fields: [{ shape: { name: '_x52_ow' } }] });
    expect(shapeOf(t.strict({ a: t.string }, 'Row'))).toMatchObject({ name: 'Row' });
    expect(shapeOf(t.strict({ a: t.string }, 'a-b'))).toMatchObject({ name: 'a_x2d_b' });
  });

  it('supports recursive codecs', () => {
    interface Tree {
      readonly kids: readonly Tree[];
    }
    const Tree: t.Type<Tree> = t.recursion('Tree', (self) => t.strict({ kids: t.readonlyArray(self) }));
    const kids = { name: 'kids', optional: false, shape: { kind: 'list', item: { kind: 'ref', name: 'Tree' } } };
    expect(fieldShape(Tree)).toEqual({ kind: 'record', name: 'Tree', fields: [kids] });
  });
});

describe('shapeOf throws DefinitionInvalid', () => {
  it.each<[string, Codec]>([
    ['two arrays in a union', t.union([t.array(t.string), t.array(t.number)])],
    ['two maps in a union', t.union([t.record(t.string, t.string), t.record(t.string, t.number)])],
    ['two objects without name or tag', t.union([t.strict({ a: t.string }), t.strict({ b: t.string })])],
    ['two tuples without names', t.union([t.tuple([t.string]), t.tuple([t.number])])],
    ['two types with the same name', t.tuple([t.strict({ a: t.string }, 'A'), t.strict({ a: t.number }, 'A')])],
    ['a union with itself as a branch', t.recursion<unknown>('Loop', (self) => t.union([t.string, self]))],
    ['a recursive type without a definition', t.recursion<unknown>('Self', (self) => self)],
    ['an array of nulls', t.array(t.null)],
    ['an array of objects without fields', t.array(t.tuple([t.strict({}), t.null]))],
    ['an empty enum', t.keyof({})],
    ['the literal Infinity', t.literal(Infinity)],
  ])('for %s', (_, codec) => {
    expect(errorOf(codec)).toMatch(/^DefinitionInvalid codec\.f.*: .+: .+/);
    expect(errorOf(codec)).not.toContain('Row.');
  });
});

describe('table', () => {
  it('rejects a codec without a shape', () => {
    const codec = t.strict({ id: t.string, pair: t.union([t.array(t.string), t.array(t.number)]) });
    expect(() => table(codec, { primaryKey: 'id' })).toThrow(expect.objectContaining({ path: 'codec.pair' }));
  });
});
