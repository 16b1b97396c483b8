import { describe, expect, it } from 'vitest';

import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const ONLY_SYNCED = { names: 0, bytes: 0 };

describe('a power cut', () => {
  it('does not bring back entries that the file log has refused on a full disk', async () => {
    const disk = new SimulatedDisk();
    const host = new SimulatedHost();
    const log = await host.plan(disk, { segmentBytes: 10_000 }).open();
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    // The first half of the group reaches the disk.
    const next = disk.calls.length;
    disk.faults = (call, name) => {
      if (name !== 'write') return undefined;
      return call === next ? 'short' : 'ENOSPC';
    };
    await expect(log.append(bodiesAfter(1, 10), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
    host.kill();
    const reopened = await host.plan(disk.afterCrash(ONLY_SYNCED)).open();
    expect(reopened.head).toBe(1);
  });

  it('cannot leave a gap between segments, because compaction makes each removal durable before the next', async () => {
    const disk = new SimulatedDisk();
    const log = await new SimulatedHost().plan(disk, { segmentBytes: 1 }).open();
    while (log.head < 4) await log.append(bodiesAfter(log.head, 1), schemaOf('a'));
    const durableSegments: number[] = [];
    disk.faults = (_, name) => {
      const { paths } = disk.afterCrash(ONLY_SYNCED);
      if (name === 'remove') durableSegments.push(paths.filter((path) => path.startsWith('log/log-')).length);
      return undefined;
    };
    await log.compact(4);
    expect(durableSegments).toEqual([4, 3, 2]);
  });
});
