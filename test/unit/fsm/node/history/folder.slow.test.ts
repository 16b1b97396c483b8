import { firstValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';

import { openStore, readAt } from '../../../../../src/entries/index.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { batchCluster, tables, type BatchNode, type Db } from '../../../../support/state-machines/batch-nodes.js';
import { whenWritten } from '../../../../support/state-machines/written-folder.js';

const rename = (node: BatchNode, n: number) => node.run('add', { id: 'a', name: `<${n}>` });
const nameIn = (db: Db) => db.people.get('a')?.name as string;

function folder(logOptions: object = {}) {
  const world = batchCluster({ keep: { batches: 2 } });
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  const planOf = (dir: string, on = disk, more = {}) =>
    host.plan(on, { dir, segmentBytes: 2 ** 20, ...logOptions, ...more });
  const log = planOf('log');
  const open = (options: object = {}) => world.open('a', { log, ...options });
  /** Opens the node, and gives one person the names `<1>`, `<2>`, … */
  const filled = async (count: number, options?: object) => {
    const node = await open(options);
    for (let n = 1; n <= count; n++) await rename(node, n);
    await whenWritten(node, log);
    return node;
  };
  const filesWith = (text: string) => disk.paths.filter((path) => Buffer.from(disk.bytesOf(path)).includes(text));
  return { disk, log, planOf, open, filled, filesWith, errors: world.errors };
}

describe('the folder of a node', () => {
  it('gets its batches after their commands, and they stay readable meanwhile', async () => {
    const { log, filled } = folder();
    const node = await filled(1);
    await Promise.all([2, 3, 4, 5, 6, 7].map((n) => rename(node, n)));
    expect(await readAt(node.store, 2, nameIn)).toBe('<2>');
    await whenWritten(node, log);
  });

  it('has the history after a restart', async () => {
    const { open, filled } = folder({ snapshotEvery: { batches: 3 } });
    await (await filled(6)).close();
    const node = await open();
    expect(await firstValueFrom(node.store.changes({ from: 0 }).pipe(take(6), toArray()))).toHaveLength(6);
    using fork = await node.store.fork({ at: 2 });
    expect(fork.read(nameIn)).toBe('<2>');
    expect(await node.watch(nameIn, { since: 3 })).toMatchObject({ index: 6, value: '<6>' });
  });

  it('keeps its lineage in a copy that has lost its tail, and gets the lost batches again', async () => {
    const { disk, planOf, open, filled, errors } = folder();
    const first = await filled(3);
    await first.close();
    const copy = disk.copy();
    const path = copy.paths.find((name) => name.includes('/log-'))!;
    copy.replaceFile(path, copy.bytesOf(path).slice(0, -30));
    const node = await open({ log: planOf('log', copy, { isCopy: true }) });
    expect([await node.read(nameIn), node.store.lineage]).toEqual(['<3>', first.store.lineage]);
    expect(errors).toMatchObject([{ code: 'Damaged' }]);
  });

  it('halts its node once the disk has failed', async () => {
    const { disk, filled } = folder();
    const node = await filled(1);
    disk.faults = () => 'EIO';
    await rename(node, 2);
    await expect.poll(() => node.status().halted).toContain('the folder of this node cannot be written');
    await expect(rename(node, 3)).rejects.toMatchObject({ reason: 'NodeHalted' });
    await expect(node.close()).rejects.toThrow();
  });

  it('removes what `retain` does not cover', async () => {
    const { log, open } = folder({ segmentBytes: 1, snapshotEvery: { batches: 1 } });
    const node = await open({ retain: { batches: 3 } });
    for (let n = 1; n <= 12; n++) await rename(node, n).then(() => whenWritten(node, log));
    await node.close();
    expect(node.store.retainedFrom).toBeGreaterThan(1);
    expect(node.store.retainedFrom).toBeLessThanOrEqual(10);
  });
});

describe('deleteHistory', () => {
  it('removes values from memory and from all files, also for a reader that has yet to get them', async () => {
    const { disk, log, filled, filesWith } = folder({ snapshotEvery: { batches: 2 } });
    const node = await filled(6, { keep: 'all' });
    const { store } = node;
    disk.plant('log/snapshot-0000000000000001.avro.aside', new TextEncoder().encode('<1>'));
    const reader = store.follow({ hold: true, from: 1 });
    await node.deleteHistory(3);
    expect([...filesWith('<1>'), ...filesWith('<2>')]).toEqual([]);
    await expect(reader.next()).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await expect(store.asOf(2)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    expect(await readAt(store, 3, nameIn)).toBe('<3>');
    await node.deleteHistory(6);
    expect(filesWith('<5>')).toEqual([]);
    expect(JSON.stringify(store.lastBatch())).not.toContain('<5>');
    await node.close();
    expect(await log.verify()).toMatchObject({ isWhole: true, floor: 7, head: 6 });
  });

  it('writes nothing when it is repeated', async () => {
    const { disk, open, filled } = folder();
    const first = await filled(4);
    await first.deleteHistory(2);
    await first.close();
    const node = await open();
    const from = disk.calls.length;
    await node.deleteHistory(2);
    expect(disk.calls.slice(from).filter((call) => /^(write|rename|remove)/.test(call))).toEqual([]);
  });
});

describe('tools', () => {
  it('refuse to write to the folder of a node', async () => {
    const { log, filled } = folder();
    const node = await filled(1);
    const refusal = { code: 'LogRefused', reason: 'NodeFolder' };
    await expect(openStore({ tables, log })).rejects.toMatchObject(refusal);
    await node.close();
    await expect(log.repair({ latest: new Date(0) })).rejects.toMatchObject(refusal);
  });

  it('follow it while its history is deleted', async () => {
    const { log, filled } = folder({ segmentBytes: 1 });
    const node = await filled(4);
    await rename(node, 5).then(() => whenWritten(node, log));
    const reader = await log.follow();
    await node.deleteHistory(4);
    await rename(node, 6).then(() => whenWritten(node, log));
    await reader.look();
    expect([reader.lineage, reader.floor, reader.head]).toEqual([node.store.lineage, 5, 6]);
    await reader.close();
  });

  it("back up a running node's folder, and restore it as a plain store that no node can open", async () => {
    const { log, planOf, open, filled } = folder();
    const node = await filled(4);
    await log.updateBackup('backup');
    await rename(node, 5);
    await node.deleteHistory(2);
    await log.updateBackup('backup');
    await node.close();
    await planOf('copy').restore('backup', { at: 2 });
    await expect(open({ log: planOf('copy') })).rejects.toMatchObject({ code: 'LogNotEmpty' });
    await using store = await openStore({ tables, log: planOf('copy'), readOnly: true });
    expect(store.read(nameIn)).toBe('<2>');
  });
});
