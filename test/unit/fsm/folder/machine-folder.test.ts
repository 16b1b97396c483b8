import * as t from 'io-ts';
import { firstValueFrom, take, tap, toArray, type Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn } from '../../../../src/entries/commands.js';
import {
  openStore,
  projection,
  readAt,
  table,
  timeline,
  type Store,
  type Tables,
} from '../../../../src/entries/index.js';
import { buildFsm } from '../../../../src/fsm/create-fsm.js';
import {
  newestSnapshot,
  openMachine,
  resetFolder,
  saveConverted,
  snapshotOfFolder,
} from '../../../../src/fsm/folder/machine-folder.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';
import {
  converted,
  filesWith,
  hosting,
  machineOptions,
  putOrder,
  RELEASES,
  rowsIn,
  snapshotOf,
} from '../../../support/state-machines/folder-machine.js';
import { orders, totals, totalsTables } from '../../../support/stores/order-projections.js';

function folder(disk = new SimulatedDisk(), logOptions: object = {}) {
  const host = new SimulatedHost();
  const planOf = (dir: string) => host.plan(disk, { dir, segmentBytes: 2 ** 20, ...logOptions });
  const log = planOf('log');
  const open = (options: object = {}, retain?: { batches: number }) =>
    openMachine(machineOptions({ keep: { batches: 2 }, ...options }), hosting, { log, retain });
  /** Opens it, and applies entries with the indexes 2, 4, … to one order, for the customers `<1>`, `<2>`, … */
  const filled = async (count: number, options?: object) => {
    const machine = await open(options);
    for (let i = 1; i <= count; i++) putOrder(machine.fsm, 2 * i, 'a', `<${i}>`);
    await machine.flush();
    return machine;
  };
  return { disk, log, planOf, open, filled };
}

const customerIn = (view: object) => rowsIn(view, 'orders')[0]?.['customer'];

describe('a machine with a folder', () => {
  it('applies entries without the disk, and keeps them readable until they are written', async () => {
    const { disk, open } = folder();
    const { fsm, close } = await open();
    const calls = disk.calls.length;
    for (let index = 1; index <= 9; index++) putOrder(fsm, index, 'a');
    expect([disk.calls.length, (await fsm.store.batch(1)).offset]).toEqual([calls, 1]);
    await close();
  });

  it('builds a background projection from old batches, and from one that the folder still lacks', async () => {
    const { fsm, close } = await folder().filled(6);
    const seen: number[] = [];
    const on = { changes: { orders: () => void seen.push(seen.length + 1) } };
    putOrder(fsm, 13, 'a');
    await fsm.store.project(projection({ name: 'seen', from: 'log', sources: { orders }, tables: totalsTables, on }));
    expect(seen).toHaveLength(7);
    await close();
  });

  it('reads and streams its history after a restart', async () => {
    const { open, filled } = folder(undefined, { snapshotEvery: { batches: 3 } });
    await (await filled(6)).close();
    const { fsm, close } = await open({ lineage: 'other' });
    const { store } = fsm;
    expect([store.lineage, fsm.appliedIndex, fsm.offsetOf(3), fsm.indexOf(1)]).toEqual(['cluster', 12, 1, 2]);
    expect(await firstValueFrom(store.changes({ from: 0 }).pipe(take(6), toArray()))).toHaveLength(6);
    expect((await store.follow({ from: 2 }).next()).value).toMatchObject({ offset: 2 });
    expect([...(await store.history('orders', 'a'))]).toHaveLength(6);
    expect(await firstValueFrom(timeline(store, customerIn, { from: 1 }))).toMatchObject({ value: '<1>' });
    const fork = await (store as Store<Tables>).fork({ at: 2 });
    expect(fork.read(customerIn)).toBe('<2>');
    fork.close();
    expect(await fsm.watch(customerIn, { since: 3, timeoutMs: 1000 })).toMatchObject({ index: 12, value: '<6>' });
    expect(() => fsm.stateHash(2)).toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    await close();
  });

  it('resumes a named consumer', async () => {
    const { open, filled } = folder();
    const options = { environment: 'test' };
    const first = await filled(3, options);
    const sequences = first.fsm.setup.hosted.environmentSequences('test');
    first.fsm.record({ index: 100, term: 1, outcome: 'accepted' }, 0, { sequences });
    const mails = first.fsm.store.changes({ name: 'mail', from: 1 } as never) as Observable<{ ack?(): void }>;
    await firstValueFrom(mails.pipe(tap((message) => message.ack!())));
    await first.close();
    const { fsm, close } = await open(options);
    expect(await firstValueFrom(fsm.store.changes({ name: 'mail', from: 'now' } as never))).toMatchObject({
      offset: 2,
    });
    await close();
  });

  it('keeps its lineage in a copy that has lost its tail', async () => {
    const { disk, filled } = folder();
    await (await filled(3)).close();
    const copy = disk.copy();
    const path = copy.paths.find((name) => name.includes('/log-'))!;
    copy.replaceFile(path, copy.bytesOf(path).slice(0, -30));
    const errors: unknown[] = [];
    const { fsm, close } = await folder(copy, { isCopy: true }).open({
      lineage: 'other',
      onError: errors.push.bind(errors),
    });
    expect([fsm.store.lineage, fsm.appliedIndex]).toEqual(['cluster', 4]);
    expect(errors).toMatchObject([{ code: 'Damaged' }]);
    await close();
  });

  it('gives snapshots that a machine in memory can restore', async () => {
    const { fsm, close } = await folder().filled(2);
    expect((await converted(fsm, machineOptions({}))).stateHash()).toBe(fsm.stateHash());
    await close();
  });

  it('writes as JSON what Avro cannot encode', async () => {
    const tables = { big: table(z.object({ id: z.string(), n: z.bigint() }), { primaryKey: 'id' }) };
    const commands = { put: commandOn(tables)(z.string(), (tx, n) => void tx.big.put({ id: n, n: BigInt(n) })) };
    const { open } = folder();
    const first = await open({ tables, commands });
    for (const [i, n] of ['1', `${2n ** 70n}`, '2'].entries())
      expect(first.fsm.apply({ index: i + 1, term: 1, data: first.fsm.encode('put', n) }).status).toBe('accepted');
    await first.close();
    const { fsm, close } = await open({ tables, commands });
    expect(fsm.stateHash()).toBe(first.fsm.stateHash());
    await close();
  });

  it('throws for every entry once the disk has failed', async () => {
    const { disk, filled } = folder();
    const { fsm, flush, close } = await filled(1, { onError: () => undefined });
    disk.faults = () => 'EIO';
    putOrder(fsm, 3, 'a');
    await expect(flush()).rejects.toMatchObject({ code: 'LogRefused' });
    expect(() => putOrder(fsm, 4, 'a')).toThrow('the folder of this node cannot be written');
    expect(fsm.appliedIndex).toBe(3);
    await expect(close()).rejects.toThrow();
  });

  it('removes what `retain` does not cover', async () => {
    const { open } = folder(undefined, { segmentBytes: 1, snapshotEvery: { batches: 1 } });
    const { fsm, flush, close } = await open({}, { batches: 3 });
    for (let index = 1; index <= 12; index++) {
      putOrder(fsm, index, 'a');
      await flush();
      await new Promise(setImmediate);
    }
    await close();
    expect(fsm.store.retainedFrom).toBeGreaterThan(1);
    expect(fsm.store.retainedFrom).toBeLessThanOrEqual(10);
  });

  it('refuses a stale projection, and appends nothing', async () => {
    const { log, open, filled } = folder();
    await (await filled(2)).close();
    await expect(open({ projections: [totals()] })).rejects.toThrow('delete the folder');
    expect((await log.inspect()).head).toBe(2);
  });
});

describe('a snapshot from elsewhere', () => {
  const other = (count: number) => {
    const fsm = buildFsm(machineOptions({ lineage: 'other' }), hosting);
    for (let index = 1; index <= count; index++) putOrder(fsm, index, 'b');
    return snapshotOf(fsm);
  };

  it('is restored in place, and indexes between it and the next entry map to its offset', async () => {
    const { disk, open, filled } = folder();
    const options = { projections: [totals()] };
    const first = await filled(2, options);
    await first.fsm.restore((await other(5)).bytes);
    putOrder(first.fsm, 9, 'c');
    await first.close();
    const { fsm, close } = await open(options);
    expect([fsm.store.lineage, fsm.store.retainedFrom, fsm.indexOf(5), fsm.offsetOf(6)]).toEqual(['other', 6, 5, 5]);
    expect([fsm.stateHash(), filesWith(disk, '<1>')]).toEqual([first.fsm.stateHash(), []]);
    await close();
  });

  it.each([0, 3])('resets a closed folder, at offset %i', async (offset) => {
    const { disk, log, filled } = folder();
    await (await filled(2)).close();
    const snapshot = await other(offset);
    await resetFolder(log, snapshot);
    expect(await newestSnapshot(log)).toEqual(snapshot.bytes);
    for (const isCopy of [true, false]) {
      const { fsm, close } = await folder(disk, { isCopy }).open();
      expect([fsm.store.lineage, fsm.store.head, fsm.store.retainedFrom]).toEqual(['other', offset, offset + 1]);
      await close();
    }
  });
});

describe('a converted state', () => {
  it('leaves old states readable that violate a new unique index', async () => {
    const { log, open } = folder();
    const first = await open();
    putOrder(first.fsm, 1, 'a');
    putOrder(first.fsm, 2, 'b');
    putOrder(first.fsm, 3, 'b', 'bob');
    const Order = t.strict({ id: t.string, customer: t.string, cents: t.Int });
    const indexes = { byCustomer: { on: ['customer'], unique: true } } as const;
    const next = machineOptions({ tables: { orders: table(Order, { primaryKey: 'id', indexes }) }, codec: avro });
    const snapshot = await snapshotOf(await converted(first.fsm, next));
    await first.close();
    await expect(saveConverted(log, { ...snapshot, offset: 2 })).rejects.toMatchObject({ code: 'OffsetInvalid' });
    await saveConverted(log, snapshot);
    const { fsm, close } = await open(next);
    using view = await fsm.store.asOf(2);
    expect(rowsIn(view, 'orders')).toMatchObject([{ customer: 'ada' }, { customer: 'ada' }]);
    await close();
  });

  it('has its new projection for a read-only store', async () => {
    const { log, open, filled } = folder();
    const first = await filled(3);
    const snapshot = await snapshotOf(await converted(first.fsm, RELEASES[1]));
    await first.close();
    await saveConverted(log, snapshot);
    const { fsm, flush, close } = await open(RELEASES[1]);
    putOrder(fsm, 7, 'b');
    await flush();
    await using reader = await openStore({ tables: { orders }, projections: [totals()], log, readOnly: true });
    expect([...reader.now().totals.scan()]).toHaveLength(2);
    await close();
  });
});

describe('deleteHistory', () => {
  it('removes values from memory and from all files, also for a follower that has yet to read them', async () => {
    const { disk, log, filled } = folder(undefined, { snapshotEvery: { batches: 2 } });
    const { fsm, deleteHistory, close } = await filled(6, { keep: 'all' });
    disk.plant('log/snapshot-0000000000000001.avro.aside', new TextEncoder().encode('<1>'));
    const follower = fsm.store.follow({ hold: true, from: 1 });
    await deleteHistory(4);
    expect([...filesWith(disk, '<1>'), ...filesWith(disk, '<2>')]).toEqual([]);
    await expect(follower.next()).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await expect(fsm.store.asOf(2)).rejects.toThrow(expect.objectContaining({ code: 'OffsetCompacted' }));
    expect(await readAt(fsm.store, 3, customerIn)).toBe('<3>');
    await deleteHistory(7);
    expect(filesWith(disk, '<5>')).toEqual([]);
    expect(JSON.stringify(fsm.store.lastBatch())).not.toContain('<5>');
    await close();
    expect(await log.verify()).toMatchObject({ isWhole: true, floor: 7, head: 6 });
  });

  it('writes nothing when it is repeated', async () => {
    const { disk, open, filled } = folder();
    const first = await filled(4);
    await first.deleteHistory(3);
    await first.close();
    const { deleteHistory, close } = await open();
    const from = disk.calls.length;
    await deleteHistory(3);
    expect(disk.calls.slice(from).filter((call) => /^(write|rename|remove)/.test(call))).toEqual([]);
    await close();
  });
});

describe('tools', () => {
  it('refuse to write to the folder of a node', async () => {
    const { log, filled } = folder();
    const { close } = await filled(1);
    const refusal = { code: 'LogRefused', reason: 'NodeFolder' };
    await expect(openStore({ tables: { orders }, log })).rejects.toMatchObject(refusal);
    await close();
    await expect(log.repair({ latest: new Date(0) })).rejects.toMatchObject(refusal);
  });

  it('follow it while its history is deleted', async () => {
    const { log, filled } = folder(undefined, { segmentBytes: 1 });
    const { fsm, flush, deleteHistory, close } = await filled(4);
    putOrder(fsm, 9, 'a');
    await flush();
    const reader = await log.follow();
    await deleteHistory(3);
    putOrder(fsm, 10, 'a');
    await flush();
    await reader.look();
    expect([reader.lineage, reader.floor, reader.head]).toEqual(['cluster', 5, 6]);
    await Promise.all([reader.close(), close()]);
  });

  it("back up a running node's folder, and restore it as a plain store that no node can open", async () => {
    const { log, planOf, filled } = folder();
    const { fsm, deleteHistory, close } = await filled(4);
    await log.updateBackup('backup');
    putOrder(fsm, 9, 'b');
    await deleteHistory(3);
    await log.updateBackup('backup');
    const restored = buildFsm(machineOptions({}), hosting);
    await restored.restore(await snapshotOfFolder(machineOptions({}), hosting, planOf('backup')));
    expect([restored.appliedIndex, restored.stateHash()]).toEqual([9, fsm.stateHash()]);
    await close();
    await planOf('copy').restore('backup', { at: 2 });
    await expect(openMachine(machineOptions({}), hosting, { log: planOf('copy') })).rejects.toMatchObject({
      code: 'LogNotEmpty',
    });
    await using store = await openStore({ tables: { orders }, log: planOf('copy') });
    expect(store.read(customerIn)).toBe('<2>');
  });
});
