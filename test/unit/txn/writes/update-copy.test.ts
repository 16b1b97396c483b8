import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { createStore, projection, table, type Transaction } from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const Cart = z.object({ id: z.string(), items: z.array(z.object({ sku: z.string() })) });
const carts = table(Cart, { primaryKey: 'id' });
const tables = { carts, dated: table(Cart.extend({ at: z.date() }), { primaryKey: 'id' }) };
const cart = { id: 'c', items: [{ sku: 'a' }, { sku: 'b' }] };
const withoutFirst = { id: 'c', items: [{ sku: 'b' }] };

function removeFirst(writer: Transaction<typeof tables>['carts']) {
  const item = writer.getOrThrow('c').items[0]!;
  return writer.update('c', (row) => ({ ...row, items: row.items.toSpliced(row.items.indexOf(item), 1) }));
}

function modify<R extends { readonly items: readonly object[] }>(row: R): R {
  Object.assign(row.items[0]!, { sku: 'z' });
  return row;
}

describe('the shallow copy for the entries of older versions', () => {
  function filled() {
    const store = createStore({ tables, ...olderRules({ updateCopy: 'shallow' }) });
    store.transact((tx) => [tx.carts.insert(cart), tx.dated.insert({ ...cart, at: new Date(0) })]);
    return store;
  }

  it('shares nested values with earlier reads, also in a fork', async () => {
    const store = filled();
    using fork = await store.fork();
    expect(fork.transact((tx) => removeFirst(tx.carts)).result).toEqual(withoutFirst);
    expect(store.transact((tx) => removeFirst(tx.carts)).result).toEqual(withoutFirst);
  });

  it('shares them in an async transaction', async () => {
    const { result } = await filled().transactAsync((tx) => Promise.resolve(removeFirst(tx.carts)));
    expect(result).toEqual(withoutFirst);
  });

  it('shares them in a fold', async () => {
    const rest = projection({
      name: 'rest',
      sources: { carts },
      tables: { rest: table(Cart, { primaryKey: 'id' }) },
      on: {
        changes: {
          carts(tx, { after }) {
            tx.rest.put(after!);
            removeFirst(tx.rest);
          },
        },
      },
    });
    using projected = await filled().project(rest);
    await projected.waitFor(1);
    expect(projected.now().rest.get('c')).toEqual(withoutFirst);
  });

  it('throws if the callback modifies one, but lets it assign a field', () => {
    const store = filled();
    expect(() => store.transact((tx) => tx.carts.update('c', modify))).toThrow(TypeError);
    const { changes } = store.transact((tx) => tx.carts.update('c', (row) => Object.assign(row, { items: [] })));
    expect(changes).toMatchObject([{ before: cart, after: { items: [] } }]);
  });

  it('copies a row with a Date', () => {
    const { changes } = filled().transact((tx) => tx.dated.update('c', modify));
    expect(changes).toMatchObject([{ before: cart, after: { items: [{ sku: 'z' }, { sku: 'b' }] } }]);
  });
});
