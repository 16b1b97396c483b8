import { describe, expect, it } from 'vitest';

import { parseWhere } from '../../../../src/tools/inspector/where.js';

// cli/test/where.test.ts has a case for each operator.
describe('parseWhere', () => {
  it('accepts any field name unless the option `fields` lists the valid ones', () => {
    expect(parseWhere('color is missing')({ id: 1 })).toBe(true);
    expect(() => parseWhere('color is missing', { fields: ['id'] })).toThrow(
      'there is no field color; the fields are id',
    );
  });

  it('reads only own properties, and knows no operator that objects inherit', () => {
    expect(parseWhere('constructor is missing and a.__proto__ is missing')({ a: {} })).toBe(true);
    expect(() => parseWhere('id constructor 3')).toThrow('expected =, <, contains or the like');
  });

  it("converts a literal to the type of the field's value in each row", () => {
    const rows = [5, 5n, '5', 6, '10', null, undefined].map((a) => ({ a }));
    expect(rows.map(parseWhere('a = 5'))).toEqual([true, true, true, false, false, false, false]);
    expect(rows.map(parseWhere('a > 5'))).toEqual([false, false, false, true, false, false, false]);
    expect(() => parseWhere('a != 5')({ a: true })).toThrow('a has values such as true, which 5 cannot be compared');
    expect(() => parseWhere('a contains x')({ a: [1] })).toThrow('a has values such as 1');
  });

  it('matches with `is null` what SQL reads as null, and with `is missing` only a missing field', () => {
    const rows = [{ a: null }, {}, { a: NaN }, { a: 0 }, { a: '' }];
    expect(rows.map(parseWhere('a is null'))).toEqual([true, true, true, false, false]);
    expect(rows.map(parseWhere('a is not null'))).toEqual([false, false, false, true, true]);
    expect(rows.map(parseWhere('a is missing'))).toEqual([false, true, false, false, false]);
  });

  it('reads the elements and the length of a list', () => {
    expect(parseWhere('tags.length = 2 and tags.1 = b and tags.2 is missing')({ tags: ['a', 'b'] })).toBe(true);
  });

  it('compares bytes in base64url, and text by UTF-16 unit', () => {
    expect(parseWhere('a = AQI and a < _ and a > 0')({ a: new Uint8Array([1, 2]) })).toBe(true);
    expect(parseWhere('a < \uff21 and a >= 😀 and not a > 😀')({ a: '😀' })).toBe(true);
  });

  it('finds NaN neither equal to a number, nor above or below it', () => {
    expect(parseWhere('a = 1 or a <= 1 or a >= 1')({ a: NaN })).toBe(false);
    expect(parseWhere('a != 1')({ a: NaN })).toBe(true);
  });

  it.each([
    ['=', [false, true, true, false]],
    ['!=', [true, false, false, true]],
    ['<', [true, false, false, false]],
    ['<=', [true, true, true, false]],
    ['>', [false, false, false, true]],
    ['>=', [false, true, true, true]],
  ])('compares a Date with the whole of a day by %s', (operator, expected) => {
    const rows = [-1, 0, 86_399_999, 86_400_000].map((ms) => ({ due: new Date(Date.UTC(2026, 10, 1) + ms) }));
    expect(rows.map(parseWhere(`due ${operator} 2026-11-01`))).toEqual(expected);
  });

  it('finds a day in a list, and compares a text or a time exactly', () => {
    const noon = new Date('2026-11-01T12:00Z');
    expect(parseWhere('a contains 2026-11-01')({ a: [noon] })).toBe(true);
    expect(parseWhere('a = 2026-11-01T00:00Z or b = 2026-11-01')({ a: noon, b: noon.toISOString() })).toBe(false);
  });

  it('reads a bigint with its n', () => {
    const rows = [2n ** 53n, 2n ** 53n + 1n].map((a) => ({ a }));
    expect(rows.map(parseWhere('a = 9007199254740993n'))).toEqual([false, true]);
  });

  it.each([
    ['city = New York', 'put a value with spaces in quotes'],
    ['(due > 2026-11-01 10:00:00.000)', 'put a value with spaces in quotes'],
    ['prio = null', 'write "prio is null"'],
    ['prio != missing', '"is not missing"'],
  ])('advises the right form for %s', (text, advice) => {
    expect(() => parseWhere(text)({ prio: 1 })).toThrow(advice);
  });

  it('reads a time once, however many rows there are', () => {
    let reads = 0;
    const condition = parseWhere('due < soon', { timeOf: () => ++reads });
    for (let i = 0; i < 3; i++) expect(condition({ due: new Date(0) })).toBe(true);
    expect(reads).toBe(1);
  });
});
