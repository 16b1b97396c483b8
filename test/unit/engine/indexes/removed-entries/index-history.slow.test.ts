import * as t from 'io-ts';
import { describe, expect, it, vi } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { IndexHistory } from '../../../../../src/engine/indexes/removed-entries/index-history.js';

const tables = { items: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } }) };

describe('entries removed from an index', () => {
  it('are moved to the history in idle time, and can still be read', async () => {
    const catchUp = vi.spyOn(IndexHistory.prototype, 'catchUp');
    const store = createStore({ tables });
    for (let n = 0; n <= 20_000; n++) store.transact((tx) => tx.items.put({ id: `i${n % 100}`, n }));
    expect(catchUp).not.toHaveBeenCalled();
    const history = () => catchUp.mock.contexts.at(-1) as IndexHistory<unknown> | undefined;
    await expect.poll(() => history()?.isBehind).toBe(false);
    catchUp.mockRestore();
    for (const offset of [1000, 10_000, 20_000]) {
      const rows = [...store.asOf(offset).items.scan('byN', { limit: 2 })];
      expect(rows.map(({ n }) => n)).toEqual([offset - 100, offset - 99]);
    }
    store.check();
  });

  it('are moved to the history later if the transaction runs near the stack limit', () => {
    const store = createStore({ tables });
    let n = 0;
    const put = (count: number) =>
      store.transact((tx) => {
        for (const end = n + count; n < end; n++) tx.items.put({ id: `i${n % 1000}`, n });
      });
    for (let i = 0; i < 131; i++) put(1000);
    put(972);
    // The next transaction leaves more than 2 ** 17 removed entries, some of which are moved at its end.
    // Tries from the end of the stack upwards, until a transaction succeeds.
    const putDeep = () => {
      try {
        putDeep();
      } catch {
        put(200);
      }
    };
    putDeep();
    put(1);
    expect(store.asOf(2).items.first('byN')?.n).toBe(1000);
    store.check();
  });
});
