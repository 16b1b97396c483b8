import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, readSnapshot, table } from '../../../../src/entries/index.js';

const ROWS = 5000;
const Value = t.union([t.string, t.number, t.boolean, t.null, t.undefined]);
const Item = t.type({ id: t.string, few: Value, many: t.number, group: t.string });

const indexes = {
  byFew: { on: ['few'], sparse: true },
  byBoth: ['group', 'many'],
  byGroup: ['group'],
  byMany: ['many'],
} as const;
const options = { tables: { items: table(Item, { primaryKey: 'id', indexes }) } };

/** Values of several types, with long common beginnings and letters that take more than one unit. */
const VALUES = [
  '',
  'a',
  'a\0',
  `${'x'.repeat(60)}1`,
  `${'x'.repeat(60)}2`,
  '\u{1f600}',
  '\uffff',
  0,
  -1,
  2.5,
  true,
  null,
];

describe('a restored store', () => {
  it('has the rows of each index in the same order as before, after writes that precede the first scan', async () => {
    const store = createStore(options);
    store.transact((tx) => {
      for (let i = 0; i < ROWS; i++) {
        const few = i % 13 === 12 ? undefined : VALUES[i % 13]!;
        const id = ((i * 7919) % ROWS).toString(36);
        tx.items.insert({ id, ...(few !== undefined && { few }), many: (i * 31) % 4999, group: `g${i % 7}` } as never);
      }
    });
    const restored = createStore({ ...options, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
    for (const one of [store, restored]) {
      one.transact((tx) => {
        tx.items.update('1', { group: 'g3', many: -5 });
        tx.items.delete('2');
      });
    }
    for (const index of ['byFew', 'byBoth', 'byGroup', 'byMany'] as const) {
      const idsOf = (one: typeof store) => [...one.now().items.scan(index)].map(({ id }) => id);
      expect(idsOf(restored)).toEqual(idsOf(store));
    }
  });
});
