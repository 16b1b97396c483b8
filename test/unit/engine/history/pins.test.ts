import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });

/** A store that retains one batch, and whose clock advances only when the test sets it. */
function open() {
  const time = { now: 100 };
  const store = createStore({ tables: { items }, clock: () => time.now, keep: { batches: 1 } });
  const put = (id: string, n: number) => store.transact((tx) => tx.items.put({ id, n }));
  return { store, time, put };
}

describe('store.holders', () => {
  it('lists what pins history, oldest first, with label, offset, time and bytes', () => {
    const { store, time, put } = open();
    put('a', 1);
    const old = store.asOf(1, { label: 'old' });
    time.now = 200;
    for (let n = 2; n < 5; n++) put('a', n);
    const iterator = store.follow({ from: 4, hold: true, label: 'feed' });
    const now = store.now();
    expect(store.holders()).toEqual([
      { kind: 'view', label: 'old', offset: 1, since: 100, bytes: expect.any(Number) as number },
      { kind: 'cursor', label: 'feed', offset: 3, since: 200, bytes: 0 },
      { kind: 'view', label: 'now()', offset: 4, since: 200, bytes: 0 },
    ]);
    expect(store.holders()[0]!.bytes).toBeGreaterThan(30);
    old.close();
    now.close();
    void iterator.return!();
    expect(store.holders()).toEqual([]);
  });
});

describe('an open view', () => {
  it('pins the rows of its state, but cannot make them readable for others', () => {
    const { store, put } = open();
    put('a', 1);
    const view = store.now();
    for (let n = 2; n < 9; n++) put(n % 2 === 0 ? 'a' : 'b', n);
    store.compact(store.head + 1);
    expect([view.items.get('a')?.n, view.items.size]).toEqual([1, 1]);
    expect(Array.from(view.items.scan('byN'), ({ id }) => id)).toEqual(['a']);
    expect(errorOf(() => store.asOf(1))).toMatchObject({ code: 'OffsetCompacted', requested: 1, floor: 9 });
    view.close();
    put('a', 9);
    store.check();
  });
});
