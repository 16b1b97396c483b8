import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { createStore, json, readSnapshot, table } from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const Stock = t.record(t.string, t.number);
const Tree: t.Mixed = t.recursion('Tree', () => t.strict({ stock: Stock, children: t.array(Tree) }));
const stock = () => ({ york: 1, 10: 2, bath: 3, 9: 4 });
const row = (value: t.Mixed) => t.strict({ value, id: t.number });

const CASES: readonly (readonly [string, object, unknown])[] = [
  ['a record', row(Stock), stock()],
  ['unknown data', row(t.unknown), [{ z: stock(), a: null }]],
  ['a record in a union', row(t.union([t.null, t.tuple([t.number, Stock])])), [1, stock()]],
  ['an object in a record', row(t.record(t.string, t.strict({ z: t.number, a: Stock }))), { k: { a: stock(), z: 1 } }],
  [
    'an object in a union with unknown',
    row(t.union([t.strict({ z: t.number, a: t.number }), t.unknown])),
    { z: 1, a: 2 },
  ],
  ['a recursive type', row(Tree), { children: [{ children: [], stock: stock() }], stock: stock() }],
  ['a record of Zod', z.object({ value: z.record(z.string(), z.number()), id: z.number() }), stock()],
  ['a record of Valibot', v.object({ value: v.record(v.string(), v.number()), id: v.number() }), stock()],
];

describe.each([json, avro])('the order of keys in memory', (codec) => {
  const restore = async (store: { snapshot(): { toBytes(): Promise<Uint8Array> } }) =>
    readSnapshot(await store.snapshot().toBytes(), { codec });

  it.each(CASES)('is the stored one for %s, in rows and events', async (_, schema, value) => {
    const Row = schema as ReturnType<typeof row>;
    const options = { tables: { rows: table(Row, { primaryKey: 'id' }) }, events: { Put: Row }, codec };
    const store = createStore(options);
    const { result } = store.transact((tx) => [
      tx.rows.insert({ id: 1, value }),
      tx.rows.update(1, { value }),
      tx.rows.update(1, () => ({ id: 1, value })),
      tx.emit('Put', { id: 1, value }).data,
    ]);
    const stored = createStore({ ...options, snapshot: await restore(store) })
      .now()
      .rows.get(1);
    for (const one of result) expect(JSON.stringify(one)).toBe(JSON.stringify(stored));
  });

  it('is sorted in the result of a migration step', async () => {
    const old = createStore({ tables: { rows: table(row(t.null), { primaryKey: 'id' }) }, codec });
    old.transact((tx) => tx.rows.put({ id: 1, value: null }));
    const tables = { rows: table(row(Stock), { primaryKey: 'id' }) };
    const migrate = { rows: { 2: () => ({ id: 1, value: stock() }) } };
    const store = createStore({ tables, migrate, codec, snapshot: await restore(old) });
    expect(Object.keys(store.now().rows.get(1)!.value as object)).toEqual(['9', '10', 'bath', 'york']);
  });
});

describe('the keys of a patch, an event and meta', () => {
  const keysIn = (options: object): string[] => {
    const tables = { rows: table(row(Stock), { primaryKey: 'id' }) };
    const store = createStore({ tables, events: { Put: row(Stock) }, ...options });
    const value = { z: 1, a: 2 };
    const { result, events } = store.transact(
      (tx) => {
        tx.rows.put({ id: 1, value: {} });
        tx.emit('Put', { id: 1, value });
        return tx.rows.update(1, { value });
      },
      { meta: value },
    );
    return [result.value, events[0]!.data.value, store.batch(1).meta].map((one) => Object.keys(one as object).join(''));
  };

  it('are sorted', () => {
    expect(keysIn({})).toEqual(['az', 'az', 'az']);
  });

  it('are sorted under the rules of version 0, except those of meta', () => {
    expect(keysIn(olderRules({}))).toEqual(['az', 'az', 'za']);
  });
});

it('checks the stability of a schema with a record, except under the rules of version 0', () => {
  const Row = z.object({
    id: z.number(),
    stock: z.record(z.string(), z.number()),
    n: z.number().overwrite((n) => n + 1),
  });
  const put = (options: object) => () =>
    createStore({ tables: { rows: table(Row, { primaryKey: 'id' }) }, ...options }).transact((tx) =>
      tx.rows.put({ id: 1, stock: {}, n: 1 }),
    );
  expect(put({})).toThrow('validated a second time');
  expect(put(olderRules({ mode: 'production' }))).not.toThrow();
});
