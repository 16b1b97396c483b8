import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, table } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const tables = { orders: table(t.strict({ id: t.string, paid: t.boolean }), { primaryKey: 'id' }) };
const events = { Paid: t.strict({ id: t.string }), Refunded: t.strict({ id: t.string }) };
const open = (more = {}) => createStore({ tables, events, ...more });

/** A store whose second batch pays an order and says so in an event. */
function paid() {
  const store = open();
  store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }));
  store.transact((tx) => [tx.orders.update('o1', { paid: true }), tx.emit('Paid', { id: 'o1' }, { stream: 'o1' })]);
  return store;
}

describe('the transaction that undoes a batch', () => {
  it('has the given metadata and the offset of that batch', () => {
    const store = open();
    store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }), { meta: { actor: 'ada' } });
    const { meta } = store.undo(1, { meta: { actor: 'bob', why: ['typo'] } });
    expect(meta).toEqual({ actor: 'bob', why: ['typo'], undoes: 1 });
    expect(store.undo({ lineage: store.lineage, offset: 2 }).meta).toEqual({ undoes: 2 });
  });

  it('notifies subscribers and live queries like any other', () => {
    const store = open();
    store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }));
    const sizes: number[] = [];
    const kinds: string[] = [];
    store.live((db) => db.orders.size).subscribe((size) => sizes.push(size));
    store.changes().subscribe(({ changes }) => kinds.push(...changes.map(({ kind }) => kind)));
    store.undo(store.undo(1).offset);
    expect([sizes, kinds]).toEqual([
      [1, 0, 1],
      ['delete', 'insert'],
    ]);
  });

  it('needs `compensate` for a batch with events, which can emit others', () => {
    const store = paid();
    expect(errorOf(() => store.undo(2))).toMatchObject({ code: 'OptionInvalid', offset: 2, event: 'Paid' });
    expect(store.head).toBe(2);
    const undone = store.undo(2, {
      compensate(tx, batch) {
        expect(tx.orders.get('o1')?.paid).toBe(false);
        const [event] = batch.events;
        return tx.emit('Refunded', event!.data, { stream: event!.stream! }).position;
      },
    });
    expect([undone.result, undone.events.map(({ type }) => type)]).toEqual([2, ['Refunded']]);
    expect(errorOf(() => store.undo(3)).event).toBe('Refunded');
  });

  it('is rolled back if `compensate` throws or returns a promise', () => {
    const store = paid();
    const fail = () => {
      throw new Error('no refund');
    };
    expect(() => store.undo(2, { compensate: fail })).toThrow('no refund');
    expect(errorOf(() => store.undo(2, { compensate: (async () => {}) as never })).code).toBe('AsyncBody');
    expect([store.head, store.now().orders.get('o1')?.paid]).toEqual([2, true]);
  });

  it('runs once for an id', () => {
    const store = open();
    store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }), { id: 'create' });
    expect(store.undo(1, { id: 'undo' }).repeated).toBeUndefined();
    expect(store.undo(1, { id: 'undo' })).toMatchObject({ offset: 2, repeated: true });
    const again = store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }), { id: 'create' });
    expect([again.repeated, store.now().orders.size]).toEqual([true, 0]);
  });

  it('does not roll back sequences', () => {
    const store = open();
    const insert = () => store.transact((tx) => tx.orders.insert({ id: `o${tx.nextId('order')}`, paid: false }));
    insert();
    store.undo(1);
    expect(insert().result.id).toBe('o2');
  });

  it('appends a batch even if there is nothing to restore', () => {
    const store = open();
    store.transact((tx) => tx.nextId('order'));
    expect(store.undo(1)).toMatchObject({ offset: 2, changes: [], meta: { undoes: 1 } });
  });

  it('refuses batches that cannot be read, and wrong options', () => {
    const store = open({ keep: { batches: 2 } });
    for (const id of ['o1', 'o2', 'o3']) store.transact((tx) => tx.orders.insert({ id, paid: false }));
    expect(errorOf(() => store.undo(1))).toMatchObject({ code: 'OffsetCompacted', requested: 1, floor: 2 });
    expect(errorOf(() => store.undo(4)).code).toBe('OffsetInFuture');
    expect(errorOf(() => store.undo('3' as never)).code).toBe('OffsetInvalid');
    expect(errorOf(() => store.undo({ lineage: 'other', offset: 3 })).code).toBe('LineageChanged');
    expect(errorOf(() => store.undo(3, { compensate: 5 as never })).code).toBe('OptionInvalid');
    expect(errorOf(() => store.undo(3, { evenEmpty: true } as never)).code).toBe('OptionInvalid');
    expect(errorOf(() => store.undo(3, null as never)).code).toBe('OptionInvalid');
    expect(errorOf(() => store.undo(3, { meta: 5 as never })).code).toBe('MetaInvalid');
    expect(errorOf(() => store.undo(3, { expect: 2 })).code).toBe('Conflict');
    expect(errorOf(() => store.transact(() => void store.undo(3))).code).toBe('NestedTransaction');
    expect(store.head).toBe(3);
  });

  it('goes through the log of a durable store, and sees the transactions before it', async () => {
    const medium = new MemoryMedium();
    const store = await openStore({ tables, log: medium.plan() });
    await store.transact((tx) => tx.orders.insert({ id: 'o1', paid: false }));
    const update = store.transact((tx) => tx.orders.update('o1', { paid: true }));
    await expect(store.undo(1)).rejects.toMatchObject({ code: 'Conflict', key: ['o1'] });
    await expect(store.undo(9)).rejects.toMatchObject({ code: 'OffsetInFuture' });
    await expect(store.undo(-1)).rejects.toMatchObject({ code: 'OffsetInvalid' });
    const undone = store.undo((await update).offset);
    expect((await undone).meta).toEqual({ undoes: 2 });
    await store.close();
    const reopened = await openStore({ tables, log: medium.plan() });
    await reopened.undo(3);
    expect(reopened.now().orders.get('o1')?.paid).toBe(true);
    await reopened.close();
  });

  it('is refused for a batch that also changed tables not defined here, unless they are dropped', async () => {
    const medium = new MemoryMedium();
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const first = await openStore({ tables: { ...tables, notes }, log: medium.plan() });
    await first.transact((tx) => [tx.orders.insert({ id: 'o1', paid: false }), tx.notes.insert({ id: 'n1' })]);
    await first.transact((tx) => tx.orders.insert({ id: 'o2', paid: false }));
    await first.close();
    const second = await openStore({ tables, log: medium.plan() });
    await expect(second.undo(1)).rejects.toMatchObject({ code: 'SchemaIncompatible', offset: 1 });
    await second.undo(2);
    await second.close();
    const third = await openStore({ tables, log: medium.plan(), drop: ['notes'] });
    await third.undo(1);
    expect(third.now().orders.size).toBe(0);
    await third.close();
  });
});
