// The project `csp` runs these tests on the reader that uses no generated code.
import { expect, it } from 'vitest';

import { rowKeyReader } from '../../../../src/engine/indexes/row-key-reader.js';

const reader = rowKeyReader(['a', 'b', 'c']);
const row = { c: 'x', other: 1, b: new Date(5), a: 0 };

it('reads the fields in the order of the key', () => {
  expect(reader.keyOf(row)).toEqual([0, new Date(5), 'x']);
});

it('compares only the first parts of a key, by value', () => {
  const lengthsThatMatch = (...key: [number | bigint, Date, string]) =>
    [0, 1, 2, 3].filter((length) => reader.beginsWith(row, key, length));
  expect(lengthsThatMatch(-0, new Date(5), 'x')).toEqual([0, 1, 2, 3]);
  expect(lengthsThatMatch(0, new Date(5), 'y')).toEqual([0, 1, 2]);
  expect(lengthsThatMatch(0, new Date(6), 'x')).toEqual([0, 1]);
  expect(lengthsThatMatch(0n, new Date(5), 'x')).toEqual([0]);
});

it('compares only the first fields of two rows, which may lack some', () => {
  const lengthsThatMatch = (patch: object) =>
    [1, 2, 3].filter((length) => reader.haveSameParts(row, { ...row, ...patch }, length));
  expect(lengthsThatMatch({ b: new Date(5), other: 2 })).toEqual([1, 2, 3]);
  expect(lengthsThatMatch({ c: undefined })).toEqual([1, 2]);
  expect(lengthsThatMatch({ b: new Date(6) })).toEqual([1]);
  expect(lengthsThatMatch({ a: Number.NaN })).toEqual([]);
});

it.each(['a"b', "a'b", 'a\\', 'a\nb', 'a.b', '"] + row["id', '`${id}`', '0', ''])(
  'treats the name %j as text',
  (name) => {
    const named = rowKeyReader([name, 'id']);
    const one = { [name]: 'value', id: 1 };
    expect(named.keyOf(one)).toEqual(['value', 1]);
    expect(named.beginsWith(one, ['value', 1], 2)).toBe(true);
    expect(named.haveSameParts(one, { ...one, [name]: 'other' }, 2)).toBe(false);
  },
);
