import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../src/entries/index.js';
import { machine, put } from '../../support/state-machines/row-machine.js';

const rows = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const open = () => createStore({ tables: { rows }, keep: { batches: 3 } });
const insert = (store: ReturnType<typeof open>, n: number) => store.transact((tx) => tx.rows.put({ id: `r${n}`, n }));

describe('store.together', () => {
  it('commits each transaction at once, and notifies subscribers in order at the end', () => {
    const store = open();
    const notifications: string[] = [];
    store.changes().subscribe(({ offset }) => notifications.push(`batch ${offset} at ${store.head}`));
    store.live((db) => db.rows.size).subscribe((size) => notifications.push(`size ${size}`));
    notifications.length = 0;
    const returned = store.together(() => {
      for (let n = 1; n <= 3; n++) insert(store, n);
      expect([store.head, store.now().rows.size, notifications]).toEqual([3, 3, []]);
      return 'result';
    });
    expect(returned).toBe('result');
    expect(notifications.filter((line) => line.startsWith('batch'))).toEqual([
      'batch 1 at 3',
      'batch 2 at 3',
      'batch 3 at 3',
    ]);
    expect(notifications.filter((line) => line.startsWith('size'))).toEqual(['size 3']);
    store.check();
  });

  it('notifies subscribers if the callback throws, and applies retention at the end', () => {
    const store = open();
    const notifications: number[] = [];
    store.changes().subscribe(({ offset }) => notifications.push(offset));
    const work = () =>
      store.together(() => {
        for (let n = 1; n <= 10; n++) insert(store, n);
        expect(store.retainedFrom).toBe(1);
        throw new Error('my error');
      });
    expect(work).toThrow('my error');
    expect(notifications).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(store.retainedFrom).toBe(8);
    insert(store, 11);
    expect(notifications.at(-1)).toBe(11);
  });

  it('can be nested and called by a subscriber, but not in a transaction', () => {
    const store = open();
    const notifications: number[] = [];
    store.changes().subscribe(({ offset }) => {
      notifications.push(offset);
      if (offset === 1) store.together(() => [insert(store, 20), insert(store, 21)]);
    });
    store.together(() => store.together(() => [insert(store, 1), insert(store, 2)]));
    expect(notifications).toEqual([1, 2, 3, 4]);
    expect(() => store.transact(() => store.together(() => insert(store, 5)) as never)).toThrow(
      expect.objectContaining({ code: 'NestedTransaction' }) as Error,
    );
    store.close();
    expect(() => store.together(() => 1)).toThrow(expect.objectContaining({ code: 'StoreClosed' }) as Error);
  });
});

describe('fsm.applyBatch', () => {
  it('runs live queries once and delivers each batch, even if an entry halts the machine', () => {
    const fsm = machine();
    let queryRuns = 0;
    const notifications: unknown[] = [];
    fsm.store.live((db) => (queryRuns++, db.rows.size)).subscribe();
    fsm.store.changes().subscribe(({ meta }) => notifications.push((meta as { index: number }).index));
    queryRuns = 0;
    const entry = (index: number) => ({
      index,
      term: 1,
      data: fsm.encode('put', { id: `r${index}`, n: index }, { at: index }),
    });
    expect(fsm.applyBatch([1, 2, 3, 5, 8].map(entry)).map(({ status }) => status)).toEqual(Array(5).fill('accepted'));
    expect([queryRuns, notifications]).toEqual([1, [1, 2, 3, 5, 8]]);
    const many = machine({ keep: { batches: 10 } });
    const floors: number[] = [];
    many.store.changes().subscribe(({ offset }) => void (offset % 1024 === 1 && floors.push(many.store.retainedFrom)));
    expect(many.applyBatch(Array.from({ length: 3000 }, (_, i) => entry(i + 1)))).toHaveLength(3000);
    expect(floors).toEqual([1, 1015, 2039]);
    expect(() => fsm.applyBatch([entry(9), { index: 10, term: 1, data: new Uint8Array() }, entry(11)])).toThrow();
    expect([fsm.appliedIndex, queryRuns, notifications.at(-1)]).toEqual([9, 2, 9]);
    expect(() => put(fsm, 12, 'a')).toThrow();
  });
});
