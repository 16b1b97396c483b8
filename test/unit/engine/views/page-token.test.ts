import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table, type ViewOf } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number, tags: t.array(t.string) }), {
  primaryKey: 'id',
  indexes: { byN: ['n'], byTag: { each: 'tags' } },
});

/** Seven rows, k0 to k6, one in each batch. */
function open() {
  const store = createStore({ tables: { items }, lineage: 'here' });
  for (let n = 0; n < 7; n++) {
    const tags = n % 2 === 0 ? ['even', `t${n}`, 'all'] : ['all'];
    store.transact((tx) => tx.items.put({ id: `k${n}`, n: n % 3, tags }));
  }
  return store;
}
type Store = ReturnType<typeof open>;
type Db = ViewOf<Store>;
type Page = ReturnType<Db['items']['page']>;
const ids = (rows: Iterable<{ readonly id: string }>) => Array.from(rows, ({ id }) => id).join(' ');

/** Reads all pages, each from the state that the token of the previous one names, with writes in between. */
function allPages(store: Store, read: (db: Db, after: object) => Page): string {
  const pages: string[] = [];
  let page = read(store.now(), {});
  for (; ; page = read(store.asOf(page.next), { after: JSON.parse(JSON.stringify(page.next)) })) {
    pages.push(ids(page.rows));
    if (page.next === undefined) return pages.join(' | ');
    store.transact((tx) => [
      tx.items.delete(`k${pages.length}`),
      tx.items.put({ id: `new${pages.length}`, n: 1, tags: ['all'] }),
    ]);
  }
}

describe('page', () => {
  it.each<[string, string, (db: Db, after: object) => Page]>([
    ['by the primary key', 'k0 k1 k2 | k3 k4 k5 | k6', (db, after) => db.items.page({ limit: 3, ...after })],
    ['in reverse', 'k6 k5 k4 k3 | k2 k1 k0', (db, after) => db.items.page({ limit: 4, reverse: true, ...after })],
    [
      'by an index with equal keys',
      'k0 k3 | k6 k1 | k4 k2 | k5',
      (db, after) => db.items.page('byN', { limit: 2, ...after }),
    ],
    [
      'by an index, in reverse',
      'k5 k2 k4 | k1 k6 k3 | k0',
      (db, after) => db.items.page('byN', { limit: 3, reverse: true, ...after }),
    ],
    ['in a range', 'k0 k3 | k6', (db, after) => db.items.page('byN', { limit: 2, prefix: [0], ...after })],
    [
      'by each element, with each row once',
      'k0 k1 | k2 k3 | k4 k5 | k6',
      (db, after) => db.items.page('byTag', { limit: 2, ...after }),
    ],
    [
      'by each element, in reverse',
      'k6 k4 | k2 k0 | k5 k3 | k1',
      (db, after) => db.items.page('byTag', { limit: 2, reverse: true, ...after }),
    ],
    [
      'with a limit equal to the row count',
      'k0 k1 k2 k3 k4 k5 k6',
      (db, after) => db.items.page({ limit: 7, ...after }),
    ],
  ])('continues after the previous page, whatever was written since: %s', (_, expected, read) => {
    expect(allPages(open(), read)).toBe(expected);
  });

  it('returns no token with the last page, or if there are no rows', () => {
    const db = open().now();
    expect(db.items.page({ limit: 7 }).next).toBeUndefined();
    expect(db.items.page('byN', { prefix: [1], limit: 2 }).next).toBeUndefined();
    expect(db.items.page('byN', { prefix: [9], limit: 2 })).toEqual({ rows: [] });
  });

  it('returns only rows of its range, even if the token is from outside of it', () => {
    const db = open().now();
    const first = db.items.page({ limit: 1 }).next!;
    const last = db.items.page({ limit: 6 }).next!;
    expect(ids(db.items.page({ gte: ['k2'], lt: ['k4'], limit: 9, after: first }).rows)).toBe('k2 k3');
    expect(ids(db.items.page({ gte: ['k2'], lt: ['k4'], limit: 9, reverse: true, after: last }).rows)).toBe('k3 k2');
    expect(ids(db.items.page({ gte: ['k2'], lt: ['k4'], limit: 9, after: last }).rows)).toBe('');
  });

  it.each<[string, (token: { lineage: string; offset: number; key: string }) => unknown, string]>([
    ['of another lineage', (token) => ({ ...token, lineage: 'there' }), 'LineageChanged'],
    ['of another offset', (token) => ({ ...token, offset: 3 }), 'TokenInvalid'],
    ['whose key is not base64url', (token) => ({ ...token, key: '!' }), 'TokenInvalid'],
    ['whose key is truncated', (token) => ({ ...token, key: token.key.slice(0, -1) }), 'TokenInvalid'],
    ['without a key', ({ lineage, offset }) => ({ lineage, offset }), 'TokenInvalid'],
    ['that is null', () => null, 'TokenInvalid'],
    ['that is a string', () => 'k1', 'TokenInvalid'],
    ['that is an empty object', () => ({}), 'TokenInvalid'],
  ])('rejects a token %s', (_, forge, code) => {
    const db = open().now();
    const after = forge(db.items.page({ limit: 1 }).next!) as never;
    expect(errorOf(() => db.items.page({ limit: 1, after })).code).toBe(code);
  });

  it.each([undefined, Infinity, -1, 0.5])('rejects the limit %s', (limit) => {
    const db = open().now();
    expect(errorOf(() => db.items.page({ limit: limit as number })).code).toBe('RangeInvalid');
  });
});
