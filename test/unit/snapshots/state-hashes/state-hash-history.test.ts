import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, readSnapshot, table, type StoreOptions } from '../../../../src/entries/index.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
const tables = { items };

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, stateHash: true, lineage: 'one', clock: () => 1000, ...options });
  const put = (id: string, n: number, transactionId?: string) =>
    store.transact((tx) => tx.items.put({ id, n }), transactionId === undefined ? {} : { id: transactionId });
  return { store, put };
}
const code = (expected: string) => expect.objectContaining({ code: expected });

describe('store.stateHash', () => {
  it('equals that of a snapshot, and depends only on the state, not on its history', async () => {
    const [one, other] = [open(), open()];
    one.put('a', 1);
    one.put('b', 2);
    one.put('c', 3, 'named');
    expect(() =>
      other.store.transact((tx) => {
        tx.items.put({ id: 'z', n: 0 });
        throw new RangeError('abort');
      }),
    ).toThrow(RangeError);
    other.put('b', 5);
    other.put('a', 1);
    other.store.transact((tx) => [tx.items.update('b', { n: 2 }), tx.items.put({ id: 'c', n: 3 })], { id: 'named' });
    expect(one.store.stateHash()).toBe(other.store.stateHash());
    expect((await readSnapshot(await one.store.snapshot().toBytes())).stateHash).toBe(one.store.stateHash());
    expect(one.store.stateHash()).toMatch(/^[0-9a-f]{32}$/);
    expect(one.store.stateHash(0)).toBe('0'.repeat(32));
  });

  it('depends on rows, sequences, and ids with their offsets', () => {
    const hashes = [
      (store: ReturnType<typeof open>) => store.put('a', 1),
      (store: ReturnType<typeof open>) => store.put('a', 2),
      (store: ReturnType<typeof open>) => store.put('b', 1),
      (store: ReturnType<typeof open>) => store.put('a', 1, 'x'),
      ({ store }: ReturnType<typeof open>) => store.transact((tx) => tx.items.put({ id: 'a', n: tx.nextId('s') })),
      (store: ReturnType<typeof open>) => [store.put('b', 1), store.put('a', 1, 'x')],
    ].map((act) => {
      const opened = open();
      act(opened);
      return opened.store.stateHash();
    });
    expect(new Set(hashes).size).toBe(hashes.length);
  });

  it('returns to its old value when the state does, also after ids have expired', () => {
    let now = 0;
    const [one, other] = [open({ idWindow: 1, clock: () => now }), open({ idWindow: 1, clock: () => now })];
    one.put('a', 1, 'named');
    other.put('a', 1);
    for (const { put } of [one, other]) put('a', 2, 'newer');
    const before = other.store.stateHash();
    expect(one.store.stateHash()).not.toBe(before);
    now = 300_001;
    for (const { store, put } of [one, other]) {
      put('c', 1);
      store.transact((tx) => tx.items.delete('c'));
      expect(store.stateHash()).toBe(before);
    }
  });

  it('is known for every readable offset, also in subscribers', () => {
    const { store, put } = open({ keep: { batches: 300 } });
    const hashes: string[] = [];
    store.changes().subscribe(({ offset }) => hashes.push(store.stateHash(offset)));
    for (let i = 0; i < 1000; i++) put('a', i);
    expect(store.retainedFrom).toBe(701);
    for (let offset = 700; offset <= 1000; offset++) expect(store.stateHash(offset)).toBe(hashes[offset - 1]);
    expect(store.stateHash({ lineage: 'one', offset: 1000 })).toBe(store.stateHash());
    expect(() => store.stateHash(699)).toThrow(code('OffsetCompacted'));
    expect(() => store.stateHash(1001)).toThrow(code('OffsetInFuture'));
    expect(() => store.stateHash(-1)).toThrow(code('OffsetInvalid'));
    expect(() => store.stateHash({ lineage: 'other', offset: 1 })).toThrow(code('LineageChanged'));
  });

  it('is the same after a snapshot is restored', async () => {
    const { store, put } = open();
    put('a', 1, 'x');
    const hash = store.stateHash();
    const bytes = await store.snapshot().toBytes();
    put('b', 2);
    await store.restore(bytes);
    expect(store.stateHash()).toBe(hash);
    expect(() => store.stateHash(0)).toThrow(code('OffsetCompacted'));
    put('b', 2);
    put('b', 3);
    expect(store.stateHash(1)).toBe(hash);
  });

  it('throws unless the option stateHash is true', () => {
    const store = createStore({ tables });
    expect(() => store.stateHash()).toThrow(code('OptionInvalid'));
    expect(() => createStore({ tables, stateHash: 1 as never })).toThrow(code('DefinitionInvalid'));
  });
});
