import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const routes = table(t.strict({ host: t.string, path: t.string, area: t.string }), {
  primaryKey: ['host', 'path'],
  indexes: { byArea: ['area'] },
});

describe('longestPrefix', () => {
  const store = createStore({ tables: { routes } });
  const paths = ['', '/', '/a', '/a/b', '/a/b/c', '/ab', '/\u{1f600}', '/\u{1f600}x', '/\ud7ff'];
  store.transact((tx) =>
    paths.map((path, i) => tx.routes.insert({ host: 'h', path, area: i % 2 === 0 ? `area${path}` : 'same' })),
  );
  store.transact((tx) => tx.routes.insert({ host: 'i', path: '/a', area: '' }));

  it.each([
    ['h', '/a/b/c/d', '/a/b/c'],
    ['h', '/a/b/x', '/a/b'],
    ['h', '/a/bc', '/a/b'],
    ['h', '/a', '/a'],
    ['h', '/abc', '/ab'],
    ['h', '/x', '/'],
    ['h', 'x', ''],
    ['h', '', ''],
    ['h', '/\u{1f600}xy', '/\u{1f600}x'],
    ['h', '/\u{1f601}', '/'],
    ['h', '/\u{1f600}', '/\u{1f600}'],
    ['h', '/\uffff', '/'],
    ['i', '/', undefined],
    ['i', '/abc', '/a'],
    ['g', '/a', undefined],
    ['', '', undefined],
  ])('of %j and %j returns %j', (host, path, expected) => {
    expect(store.now().routes.longestPrefix([host, path])?.path).toBe(expected);
  });

  it('works with any index that ends in a string, and returns one of several rows with equal keys', () => {
    const { routes: reader } = store.now();
    expect([
      reader.longestPrefix('byArea', ['area/a/bx'])?.path,
      reader.longestPrefix('byArea', ['samething'])?.area,
    ]).toEqual(['/a', 'same']);
    expect(reader.longestPrefix('byArea', ['sam'])).toMatchObject({ host: 'i' });
  });

  it.each([[['h']], [['h', '/', 'x']], [[]], [['h', 5]], ['h'], [undefined], [[undefined, '/']]])(
    'rejects the key %j',
    (key) => {
      expect(errorOf(() => store.now().routes.longestPrefix(key as never)).code).toBe('KeyInvalid');
    },
  );
});
