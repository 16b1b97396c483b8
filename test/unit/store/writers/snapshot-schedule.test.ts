import { Readable } from 'node:stream';

import { describe, expect, it } from 'vitest';

import { SnapshotSchedule } from '../../../../src/store/writers/snapshot-schedule.js';

/** The number of appends after which a snapshot is due. */
const appendsUntilDue = (schedule: SnapshotSchedule, bytes: number) => {
  let appends = 0;
  for (; !schedule.isDue; appends++) schedule.count(1, bytes);
  return appends;
};

const limits = { bytesMin: 2 ** 18, closingBytesMin: Infinity, appendsMin: 100, appendBytes: 0 };

it('saves a snapshot when the log has grown by 4 MiB', () => {
  expect(appendsUntilDue(new SnapshotSchedule(undefined), 2 ** 14)).toBe(256);
});

it('waits for a number of appends, unless they are large', () => {
  expect(appendsUntilDue(new SnapshotSchedule(undefined, limits), 2 ** 14)).toBe(100);
  expect(appendsUntilDue(new SnapshotSchedule(undefined, limits), 2 ** 20)).toBe(8);
  expect(appendsUntilDue(new SnapshotSchedule(undefined, limits), 2)).toBe(2 ** 17);
});

it('counts the overhead of each append towards the growth of the log', () => {
  expect(appendsUntilDue(new SnapshotSchedule(undefined, { ...limits, appendBytes: 500 }), 12)).toBe(2 ** 9);
});

it('saves a snapshot as often as the caller wants', () => {
  const schedule = new SnapshotSchedule({ batches: 3 }, limits);
  expect(appendsUntilDue(schedule, 1)).toBe(3);
  schedule.startOver();
  expect(appendsUntilDue(schedule, 1)).toBe(3);
});

describe('when the store is closed', () => {
  const afterSnapshotOf = async (bytes: number) => {
    const schedule = new SnapshotSchedule(undefined);
    for await (const _ of schedule.measure(Readable.from([new Uint8Array(bytes)])));
    return schedule;
  };

  it('saves a snapshot if the log has grown by 256 KiB, and by the size of the last one', async () => {
    for (const [last, growth] of [
      [0, 2 ** 18],
      [2 ** 20, 2 ** 20],
    ] as const) {
      const schedule = await afterSnapshotOf(last);
      schedule.count(1, growth - 1);
      expect(schedule.isDueAtClose).toBe(false);
      schedule.count(1, 1);
      expect([schedule.isDueAtClose, schedule.isDue]).toEqual([true, false]);
    }
  });

  it('saves no large snapshot, which would take long', async () => {
    for (const schedule of [await afterSnapshotOf(2 ** 22), new SnapshotSchedule(undefined)]) {
      schedule.count(1, 2 ** 22);
      expect(schedule.isDueAtClose).toBe(false);
    }
  });

  it('saves none during upgrades, and none if the caller has said when to save them', () => {
    const upgrading = new SnapshotSchedule(undefined);
    upgrading.isPaused = true;
    for (const schedule of [upgrading, new SnapshotSchedule({ bytes: 1 }), new SnapshotSchedule({})]) {
      schedule.count(1, 2 ** 21);
      expect(schedule.isDueAtClose).toBe(false);
    }
  });
});

it.each([
  [4, 1024],
  [200, 4096],
])('waits longer for batches that a folder packs %i times, but not without limit', (ratio, appends) => {
  const schedule = new SnapshotSchedule(undefined);
  schedule.packingRatio = () => ratio;
  expect(appendsUntilDue(schedule, 2 ** 14)).toBe(appends);
});

it.each([
  [32, 128],
  [100, 256],
  [400, 400],
])('waits for the packed size of a snapshot of %i MiB, or for a full segment', (mebibytes, appends) => {
  const schedule = new SnapshotSchedule(undefined);
  schedule.packingRatio = () => 4;
  schedule.startAfter(0, mebibytes * 2 ** 20);
  expect(appendsUntilDue(schedule, 2 ** 20)).toBe(appends);
});
