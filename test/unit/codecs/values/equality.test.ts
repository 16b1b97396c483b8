import { expect, it } from 'vitest';

import { equalPlain } from '../../../../src/codecs/values/equality.js';

const VALUES = [0, -0, 1, NaN, '', '0', null, undefined, false, 0n, [], [0], [-0], {}, { a: undefined }, new Date(0)];

it('finds fields equal only if they have the same value', () => {
  for (const [i, a] of VALUES.entries())
    for (const [k, b] of structuredClone(VALUES).entries())
      expect(equalPlain({ x: 1, field: a }, { field: b, x: 1 }), `${i} and ${k}`).toBe(i === k);
});

it.each(VALUES.map((value) => [value]))('distinguishes a field with %s from a renamed or missing one', (value) => {
  const others = [{ other: value }, { other: undefined }, {}];
  for (const other of others)
    expect([equalPlain({ field: value }, other), equalPlain(other, { field: value })]).toEqual([false, false]);
});
