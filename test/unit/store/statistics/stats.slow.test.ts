import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { definitionOf } from '../../../../src/codecs/definitions/table.js';
import { createStore, table, type StoreOptions } from '../../../../src/entries/index.js';
import { MemoryLog } from '../../../../src/log/memory/memory-log.js';
import { RetainedLog } from '../../../../src/log/history/retained-log.js';
import { Subscribers } from '../../../../src/log/streams/subscribers.js';
import { Engine } from '../../../../src/engine/tables/engine.js';
import { Retention } from '../../../../src/engine/history/retention.js';
import { IndexHistory } from '../../../../src/engine/indexes/removed-entries/index-history.js';
import { OrderedTree } from '../../../../src/engine/indexes/tree/ordered-tree.js';
import { CommitCounts } from '../../../../src/txn/commit/committer.js';
import { statsOf } from '../../../../src/store/statistics/stats.js';
import { WriteMetrics } from '../../../../src/store/statistics/write-metrics.js';
import { TableState } from '../../../../src/engine/tables/table-state.js';

const tasks = table(t.strict({ id: t.Int, queue: t.string, tags: t.array(t.string) }), {
  primaryKey: 'id',
  indexes: { byQueue: ['queue'], byTag: { each: 'tags' }, byName: { by: ({ id }) => [`n${id}`], unique: true } },
});
const notes = table(t.strict({ id: t.Int }), { primaryKey: 'id' });
const tables = { tasks, notes };

function open(options: Partial<StoreOptions<typeof tables>> = {}) {
  const store = createStore({ tables, ...options });
  const put = (id: number, queue = 'a', tags = ['x', 'y']) => store.transact((tx) => tx.tasks.put({ id, queue, tags }));
  return { store, put };
}

describe('stats', () => {
  it('count rows, entries and retained versions', () => {
    const { store, put } = open();
    for (let id = 0; id < 10; id++) put(id);
    put(3, 'b');
    put(4, 'a', []);
    store.transact((tx) => tx.tasks.delete(5));
    const { head, retainedFrom, tables: counted, log } = store.stats();
    expect([head, retainedFrom, log.batches]).toEqual([13, 1, 13]);
    expect(log.bytes).toBeGreaterThan(0);
    expect(counted.notes).toMatchObject({ rows: 0, past: 0, indexes: { primaryKey: { entries: 0, past: 0 } } });
    expect(counted.tasks).toMatchObject({
      rows: 9,
      past: 3,
      indexes: {
        primaryKey: { entries: 9, past: 1 },
        byQueue: { entries: 9, past: 2 },
        byTag: { entries: 16, past: 4 },
        byName: { entries: 9, past: 1 },
      },
    });
  });

  it('report bytes that grow with the data', () => {
    const { store, put } = open();
    for (let id = 0; id < 100; id++) put(id);
    const before = store.stats().tables.tasks;
    store.transact((tx) => {
      for (let id = 0; id < 2000; id++) tx.tasks.put({ id, queue: `q${id % 7}`, tags: ['x', 'z'] });
    });
    store.transact((tx) => tx.tasks.delete(7));
    const after = store.stats().tables.tasks;
    expect(after.bytes).toBeGreaterThan(before.bytes);
    for (const name of ['primaryKey', 'byQueue', 'byTag', 'byName'] as const) {
      const { entries, bytes, past, pastBytes } = after.indexes[name];
      expect(bytes).toBeGreaterThan(before.indexes[name].bytes);
      expect(bytes).toBeGreaterThanOrEqual(entries * 16);
      expect(pastBytes).toBeGreaterThanOrEqual(past * 32);
    }
  });

  it('decrease when history is reclaimed', () => {
    const { store, put } = open({ keep: { batches: 2 } });
    for (let i = 0; i < 50; i++) put(i % 5, `q${i}`);
    const { retainedFrom, log, tables: counted } = store.stats();
    expect([retainedFrom, log.batches, counted.tasks.past]).toEqual([49, 2, 2]);
    expect(counted.tasks.indexes.byQueue.past).toBeLessThan(50);
  });

  it('are not changed by rolled back transactions', () => {
    const { store, put } = open();
    put(1);
    const { tables: before } = store.stats();
    expect(() =>
      store.transact((tx) => {
        tx.tasks.put({ id: 1, queue: 'z', tags: [] });
        tx.tasks.put({ id: 2, queue: 'z', tags: [] });
        throw new RangeError('undo');
      }),
    ).toThrow('undo');
    const { tables: after } = store.stats();
    for (const name of ['rows', 'past'] as const) expect(after.tasks[name]).toBe(before.tasks[name]);
    expect(after.tasks.indexes.byQueue).toMatchObject({ entries: 1, past: 0 });
  });

  it('list readers that pin history, with their age', () => {
    let now = 1000;
    const { store, put } = open({ clock: () => now, keep: { batches: 1 } });
    put(1);
    const view = store.asOf(1, { label: 'report' });
    const follower = store.follow({ from: 1, hold: true, label: 'slow' });
    now = 5000;
    put(2);
    put(3);
    const { pins, pinnedBytes } = store.stats();
    expect(pins).toEqual([
      { kind: 'cursor', label: 'slow', offset: 0, since: 1000, bytes: expect.any(Number), ageMs: 4000 },
      { kind: 'view', label: 'report', offset: 1, since: 1000, bytes: expect.any(Number), ageMs: 4000 },
    ]);
    expect(pinnedBytes).toBeGreaterThan(0);
    view.close();
    void follower.return?.();
    put(4);
    expect(store.stats()).toMatchObject({ pins: [], pinnedBytes: 0 });
  });

  it('list subscribers with their lag', async () => {
    const { store, put } = open();
    put(1);
    const pushed = store.changes({ label: 'cache' }).subscribe();
    const live = store.live((db) => db.tasks.size, { label: 'screen' }).subscribe();
    const pulled = store.follow({ from: 1, label: 'export' });
    for (let id = 2; id < 6; id++) put(id);
    await pulled.next();
    expect(store.stats().subscribers).toEqual([
      { kind: 'changes', label: 'cache', offset: 5, lag: 0 },
      { kind: 'live', label: 'screen', offset: 5, lag: 0 },
      { kind: 'follow', label: 'export', offset: 1, lag: 4 },
    ]);
    pushed.unsubscribe();
    live.unsubscribe();
    await pulled.return?.();
    expect(store.stats().subscribers).toEqual([]);
  });

  it('label subscribers by their method if they have no label', () => {
    const { store } = open();
    store.changes().subscribe();
    store.live((db) => db.tasks.size).subscribe();
    store.follow();
    expect(store.stats().subscribers.map(({ label }) => label)).toEqual(['changes()', 'live()', 'follow()']);
  });

  it('are plain data', () => {
    const { store, put } = open();
    put(1);
    store.follow({ hold: true });
    const stats = store.stats();
    expect(JSON.parse(JSON.stringify(stats))).toStrictEqual(stats);
  });

  it('cannot be read in a live query', () => {
    const { store } = open();
    const codes: unknown[] = [];
    store.live(() => store.stats().head).subscribe({ error: ({ code }: { code: unknown }) => codes.push(code) });
    expect(codes).toEqual(['UntrackedRead']);
  });
});

describe('the cost of stats', () => {
  /** Counts the calls of methods of tables and indexes while `statsOf` reads a table with `rows` rows. */
  function calls(rows: number): number {
    const engine = new Engine(new Map([['tasks', definitionOf('tasks', tasks)]]));
    const log = new MemoryLog('lineage');
    const retention = new Retention(engine, log, {
      keep: 'all',
      history: { batches: Infinity, checkpointEvery: 1 },
      pinnedBytesMax: Infinity,
      clock: () => 0,
      steadyClock: () => 0,
      logKind: {},
      startMaintenance() {},
    });
    const [state] = engine.tables.values();
    for (const [queue, step] of [
      ['a', 1],
      ['b', 10],
    ] as const) {
      engine.begin();
      for (let id = 0; id < rows; id += step)
        engine.put(state!, [id], state!.slotOf([id]), { id, queue, tags: ['x', `y${id % 3}`] });
      engine.endTransaction();
    }
    let count = 0;
    const restore: (() => unknown)[] = [];
    for (const { prototype } of [TableState, OrderedTree, IndexHistory]) {
      for (const name of Object.getOwnPropertyNames(prototype)) {
        const { value } = Object.getOwnPropertyDescriptor(prototype, name)!;
        if (typeof value !== 'function' || name === 'constructor') continue;
        Object.defineProperty(prototype, name, {
          configurable: true,
          writable: true,
          value(this: unknown, ...args: unknown[]): unknown {
            count++;
            return (value as (...all: unknown[]) => unknown).apply(this, args);
          },
        });
        restore.push(() => Object.defineProperty(prototype, name, { value }));
      }
    }
    const { rows: kept } = state!;
    const sampled = new Proxy([], {
      get: (_, name) => {
        if (name === 'length') return rows;
        if (name !== 'at') throw new Error(`the rows were scanned: ${String(name)}`);
        count++;
        return (slot: number) => kept.at(slot);
      },
    });
    restore.push(() => Object.defineProperty(state!, 'rows', { value: kept }));
    Object.defineProperty(state!, 'rows', { value: sampled, configurable: true });
    retention.versions.reset(engine.version, log.head);
    const reconstruction = { tables: { stateCount: 0 }, checkpoints: { all: [], bytes: 0 } };
    const { tables: counted } = statsOf({
      settings: { clock: () => 0 },
      rebuilds: { stats: () => [] },
      timerQueue: { isUsed: false, due: () => [] },
      engine,
      log,
      retention,
      reconstruction,
      metadata: { headBytes: 0 },
      subscribers: new Subscribers(),
      writes: new WriteMetrics(),
      quotas: { stats: () => [] },
      committer: { counts: new CommitCounts(), pendingBytes: 0 },
      liveQueries: { size: 0, runs: 0 },
      retained: new RetainedLog(log),
    });
    for (const undo of restore) undo();
    expect(counted['tasks']).toMatchObject({ rows, past: rows / 10, indexes: { byTag: { entries: rows * 2 } } });
    return count;
  }

  it('is the same for 1,000 rows and for 100,000, of which it reads a sample', () => {
    expect(calls(100_000)).toBe(calls(1000));
  });
});
