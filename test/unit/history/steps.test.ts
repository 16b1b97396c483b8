import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createFsm } from '../../../src/entries/fsm.js';
import { createStore, openReplica, openStore, projection, readSnapshot, table } from '../../../src/entries/index.js';
import { idle } from '../../support/async/background-work.js';
import { errorOf } from '../../support/assertions/thrown-errors.js';
import { batchesRead, fill, filled, numbers, open, wanted } from '../../support/stores/history-window.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';

describe('store.steps', () => {
  it('returns each batch with the state after it, in the order of `from` and `to`', () => {
    const store = open({});
    fill(store, 6);
    const seen = (range?: object) => [...store.steps(range)].map(({ batch }) => batch.offset);
    expect(seen()).toEqual([1, 2, 3, 4, 5, 6]);
    expect(seen({ from: 5 })).toEqual([5, 6]);
    expect(seen({ from: 2, to: 4 })).toEqual([2, 3, 4]);
    expect(seen({ from: 4, to: 2 })).toEqual([4, 3, 2]);
    expect(seen({ from: { lineage: 'here', offset: 3 }, to: 3 })).toEqual([3]);
    for (const { batch, view } of store.steps({ from: 6, to: 1 })) {
      expect([view.offset, numbers(view)]).toEqual([batch.offset, wanted(batch.offset)]);
      expect(batch).toEqual(store.batch(batch.offset));
    }
  });

  it('returns nothing where there is no batch yet', () => {
    const store = open({});
    expect([...store.steps()]).toEqual([]);
    expect([...store.steps({ from: store.head, to: store.retainedFrom })]).toEqual([]);
    fill(store, 2);
    expect([...store.steps({ from: 3 })]).toEqual([]);
    expect([...store.steps({ from: 3, to: 2 })]).toEqual([]);
  });

  it('closes each view when the loop goes on, ends or is left', () => {
    const store = open({});
    fill(store, 4);
    const views = [];
    for (const { view } of store.steps()) {
      views.push(view);
      expect(store.holders()).toMatchObject([{ label: 'steps()', offset: view.offset }]);
      if (view.offset === 3) break;
    }
    expect(views).toHaveLength(3);
    for (const view of views) expect(errorOf(() => view.items.size).code).toBe('ViewClosed');
    expect(() => {
      for (const _ of store.steps()) throw new Error('left');
    }).toThrow('left');
    expect(store.holders()).toEqual([]);
  });

  it('stops at the offset that was the head at the call, even if the loop writes', () => {
    const store = open({});
    fill(store, 3);
    let steps = 0;
    for (const _ of store.steps()) {
      fill(store, 2);
      steps++;
    }
    expect([steps, store.head]).toEqual([3, 9]);
  });

  it.each([
    ['forwards', 1, 100],
    ['backwards', 100, 1],
  ])('crosses the window of history in memory %s, reading each batch twice at most', async (_, from, to) => {
    const store = await filled({ batches: 20, checkpointEvery: 30 }, { keep: 'all' });
    expect(store.stats().history.from).toBeGreaterThan(50);
    const read = batchesRead(() => {
      for (const { batch, view } of store.steps({ from, to })) expect(numbers(view)).toEqual(wanted(batch.offset));
    });
    expect(read).toBeLessThanOrEqual(200);
    expect(store.stats().history.made).toBe(0);
  });

  it('shows each state with the indexes and tables that it had', async () => {
    const store = open({ batches: 2 }, { keep: 'all' });
    fill(store, 5);
    const indexed = await store.addIndex('items', 'byNote', { on: ['note'], sparse: true });
    fill(store, 5);
    const later = indexed.addTable('notes', table(t.strict({ id: t.string }), { primaryKey: 'id' }));
    later.transact((tx) => tx.notes.insert({ id: 'a' }));
    await idle();
    fill(store, 5);
    const sizes = [];
    for (const { batch, view } of later.steps()) {
      sizes.push(view.notes.size);
      const count = () => view.items.count('byNote');
      if (batch.offset < 5) expect(errorOf(count).code).toBe('IndexNotYet');
      else expect(count()).toBe(0);
    }
    expect(sizes).toEqual([...Array.from({ length: 10 }, () => 0), ...Array.from({ length: 6 }, () => 1)]);
  });

  it('refuses offsets that cannot be read, and unknown options', () => {
    const store = open({}, { keep: { batches: 3 } });
    fill(store, 10);
    expect(errorOf(() => store.steps({ from: 7 }))).toMatchObject({ code: 'OffsetCompacted', requested: 7, floor: 8 });
    expect(errorOf(() => store.steps({ from: 9, to: 2 })).code).toBe('OffsetCompacted');
    expect(errorOf(() => store.steps({ from: 8, to: 11 })).code).toBe('OffsetInFuture');
    expect(errorOf(() => store.steps({ from: { lineage: 'there', offset: 9 } })).code).toBe('LineageChanged');
    expect(errorOf(() => store.steps({ from: -1 })).code).toBe('OffsetInvalid');
    expect(errorOf(() => store.steps({ reverse: true } as never)).code).toBe('OptionInvalid');
    expect(errorOf(() => store.steps(null as never)).code).toBe('OptionInvalid');
  });

  it('throws while stepping if retention has removed the next batch, or a restore has replaced it', async () => {
    const store = open({}, { keep: { batches: 3 } });
    fill(store, 3);
    const image = await readSnapshot(await store.snapshot().toBytes());
    const overtaken = () => {
      for (const _ of store.steps({ from: store.retainedFrom })) fill(store, 3);
    };
    expect(errorOf(overtaken).code).toBe('OffsetCompacted');
    expect(store.holders()).toEqual([]);
    const steps = store.steps({ from: store.retainedFrom })[Symbol.iterator]();
    steps.next();
    await store.restore(image);
    expect(errorOf(() => steps.next()).code).toBe('LineageChanged');
  });

  it('works on a store that was opened from a log and its snapshot, and on a replica', async () => {
    const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
    const medium = new MemoryMedium();
    const first = await openStore({ tables: { items }, log: medium.plan() });
    for (let n = 1; n <= 9; n++) {
      await first.transact((tx) => tx.items.put({ id: 'a', n }));
      if (n === 6) await first.saveSnapshot();
    }
    await first.close();
    const store = await openStore({ tables: { items }, log: medium.plan() });
    expect(store.retainedFrom).toBe(1);
    const replica = openReplica({ tables: { items }, lineage: store.lineage });
    for await (const { batch } of store.steps()) replica.apply(batch);
    for (const reader of [store, replica.store]) {
      const found = await Array.fromAsync(reader.steps({ from: 9, to: 1 }), ({ view }) => view.items.get('a')?.n);
      expect(found).toEqual([9, 8, 7, 6, 5, 4, 3, 2, 1]);
    }
    await store.close();
  });

  it('works on the store of a state machine and on a projection that follows it', async () => {
    const counters = { counters: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) };
    const set = commandOn(counters)(t.strict({ n: t.number }), (tx, { n }) => void tx.counters.put({ id: 'c', n }));
    const fsm = createFsm({ tables: counters, commands: { set } });
    const doubled = projection({
      name: 'doubled',
      version: 1,
      sources: counters,
      tables: { doubles: table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' }) },
      on: { changes: { counters: (tx, { after }) => void tx.doubles.put({ id: 'c', n: 2 * (after?.n ?? 0) }) } },
    });
    const projected = await fsm.store.project(doubled);
    for (const n of [1, 2, 3]) fsm.apply({ index: n * 10, term: 1, data: fsm.encode('set', { n }) });
    await projected.waitFor(3);
    expect(Array.from(fsm.store.steps({ from: 3, to: 1 }), ({ view }) => view.counters.get('c')?.n)).toEqual([3, 2, 1]);
    expect(await Array.fromAsync(projected.steps(), ({ view }) => view.doubles.get('c')?.n)).toEqual([2, 4, 6]);
    expect(fsm.store.firstWhere((db) => db.counters.get('c')?.n === 2)?.batch?.meta['index']).toBe(20);
    projected.close();
  });

  it('is refused in a live query, whose reads it would hide', () => {
    const store = createStore({ tables: { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
    const errors: unknown[] = [];
    store.live(() => [...store.steps()].length).subscribe({ error: (error) => errors.push(error) });
    expect(errors).toMatchObject([{ code: 'UntrackedRead' }]);
  });
});
