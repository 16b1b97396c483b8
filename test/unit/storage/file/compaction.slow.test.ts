import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';

import { SimulatedDisk, type System } from '../../../support/logs/simulated-disk.js';
import { SimulatedFolder } from '../../../support/logs/simulated-folder.js';

/** Eight batches in a segment each, with snapshots of the offsets 4 and 6. The writer was killed. */
async function written(system?: System): Promise<SimulatedFolder> {
  const folder = new SimulatedFolder(new SimulatedDisk(system));
  await using program = await folder.open();
  for (const count of [4, 2, 2]) {
    await program.add(count, 'N'.repeat(3000));
    if (program.store.head < 8) await program.store.saveSnapshot();
  }
  return folder.copy();
}

/** Compacts on a disk that stays full, because others take what is freed. */
async function compactWhenFull({ disk, log }: SimulatedFolder, keep = 0, ignoreConsumers = false) {
  const { faults } = disk;
  const needsSpace = (call: string, path: string): boolean =>
    ['write', 'link', 'makeDir'].includes(call) || (call === 'open' && path.endsWith('.tmp'));
  disk.faults = (number, call, path) => faults(number, call, path) ?? (needsSpace(call, path) ? 'ENOSPC' : undefined);
  return log.compact({ keep, ignoreConsumers }).finally(() => (disk.faults = faults));
}

it('keeps the newest batches, and those that snapshots and consumers need', async () => {
  const folder = await written();
  expect(await compactWhenFull(folder.copy())).toEqual({ floor: 5, head: 8 });
  expect(await compactWhenFull(folder.copy(), 6)).toEqual({ floor: 3, head: 8 });
  expect(await compactWhenFull(folder.copy(), 100)).toEqual({ floor: 1, head: 8 });
  const log = await folder.log.open();
  await log.positions!.save([{ name: 'mail', lineage: log.lineage, offset: 1, maxBytes: 1e9, maxAgeMs: 1e9 }]);
  await log.close();
  expect(await compactWhenFull(folder)).toEqual({ floor: 2, head: 8, heldBy: ['mail'] });
  expect(await compactWhenFull(folder, 0, true)).toEqual({ floor: 5, head: 8 });
  await using program = await folder.open({ environment: 'test' });
  expect(program.store.now().people.size).toBe(8);
  const next = async () => firstValueFrom(program.store.changes({ name: 'mail', from: 'now' }));
  await expect(next()).rejects.toMatchObject({ code: 'OffsetCompacted' });
});

it('deletes nothing without an intact snapshot, for a wrong limit, or in the folder of a node', async () => {
  const folder = await written();
  await expect(compactWhenFull(folder, -1)).rejects.toMatchObject({ code: 'OptionInvalid' });
  for (const path of folder.paths('snapshot-')) folder.flip(path);
  await expect(compactWhenFull(folder)).rejects.toMatchObject({ code: 'SnapshotMissing' });
  folder.disk.plant('log/memoir-node', new Uint8Array(0));
  await expect(compactWhenFull(folder)).rejects.toMatchObject({ reason: 'NodeFolder' });
  expect(await folder.batches()).toHaveLength(8);
});

it('refuses a folder that is open, and stops when a process takes the lock', async () => {
  const folder = await written();
  const { disk } = folder;
  const log = await folder.log.open();
  await expect(compactWhenFull(folder)).rejects.toMatchObject({ code: 'LogLocked' });
  await log.close();
  disk.faults = (_, call, path) => {
    if (call === 'remove' && path.endsWith('.avro')) disk.plant('log/lock-9', new Uint8Array(0));
    return undefined;
  };
  await expect(compactWhenFull(folder)).rejects.toMatchObject({ code: 'LogLocked' });
  expect(await folder.batches()).toHaveLength(7);
});

it.each([
  ['crash', 'full', 'linux'],
  ['crash', 'full', 'windows'],
  ['crash', 'free', 'linux'],
  ['EIO', 'full', 'linux'],
  ['ENOSPC', 'free', 'linux'],
] as const)('keeps needed batches after the fault %s at any step, on a %s disk of %s', async (fault, space, system) => {
  const folder = await written(system);
  const kept = (await folder.batches()).slice(-5);
  const compact = (one: SimulatedFolder) => (space === 'full' ? compactWhenFull(one, 5) : one.log.compact({ keep: 5 }));
  for await (const left of folder.interrupted(fault, compact)) {
    expect(await left.log.verify()).toMatchObject({ isWhole: true, head: 8 });
    await left.host.fireTimersUntil(compact(left));
    expect(await left.batches()).toEqual(kept);
  }
});
