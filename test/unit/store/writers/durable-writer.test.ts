import * as t from 'io-ts';
import { beforeEach, describe, expect, it } from 'vitest';

import { openStore, table } from '../../../../src/entries/index.js';
import type { FileLogOptions } from '../../../../src/entries/log-file.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const tables = { notes: table(t.strict({ id: t.string, text: t.string }), { primaryKey: 'id' }) };

let disk: SimulatedDisk;
let host: SimulatedHost;
let errors: unknown[];
beforeEach(() => {
  disk = new SimulatedDisk();
  host = new SimulatedHost();
  errors = [];
});

const open = (options: Partial<FileLogOptions> = {}) =>
  openStore({ tables, log: host.plan(disk, options), onError: (error) => errors.push(error) });
type Store = Awaited<ReturnType<typeof open>>;

/** Replaces one row, so that the log grows, and snapshots do not. */
const write = async (store: Store, kib: number) => {
  for (let n = 0; n < kib / 32; n++)
    await store.transact((tx) => tx.notes.put({ id: 'a', text: `${store.head}`.padEnd(2 ** 14) }));
};
const snapshots = async () => (await disk.list('log')).filter((name) => name.startsWith('snapshot-'));

describe('closing a store', () => {
  it('saves a snapshot if the log has grown by 256 KiB, counted across restarts', async () => {
    const counts: number[] = [];
    for (let life = 0; life < 6; life++) {
      const store = await open();
      expect(store.now().notes.size).toBe(life === 0 ? 0 : 1);
      await write(store, 128);
      await store.close();
      counts.push((await snapshots()).length);
    }
    expect(counts).toEqual([0, 0, 1, 1, 2, 2]);
    expect(errors).toEqual([]);
  });

  it('saves none if the caller has said when to save them', async () => {
    const store = await open({ snapshotEvery: { batches: 1000 } });
    await write(store, 1024);
    await store.close();
    expect(await snapshots()).toEqual([]);
  });

  it('waits for a snapshot that is being saved, and saves no other', async () => {
    const store = await open();
    await write(store, 1024);
    const saved = store.saveSnapshot();
    await store.close();
    expect(await snapshots()).toHaveLength(1);
    expect(await saved).toBe(store.head);
  });

  it('reports a snapshot that cannot be saved, and ends as usual', async () => {
    const store = await open();
    await write(store, 512);
    disk.faults = (_, name, path) => (name === 'write' && path.includes('snapshot-') ? 'ENOSPC' : undefined);
    await store.close();
    expect(errors).toMatchObject([{ code: 'LogRefused', cause: { code: 'ENOSPC' } }]);
    const again = await open();
    expect([again.head, again.now().notes.size]).toEqual([16, 1]);
    await again.close();
  });

  it('writes nothing to a folder that another process has taken over, and reports that once', async () => {
    const store = await open();
    await write(store, 512);
    const next = await host.plan(disk, { takeOver: true }).open();
    const files = await disk.list('log');
    await store.close();
    expect(await disk.list('log')).toEqual(files);
    expect(errors).toMatchObject([{ code: 'LogRefused' }]);
    await next.close();
  });

  it('saves none if the log has failed', async () => {
    const store = await open();
    await write(store, 512);
    disk.faults = (_, name, path) => (name === 'write' && path.includes('log-') ? 'ENOSPC' : undefined);
    await expect(write(store, 32)).rejects.toMatchObject({ code: 'LogRefused' });
    disk.faults = () => undefined;
    await store.close();
    expect([await snapshots(), errors]).toEqual([[], []]);
  });
});

describe('closing a store that was opened with standby', () => {
  const openWithStandby = (options: Partial<FileLogOptions> = {}) =>
    openStore({ tables, log: host.plan(disk, options), standby: true, onError: (error) => errors.push(error) });
  const filesOf = async (kind: string) => (await disk.list('log')).filter((name) => name.startsWith(kind));

  it('saves neither a snapshot nor an index, and loses nothing', async () => {
    const store = await openWithStandby({ segmentBytes: 2 ** 26 });
    await write(store, 1024);
    const last = store.transact((tx) => tx.notes.put({ id: 'b', text: 'pending' }));
    await store.close();
    expect([await snapshots(), await filesOf('index-'), await filesOf('clean')]).toEqual([[], [], ['clean']]);
    const again = await open({ segmentBytes: 2 ** 26 });
    expect([again.head, again.now().notes.size]).toEqual([(await last).offset, 2]);
    await write(again, 32);
    await again.close();
    expect([(await snapshots()).length, (await filesOf('index-')).length, errors]).toEqual([1, 1, []]);
  });

  it.each(['open', 'write'])('abandons a scheduled snapshot at its first %s, without an error', async (method) => {
    const store = await openWithStandby({ snapshotEvery: { batches: 1 } });
    const closed = new Promise<void>((resolve) => {
      disk.faults = (_, name, path) => {
        if (name === method && path.includes('snapshot-')) resolve(store.close());
        return undefined;
      };
    });
    await store.transact((tx) => {
      for (let i = 0; i < 100; i++) tx.notes.put({ id: `${i}`, text: `${i}`.padEnd(2 ** 14) });
    });
    await closed;
    expect([await snapshots(), errors]).toEqual([[], []]);
    disk.faults = () => undefined;
    const again = await open();
    expect(again.now().notes.size).toBe(100);
    await again.close();
  });

  it('waits for a snapshot that the program has asked for', async () => {
    const store = await openWithStandby();
    await write(store, 64);
    const saved = store.saveSnapshot();
    await store.close();
    expect([await saved, (await snapshots()).length]).toEqual([store.head, 1]);
  });

  it('still deletes the batches that compact has dropped', async () => {
    const store = await openWithStandby();
    await write(store, 128);
    await store.saveSnapshot();
    await write(store, 32);
    store.compact(store.head);
    await store.close();
    const again = await open();
    expect(again.retainedFrom).toBeGreaterThan(1);
    await again.close();
  });
});
