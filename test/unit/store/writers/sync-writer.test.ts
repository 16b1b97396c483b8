import * as t from 'io-ts';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { SyncStore } from '../../../../src/store/types/writable-store.js';
import { openStore, table, undoStacks, type SyncOptions } from '../../../../src/entries/index.js';
import { platform } from '../../../../src/platform/platform.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { SimulatedDisk, type DiskFault } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import { events as mailEvents, mailsTo, tables as mailTables } from '../../../support/effects/mail-effects.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Tables = typeof tables;

/** Errors reported to `onError`. A test that expects some removes them. */
const errors: unknown[] = [];
afterEach(() => expect(errors.splice(0)).toEqual([]));

const onError = (error: unknown): void => void errors.push(error);

class Machine {
  readonly host = new SimulatedHost();
  disk = new SimulatedDisk();

  log(options = {}) {
    return this.host.plan(this.disk, { segmentBytes: 2 ** 20, ...options });
  }

  open(options: Partial<SyncOptions<Tables>> = {}) {
    return openStore({ tables, log: this.log(), onError, ...options, sync: true });
  }

  /** Starts again after a power cut that has lost everything that was not synced. */
  losePower(): void {
    this.disk = this.disk.afterCrash({ names: 0, bytes: 0 });
    this.host.kill();
  }

  /** Makes the next call of a method fail. */
  failNext(method: string, fault: DiskFault): void {
    let isOver = false;
    this.disk.faults = (_, name, path) => {
      if (isOver || name !== method || !path.includes('/log-')) return undefined;
      isOver = true;
      return fault;
    };
  }
}

const put = (store: SyncStore<Tables>, id: string, n = 0) => store.transact((tx) => tx.items.put({ id, n }));

describe('a synchronous transaction', () => {
  it('returns its batch, which a power cut right after it does not lose', async () => {
    const machine = new Machine();
    const store = await machine.open();
    const { offset, result } = put(store, 'a', 1);
    expect([offset, result, store.now().items.get('a')]).toEqual([1, { id: 'a', n: 1 }, { id: 'a', n: 1 }]);
    put(store, 'b');
    machine.losePower();
    const again = await machine.open();
    expect([again.head, again.now().items.size, again.lineage]).toEqual([2, 2, store.lineage]);
    await again.close();
  });

  it('notifies subscribers and live queries before it returns, and they can write', async () => {
    const store = await new Machine().open();
    const seen: unknown[] = [];
    store.live((db) => db.items.count()).subscribe((count) => seen.push(count));
    store.changes().subscribe(({ offset }) => {
      if (offset === 1) put(store, 'b');
      seen.push(`batch ${offset}`);
    });
    put(store, 'a');
    expect(seen).toEqual([0, 1, 'batch 1', 2, 'batch 2']);
    store.together(() => [put(store, 'c'), put(store, 'd')]);
    expect(seen.slice(5)).toEqual([4, 'batch 3', 'batch 4']);
    await store.close();
    expect(() => put(store, 'e')).toThrow(expect.objectContaining({ code: 'StoreClosed' }) as Error);
  });

  it('throws the error of its body, and returns the first batch for a repeated id', async () => {
    const store = await new Machine().open();
    expect(() => store.transact(() => JSON.parse('{'))).toThrow(SyntaxError);
    expect(() => store.transact(() => put(store, 'a'))).toThrow(
      expect.objectContaining({ code: 'NestedTransaction' }) as Error,
    );
    expect(store.transact(() => undefined)).toMatchObject({ appended: false, offset: 0 });
    store.transact((tx) => tx.items.put({ id: 'a', n: 1 }), { id: 'x' });
    expect(store.transact((tx) => tx.items.put({ id: 'a', n: 2 }), { id: 'x' })).toMatchObject({ repeated: true });
    expect(store.stats().writes.refused).toEqual({ NestedTransaction: 2, other: 1 });
    await store.close();
  });

  it.each([
    ['write', 'ENOSPC', 'LogRefused'],
    ['sync', 'EIO', 'OutcomeUnknown'],
    ['sync', 'ENODATA', 'OutcomeUnknown'],
  ] as const)('that fails in a %s with %s throws %s and leaves nothing', async (method, fault, code) => {
    const machine = new Machine();
    const store = await machine.open();
    put(store, 'a');
    const seen: number[] = [];
    store.changes().subscribe(({ offset }) => seen.push(offset));
    machine.failNext(method, fault);
    const failed = expect.objectContaining({ code, offset: 2, id: expect.any(String) as string }) as Error;
    expect(() => put(store, 'b')).toThrow(failed);
    expect([store.head, store.now().items.size, seen]).toEqual([1, 1, []]);
    expect(() => put(store, 'c')).toThrow(expect.objectContaining({ code: 'LogRefused' }) as Error);
    await store.close();
    machine.losePower();
    const again = await machine.open();
    expect([again.head, put(again, 'c').offset]).toEqual([1, 2]);
    await again.close();
  });

  it('syncs the log when that is due, even if the program does not return to the event loop', async () => {
    const machine = new Machine();
    const store = await machine.open({ log: machine.log({ fsync: { everyMs: 100 } }) });
    let now = 0;
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => now);
    onTestFinished(() => elapsed.mockRestore());
    for (const id of ['a', 'b', 'c', 'd']) {
      put(store, id);
      now += 60;
    }
    machine.losePower();
    const again = await machine.open();
    expect(again.head).toBe(3);
    await again.close();
  });

  it('begins a new file when the present one is full, or lacks a table', async () => {
    const machine = new Machine();
    const store = await machine.open({ log: machine.log({ segmentBytes: 1 }) });
    put(store, 'a');
    put(store, 'b');
    const more = store.addTable('more', items);
    more.transact((tx) => tx.more.put({ id: 'm', n: 1 }));
    expect(machine.disk.paths.filter((path) => path.includes('/log-'))).toHaveLength(3);
    machine.losePower();
    const again = await openStore({ tables: { items, more: items }, log: machine.log(), onError, sync: true });
    expect([again.head, again.now().more.size]).toEqual([3, 1]);
    await again.close();
  });
});

describe('a store with synchronous transactions', () => {
  it('saves snapshots, removes old batches, and is followed by read-only stores', async () => {
    const machine = new Machine();
    const log = machine.log({ segmentBytes: 300, snapshotEvery: { batches: 10 }, keep: { batches: 5 } });
    const store = await machine.open({ log, retain: { batches: 5 } });
    await using reader = await openStore({ tables, log, readOnly: true });
    for (let i = 0; i < 100; i++) {
      put(store, `k${i % 3}`, i);
      if (i % 10 === 0) await new Promise((resolve) => setTimeout(resolve));
    }
    await store.saveSnapshot();
    await machine.host.fireTimersUntil(reader.waitFor(100));
    expect(reader.now().items.get('k0')?.n).toBe(99);
    await store.close();
    const again = await machine.open({ log, retain: { batches: 5 } });
    expect([again.head, again.retainedFrom > 50, again.now().items.size]).toEqual([100, true, 3]);
    await again.close();
  });

  it('goes on when a long loop begins while a snapshot is being saved, and saves a later one', async () => {
    const machine = new Machine();
    const log = machine.log({ segmentBytes: 2 ** 20, keep: { batches: 10 }, snapshotEvery: { batches: 100 } });
    const store = await machine.open({ log, retain: { batches: 10 }, pinnedBytesMax: 2000 });
    // So many rows that the snapshot takes several turns of the event loop.
    for (let i = 0; i < 40_000; i += 400)
      store.transact((tx) => {
        for (let n = i; n < i + 400; n++) tx.items.insert({ id: `k${n}`, n: 0 });
      });
    await new Promise((resolve) => setImmediate(resolve));
    expect(store.holders()).toMatchObject([{ label: 'the snapshot beside the log', offset: 100 }]);
    for (let i = 1; i <= 200; i++) put(store, `k${i}`, i);
    await store.close();
    const snapshots = machine.disk.paths.filter((path) => path.includes('snapshot'));
    expect(snapshots).toEqual(['log/snapshot-0000000000000300.avro']);
  });

  it('undoes batches, also by stacks, and runs asynchronous transactions', async () => {
    const store = await new Machine().open();
    put(store, 'a');
    expect(store.undo(1).offset).toBe(2);
    expect(() => store.undo(9)).toThrow(expect.objectContaining({ code: 'OffsetInFuture' }) as Error);
    store.transact((tx) => tx.items.put({ id: 'b', n: 1 }), { meta: { actor: 'ada' } });
    expect(undoStacks(store).undo('ada')).toMatchObject({ offset: 4 });
    const { offset } = await store.transactAsync(async (tx) => tx.items.put({ id: 'c', n: await Promise.resolve(1) }));
    expect([offset, store.now().items.size]).toEqual([5, 1]);
    await store.close();
  });

  it('deletes expired rows and delivers events to effects', async () => {
    const sessions = table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' });
    let now = 1000;
    const machine = new Machine();
    const calls: string[] = [];
    const store = await openStore({
      tables: { ...mailTables, sessions },
      events: mailEvents,
      log: machine.log(),
      onError,
      clock: () => now,
      effects: [mailsTo((id) => void calls.push(id))],
      environment: 'test',
      sync: true,
    });
    store.transact((tx) => tx.sessions.insert({ id: 's', until: 2000 }));
    now = 3000;
    store.transact((tx) => tx.emit('Opened', { id: 'a1' }));
    expect(store.now().sessions.size).toBe(0);
    await store.effects.idle();
    expect(calls).toEqual(['a1']);
    await store.close();
  });

  it('refuses transactions only while the log is being replaced', async () => {
    const machine = new Machine();
    const store = await machine.open();
    put(store, 'a', 1);
    const snapshot = await store.snapshot().toBytes();
    put(store, 'b', 2);
    const outcomes = new Set<unknown>();
    for (const replace of [
      () => store.erase({ table: 'items', key: 'b' }),
      () => store.restore(snapshot, { undoErasures: true }),
    ]) {
      const state = { isOver: false };
      const replaced = replace().finally(() => (state.isOver = true));
      const waits = store.transactAsync((tx) => Promise.resolve(tx.items.put({ id: 'z', n: 1 }))).catch(onError);
      while (!state.isOver) {
        try {
          put(store, 'c', 3);
          outcomes.add('committed');
        } catch (error) {
          outcomes.add((error as { code?: unknown }).code);
        }
        await new Promise((resolve) => setImmediate(resolve));
      }
      await Promise.all([replaced, waits]);
    }
    expect(outcomes).toEqual(new Set(['committed', 'Aborted']));
    errors.length = 0;
    const { offset } = put(store, 'd', 4);
    const rows = [...store.now().items.scan()];
    machine.losePower();
    const again = await machine.open();
    expect([again.head, [...again.now().items.scan()]]).toEqual([offset, rows]);
    await again.close();
  });

  it('is refused for logs that cannot write synchronously', async () => {
    const log = new MemoryMedium().plan();
    await expect(openStore({ tables, log, sync: true })).rejects.toMatchObject({ code: 'OptionInvalid', path: 'sync' });
    const options = { tables, log, sync: 1 } as unknown as SyncOptions<Tables>;
    await expect(openStore(options)).rejects.toMatchObject({ code: 'DefinitionInvalid', path: 'sync' });
    const reader = { tables, log: new Machine().log(), readOnly: true, sync: true } as unknown as SyncOptions<Tables>;
    await expect(openStore(reader)).rejects.toThrow('read-only');
  });
});
