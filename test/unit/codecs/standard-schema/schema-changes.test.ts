import { type } from 'arktype';
import * as t from 'io-ts';
import * as v from 'valibot';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { checkCompatibility, createStore, date, readSnapshot, table, upgrade } from '../../../../src/entries/index.js';
import type { Schema } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

/** Makes an object of `id` and the given fields. */
const libraries = {
  ioTs: {
    fields: { text: t.string, time: date, int: t.Int, number: t.number, maybe: t.union([t.string, t.undefined]) },
    object: (fields: object) => t.strict({ id: t.string, ...fields }),
  },
  zod: {
    fields: { text: z.string(), time: z.date(), int: z.int(), number: z.number(), maybe: z.string().optional() },
    object: (fields: object) => z.object({ id: z.string(), ...fields }),
  },
  valibot: {
    fields: {
      text: v.string(),
      time: v.date(),
      int: v.pipe(v.number(), v.integer()),
      number: v.number(),
      maybe: v.optional(v.string()),
    },
    object: (fields: object) => v.object({ id: v.string(), ...fields }),
  },
  arktype: {
    fields: { text: 'string', time: 'Date', int: 'number.integer', number: 'number', maybe: 'string?' },
    object: (fields: object) => type.raw({ id: 'string', ...fields }) as Schema,
  },
};

describe.each(Object.entries(libraries))('a changed schema of %s', (_, { fields, object }) => {
  const { text, time, int, number, maybe } = fields;
  const tablesOf = (own: object, options = {}) => ({
    items: table(object(own) as never as t.TypeC<{ id: t.StringC }>, { primaryKey: 'id', ...options }),
  });
  const old = tablesOf({ at: time, n: int });
  const row = { id: 'a', at: new Date(5), n: 1 };

  async function oldSnapshot() {
    const store = createStore({ tables: old });
    store.transact((tx) => tx.items.insert(row));
    return readSnapshot(await store.snapshot().toBytes());
  }

  it('reads older rows with a wider number, a new name, an optional field and a default', async () => {
    const options = { fields: { since: { aliases: ['at'] }, city: { default: 'York' } } };
    const tables = tablesOf({ since: time, n: number, note: maybe, city: text }, options);
    const store = createStore({ tables, snapshot: await oldSnapshot() });
    expect(store.now().items.get('a')).toEqual({ id: 'a', since: new Date(5), n: 1, city: 'York' });
  });

  it('is refused with each field that older rows do not fit', async () => {
    const tables = tablesOf({ at: text, n: int, city: text });
    const snapshot = await oldSnapshot();
    const { code, reasons } = errorOf(() => createStore({ tables, snapshot }));
    expect(code).toBe('SchemaIncompatible');
    expect(reasons).toEqual([
      'items: row.at: was written as date, which cannot be read as string',
      'items: row.city: is required but missing in the stored rows: make it optional, or give it a default in the ' +
        'option `fields`: { city: { default: … } }',
    ]);
    expect(checkCompatibility({ tables: old }, { tables })).toEqual(reasons);
  });

  it('is migrated, and a result of another structure is refused', async () => {
    const tables = tablesOf({ at: text });
    const snapshot = await oldSnapshot();
    const open = (at: unknown) =>
      createStore({ tables, snapshot, drop: ['items.n'], migrate: { items: { 2: () => ({ id: 'a', at }) } } });
    expect(open('noon').now().items.get('a')).toEqual({ id: 'a', at: 'noon' });
    expect(errorOf(() => open(12)).code).toBe('SchemaIncompatible');
  });

  it('is upgraded', async () => {
    const to = { times: tablesOf({ at: time }).items, items: tablesOf({ n: int }).items };
    const split = upgrade({
      name: 'split',
      from: old,
      to,
      run(db, tx) {
        for (const { n: _n, ...rest } of db.items.scan() as Iterable<typeof row>) tx.times.insert(rest);
      },
    });
    const store = createStore({ tables: to, snapshot: await oldSnapshot(), upgrades: [split] });
    expect(store.now().times.get('a')).toEqual({ id: 'a', at: new Date(5) });
  });
});
