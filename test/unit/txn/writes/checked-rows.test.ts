// A write checks only the fields that it changes, once the row has been checked whole.
import * as t from 'io-ts';
import { createStore, readSnapshot, table } from 'memoir';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { canGenerate } from '../../../support/codecs/selections.js';

function countingTable() {
  const counts = { checks: 0 };
  const Tags = t.refinement(t.array(t.string), () => ++counts.checks > 0, 'Tags');
  const items = table(t.strict({ id: t.number, tags: Tags, n: t.number }), { primaryKey: 'id' });
  return { tables: { items }, counts };
}

function withOneItem() {
  const { tables, counts } = countingTable();
  const store = createStore({ tables });
  store.transact((tx) => tx.items.insert({ id: 1, tags: ['a'], n: 0 }));
  counts.checks = 0;
  return { store, tables, counts };
}

describe.runIf(canGenerate)('an update', () => {
  it('neither checks nor copies the fields that it leaves alone', () => {
    const { store, counts } = withOneItem();
    const before = store.now().items.getOrThrow(1);
    store.transact((tx) => tx.items.update(1, { n: 1 }));
    store.transact((tx) => tx.items.put({ ...tx.items.getOrThrow(1), n: 2 }));
    expect(counts.checks).toBe(0);
    expect(store.now().items.getOrThrow(1).tags).toBe(before.tags);
  });

  it('checks a loaded row whole, once', async () => {
    const { store, tables, counts } = withOneItem();
    const loaded = createStore({ tables, snapshot: await readSnapshot(await store.snapshot().toBytes()) });
    counts.checks = 0;
    for (const n of [1, 2, 3]) loaded.transact((tx) => tx.items.update(1, { n }));
    expect(counts.checks).toBe(1);
  });

  it('counts the fields that it leaves alone towards rowBytesMax', () => {
    const items = table(z.object({ id: z.number(), a: z.string(), b: z.string() }), { primaryKey: 'id' });
    const store = createStore({ tables: { items }, rowBytesMax: 150 });
    store.transact((tx) => tx.items.insert({ id: 1, a: 'a'.repeat(100), b: '' }));
    const grow = () => store.transact((tx) => tx.items.update(1, { b: 'b'.repeat(100) }));
    expect(grow).toThrow(expect.objectContaining({ code: 'RowTooLarge', actual: 244 }));
    store.transact((tx) => tx.items.update(1, { a: '' }));
    expect(grow().result.b).toHaveLength(100);
  });

  it('recomputes the size of a row if its callback has replaced it', () => {
    const items = table(z.object({ id: z.number(), text: z.string() }), { primaryKey: 'id' });
    const store = createStore({ tables: { items }, rowBytesMax: 150 });
    store.transact((tx) => tx.items.insert({ id: 1, text: 'a'.repeat(100) }));
    const write = () =>
      store.transact((tx) =>
        tx.items.update(1, (row) => (tx.items.put({ id: 1, text: '' }), { ...row, text: row.text + row.text })),
      );
    expect(write).toThrow(expect.objectContaining({ code: 'RowTooLarge' }));
  });
});

it('refuses to update a loaded row whose other fields do not fit a stricter schema', async () => {
  const tablesWith = (name: z.ZodString) => ({
    items: table(z.object({ id: z.number(), name, n: z.number() }), { primaryKey: 'id' }),
  });
  const store = createStore({ tables: tablesWith(z.string()) });
  store.transact((tx) => tx.items.insert({ id: 1, name: 'too long', n: 0 }));
  const stricter = createStore({
    tables: tablesWith(z.string().max(3)),
    snapshot: await readSnapshot(await store.snapshot().toBytes()),
    onError() {},
  });
  const update = (patch: object) => () => stricter.transact((tx) => tx.items.update(1, patch));
  expect(update({ n: 1 })).toThrow(expect.objectContaining({ code: 'RowInvalid', path: 'name' }));
  expect(update({ n: 1, name: 'ok' })().result).toEqual({ id: 1, name: 'ok', n: 1 });
});
