import { expect, it } from 'vitest';

import { parsePlain, plainToJson } from '../../../../src/codecs/values/plain-json.js';
import { DEPTH_MAX } from '../../../../src/codecs/values/traversal-limits.js';

it.each([
  { actor: 'ann', client: { build: 7, tags: ['a', null, true, 0.5] } },
  { price: '$5', path: 'C:\\users' },
  { at: [new Date(5)], zero: -0, big: 1n, bytes: new Uint8Array([1]) },
  { $date: 5 },
  Object.fromEntries([['__proto__', { a: 1 }]]),
])('reads what plainToJson has written: %o', (value) => {
  expect(parsePlain(plainToJson(value))).toStrictEqual(value);
});

it('reads a special name that is written with an escape', () => {
  expect(parsePlain(String.raw`{"\u0024date":5}`)).toEqual(new Date(5));
});

it('refuses a lone surrogate', () => {
  expect(() => parsePlain(String.raw`["\ud800"]`)).toThrow('lone surrogate');
});

it('refuses data that are nested too deeply', () => {
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  expect(() => parsePlain(nested(DEPTH_MAX))).not.toThrow();
  expect(() => parsePlain(nested(DEPTH_MAX + 1))).toThrow('nested deeper');
});
