import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { collect } from '../../../support/async/async-iterables.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

/** Waits until all that is under way on a simulated disk is done. */
const settled = () => new Promise((resolve) => setTimeout(resolve, 5));

describe('fileLog', () => {
  it.each([
    [{ dir: '' }, 'dir'],
    [{ dir: 'log', fsync: 'sometimes' }, 'fsync'],
    [{ dir: 'log', fsync: { everyMs: 0 } }, 'fsync'],
    [{ dir: 'log', fsync: null }, 'fsync'],
    [{ dir: 'log', snapshotEvery: { batches: '9' } }, 'snapshotEvery.batches'],
    [{ dir: 'log', fsync: { everyMs: '5' } }, 'fsync'],
    [{ dir: 'log', fsync: { everyMs: Infinity } }, 'fsync'],
    [{ dir: 'log', fsync: { everyMs: 2 ** 31 } }, 'fsync'],
    [{ dir: 'log', segmentBytes: 0 }, 'segmentBytes'],
    [{ dir: 'log', segmentBytes: '5' }, 'segmentBytes'],
    [{ dir: 'log', keep: 'x' }, 'keep'],
    [{ dir: 'log', keep: { batches: -1 } }, 'keep.batches'],
    [{ dir: 'log', codec: {} }, 'codec'],
    [{ dir: 'log', codec: null }, 'codec'],
    [{ dir: 'log', host: null }, 'host'],
  ])('rejects %j', (options, path) => {
    expect(() => fileLog(options as never)).toThrow(expect.objectContaining({ code: 'OptionInvalid', path }) as Error);
  });

  it('exposes the options that openStore needs', () => {
    const plan = fileLog({ dir: 'log', keep: { batches: 5 }, snapshotEvery: { bytes: 100 } });
    expect(plan).toMatchObject({ dir: 'log', keep: { batches: 5 }, snapshotEvery: { bytes: 100 } });
  });
});

describe('the file log', () => {
  it('starts a new file when the schema changes, and appends to the newest one after reopening', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    for (const schema of ['a', 'a', 'b', 'b', 'a']) {
      const log = await host.plan(disk, { segmentBytes: 10_000 }).open();
      await log.append(bodiesAfter(log.head, 2), schemaOf(schema));
      await log.close();
    }
    expect(disk.paths.filter((path) => path.startsWith('log/log-'))).toEqual([
      'log/log-0000000000000001.avro',
      'log/log-0000000000000005.avro',
      'log/log-0000000000000009.avro',
    ]);
  });

  it('writes a group with one call and syncs it before resolving', async () => {
    const disk = new SimulatedDisk();
    const log = await new SimulatedHost().plan(disk, { segmentBytes: 10_000 }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    const before = disk.calls.length;
    await log.append(bodiesAfter(1, 50), schemaOf('a'));
    expect(disk.calls.slice(before)).toEqual(['write log-0000000000000001.avro', 'sync log-0000000000000001.avro']);
  });

  it('syncs all appends of an interval at once with a timed policy', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { fsync: { everyMs: 10 }, segmentBytes: 10_000 }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    await log.append(bodiesAfter(1, 1), schemaOf('a'));
    const before = disk.calls.length;
    host.fireTimers();
    host.fireTimers();
    await settled();
    expect(disk.calls.slice(before)).toEqual(['sync log-0000000000000001.avro']);
  });

  it('rejects appends after a background sync has failed', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { fsync: { everyMs: 10 } }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    disk.faults = (_, name) => (name === 'sync' ? 'EIO' : undefined);
    host.fireTimers();
    await settled();
    await expect(log.append(bodiesAfter(1, 1), schemaOf('a'))).rejects.toMatchObject({
      code: 'LogRefused',
      cause: { code: 'EIO' },
    });
    expect(await collect(log.read(1))).toHaveLength(1);
  });

  it('rejects with LogRefused if the disk is full and the write could be undone', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk).open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    const { length } = disk.bytesOf('log/log-0000000000000001.avro');
    disk.faults = (_, name) => (name === 'write' ? 'ENOSPC' : undefined);
    await expect(log.append(bodiesAfter(2, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
    expect(disk.bytesOf('log/log-0000000000000001.avro')).toHaveLength(length);
  });

  it('rejects with OutcomeUnknown if a write cannot be undone, or a sync failed', async () => {
    for (const failing of [['write', 'truncate'], ['sync']]) {
      const disk = new SimulatedDisk();
      const log = await new SimulatedHost().plan(disk).open();
      await log.append(bodiesAfter(0, 2), schemaOf('a'));
      disk.faults = (_, name) => (failing.includes(name) ? 'EIO' : undefined);
      await expect(log.append(bodiesAfter(2, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'OutcomeUnknown' });
      disk.faults = () => undefined;
      await expect(log.append(bodiesAfter(2, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
      expect(log.head).toBe(2);
    }
  });

  it('rejects an append that needs a new file if the previous one cannot be synced', async () => {
    const disk = new SimulatedDisk();
    const log = await new SimulatedHost().plan(disk, { fsync: 'never' }).open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    disk.faults = (_, name) => (name === 'sync' ? 'EIO' : undefined);
    await expect(log.append(bodiesAfter(2, 1), schemaOf('b'))).rejects.toMatchObject({
      code: 'LogRefused',
      cause: { code: 'EIO' },
    });
  });

  it('rejects with OutcomeUnknown if a background sync fails during an append', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { fsync: { everyMs: 5 } }).open();
    const errors: unknown[] = [];
    log.onFailure((error) => errors.push(error));
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    disk.faults = (_, name) => (name === 'sync' ? 'EIO' : undefined);
    host.fireTimers();
    await expect(log.append(bodiesAfter(2, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect([errors.length, log.head]).toEqual([1, 2]);
  });

  it('reports a failed sync when a snapshot is saved and when the log is closed', async () => {
    const disk = new SimulatedDisk();
    const log = await new SimulatedHost().plan(disk, { fsync: 'never' }).open();
    const errors: unknown[] = [];
    log.onFailure((error) => errors.push(error));
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    disk.faults = (_, name, path) => (name === 'sync' && path.includes('log-0') ? 'EIO' : undefined);
    const saved = log.shelf.save(2, (async function* () {})());
    await expect(saved).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect(errors).toMatchObject([{ code: 'OutcomeUnknown' }]);
    await expect(log.close()).rejects.toMatchObject({ code: 'LogRefused', cause: { code: 'EIO' } });
  });

  it('keeps its lineage after a crash only if every append was synced', async () => {
    for (const [fsync, isKept] of [
      ['always', true],
      ['never', false],
    ] as const) {
      const disk = new SimulatedDisk();
      const host = new SimulatedHost();
      const log = await host.plan(disk, { fsync }).open();
      await log.append(bodiesAfter(0, 2), schemaOf('a'));
      host.kill();
      const again = await host.plan(disk, { fsync }).open();
      expect(again.lineage === log.lineage).toBe(isKept);
    }
  });

  it('syncs the folder after a crash, so that new files are durable', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk).open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    disk.faults = (_, name) => (name === 'syncDir' ? 'crash' : undefined);
    await expect(log.append(bodiesAfter(2, 1), schemaOf('b'))).rejects.toThrow();
    host.kill();
    const again = await host.plan(disk.afterKill()).open();
    await again.append(bodiesAfter(2, 1), schemaOf('b'));
    host.kill();
    const after = await host.plan(disk.afterCrash({ names: 0, bytes: 0 })).open();
    expect(after.head).toBe(3);
  });

  it('rejects a file of another format and changes nothing', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const other = new TextEncoder().encode('something else that is no Avro file');
    disk.replaceFile('log/log-0000000000000001.avro', other);
    await expect(host.plan(disk).open()).rejects.toMatchObject({
      code: 'FormatUnknown',
      file: 'log/log-0000000000000001.avro',
    });
    expect(disk.bytesOf('log/log-0000000000000001.avro')).toEqual(other);
  });
});

describe('compaction', () => {
  it('first removes files that it could not remove before, so that no gap is left', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { segmentBytes: 1 }).open();
    for (const schema of ['a', 'b', 'a', 'b']) await log.append(bodiesAfter(log.head, 2), schemaOf(schema));
    disk.faults = (_, name) => (name === 'remove' ? 'EIO' : undefined);
    await expect(log.compact(3)).rejects.toMatchObject({ code: 'LogRefused' });
    disk.faults = () => undefined;
    await log.compact(5);
    expect(disk.paths.filter((path) => path.startsWith('log/log-'))).toEqual([
      'log/log-0000000000000005.avro',
      'log/log-0000000000000007.avro',
    ]);
    host.kill();
    const again = await host.plan(disk.afterCrash(disk.unsynced)).open();
    expect([again.floor, again.head]).toEqual([5, 8]);
  });
});

describe('recovery', () => {
  it('truncates again if the sync after truncating failed before', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { segmentBytes: 10_000 }).open();
    await log.append(bodiesAfter(0, 2), schemaOf('a'));
    const [path] = disk.paths.filter((name) => name.startsWith('log/log-'));
    const whole = disk.bytesOf(path!);
    const torn = disk.copy();
    torn.replaceFile(path!, Uint8Array.from([...whole, 4, 80, 1, 2]));
    host.kill();
    torn.faults = (_, name, of) => (name === 'sync' && of === path ? 'EIO' : undefined);
    await expect(host.plan(torn).open()).rejects.toMatchObject({ code: 'LogRefused' });
    torn.faults = () => undefined;
    const mended = await host.plan(torn).open();
    expect(mended.head).toBe(2);
    expect(torn.afterCrash({ names: 0, bytes: 0 }).bytesOf(path!)).toEqual(whole);
    await mended.close();
  });
});
