import { deepStrictEqual } from 'node:assert';

import { describe, expect, it } from 'vitest';

import { fieldMap } from '../../../../src/platform/collections/field-map.js';

describe.each<[string, () => object]>([
  ['an object', () => ({ id: 1 })],
  ['an array', () => [1]],
  ['a Date', () => new Date(1)],
  ['a frozen object', () => Object.freeze({ id: 1 })],
])('a field map with %s as its key', (_, make) => {
  it('keeps and replaces the value after the key is frozen', () => {
    const map = fieldMap<object, number>();
    const key = make();
    map.set(key, 1);
    expect(map.get(Object.freeze(key))).toBe(1);
    map.set(key, 2);
    expect(map.get(key)).toBe(2);
  });

  it('hides the value from reflection, copies and other maps', () => {
    const map = fieldMap<object, number>();
    const key = make();
    map.set(key, 1);
    deepStrictEqual(key, make());
    expect(Reflect.ownKeys(key)).toEqual(Reflect.ownKeys(make()));
    for (const other of [{ ...key }, structuredClone(key), Object.create(key)]) expect(map.get(other)).toBeUndefined();
    expect(fieldMap().get(key)).toBeUndefined();
  });
});
