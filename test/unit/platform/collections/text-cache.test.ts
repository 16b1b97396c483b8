import { expect, it } from 'vitest';

import { TextCache } from '../../../../src/platform/collections/text-cache.js';

const create = () => ({});

it('evicts the least recently used values when the total length of the keys exceeds the limit', () => {
  const cache = new TextCache(4);
  const [a, b] = ['aa', 'bb', 'aa', 'cc'].map((key) => cache.get(key, create));
  expect(cache.get('aa', create)).toBe(a);
  expect(cache.get('bb', create)).not.toBe(b);
});

it('keeps a value that exceeds the limit until the next one comes', () => {
  const cache = new TextCache(4);
  const large = cache.get('a long key', create);
  expect(cache.get('a long key', create)).toBe(large);
  cache.get('a', create);
  expect(cache.get('a long key', create)).not.toBe(large);
});
