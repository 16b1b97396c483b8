import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

/** The names in the folder that end as those of files in the making. */
const unfinished = async (disk: SimulatedDisk): Promise<readonly string[]> =>
  (await disk.list('log')).filter((name) => name.endsWith('.tmp'));

describe('a full disk', () => {
  it('fails a transaction for good, since the store must be opened again', async () => {
    const disk = new SimulatedDisk();
    const store = await openStore({ tables, log: new SimulatedHost().plan(disk, { segmentBytes: 1 }), onError() {} });
    const put = (id: string) => store.transact((tx) => tx.notes.put({ id, text: '' }));
    await put('a');
    disk.faults = (_, name, path) => (name === 'write' && /2\.avro\..*tmp$/.test(path) ? 'ENOSPC' : undefined);
    await expect(put('b')).rejects.toMatchObject({ code: 'LogRefused', isRetryable: false });
    await store.close();
  });

  it.each(['write', 'sync', 'rename'])(
    'during a snapshot (%s) leaves no partial file, and does not stop transactions',
    async (call) => {
      const disk = new SimulatedDisk();
      const host = new SimulatedHost();
      const errors: unknown[] = [];
      const log = host.plan(disk, { snapshotEvery: { batches: 5 }, keep: { batches: 1 } });
      const store = await openStore({ tables, log, retain: { batches: 1 }, onError: (error) => errors.push(error) });
      disk.faults = (_, name, path) => (name === call && path.includes('snapshot-') ? 'ENOSPC' : undefined);
      const put = (n: number) => store.transact((tx) => tx.notes.put({ id: `${n % 7}`, text: `${n} `.repeat(200) }));
      for (let n = 1; n <= 20; n++) await put(n);
      await expect.poll(() => errors.length).toBeGreaterThan(0);
      await expect(store.saveSnapshot()).rejects.toMatchObject({ code: 'LogRefused', cause: { code: 'ENOSPC' } });
      expect(errors.splice(0)[0]).toMatchObject({ code: 'LogRefused', cause: { code: 'ENOSPC' } });
      expect(await unfinished(disk)).toEqual([]);
      expect(store.holders()).toEqual([]);
      disk.faults = () => undefined;
      await put(21);
      await store.saveSnapshot();
      await store.saveSnapshot();
      await store.close();
      const again = await openStore({ tables, log, retain: 'all' });
      expect([again.head, again.now().notes.size]).toEqual([21, 7]);
      await again.close();
    },
  );

  it('leaves old segments intact during compaction, and they are removed later', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { segmentBytes: 1 }).open();
    for (let n = 0; n < 6; n++) await log.append(bodiesAfter(n, 1), schemaOf(n % 2 === 0 ? 'a' : 'b'));
    let removals = 0;
    disk.faults = (_, name) => (name === 'remove' && ++removals > 2 ? 'ENOSPC' : undefined);
    await expect(log.compact(6)).rejects.toMatchObject({ code: 'LogRefused', cause: { code: 'ENOSPC' } });
    host.kill();
    disk.faults = () => undefined;
    const after = await host.plan(disk).open();
    expect([after.floor, after.head]).toEqual([3, 6]);
    await after.compact(6);
    expect([after.floor, after.head]).toEqual([6, 6]);
    await after.close();
    expect(await host.plan(disk).verify()).toMatchObject({ isWhole: true, floor: 6 });
  });

  it('rejects an append that needs a new segment, and leaves no file', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { segmentBytes: 1 }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    disk.faults = (_, name, path) => (name === 'write' && /2\.avro\..*tmp$/.test(path) ? 'ENOSPC' : undefined);
    const refusal = { code: 'LogRefused', isRetryable: false };
    await expect(log.append(bodiesAfter(1, 1), schemaOf('a'))).rejects.toMatchObject(refusal);
    expect(await unfinished(disk)).toEqual([]);
    disk.faults = () => undefined;
    await log.close();
    const after = await host.plan(disk).open();
    await after.append(bodiesAfter(1, 1), schemaOf('a'));
    await after.close();
  });

  it('does not keep the lock: the same process can open the log again', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk).open();
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    // No new file can be created, but existing ones can be overwritten.
    disk.faults = (_, name, path) => (name === 'link' || path.endsWith('.tmp') ? 'ENOSPC' : undefined);
    await expect(log.close()).rejects.toMatchObject({ code: 'LogRefused', cause: { code: 'ENOSPC' } });
    disk.faults = () => undefined;
    const reopened = await host.plan(disk).open();
    expect(reopened.head).toBe(3);
    await reopened.close();
  });
});

describe('an unreadable disk', () => {
  it('is reported with the file and byte', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk).open();
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    await log.close();
    for (const nth of [1, 2]) {
      let reads = 0;
      const isIt = (name: string, path: string): boolean =>
        name === 'read' && path.endsWith('log-0000000000000001.avro') && ++reads === nth;
      disk.faults = (_, name, path) => (isIt(name, path) ? 'EIO' : undefined);
      await expect(host.plan(disk).open()).rejects.toMatchObject({
        code: 'Damaged',
        file: 'log/log-0000000000000001.avro',
        byte: expect.any(Number) as number,
        cause: { code: 'EIO' },
      });
    }
    disk.faults = () => undefined;
    expect((await host.plan(disk).open()).head).toBe(3);
  });
});
