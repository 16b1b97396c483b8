import { beforeEach, describe, expect, it } from 'vitest';

import { idsIn, openPeople } from '../../../../support/logs/backups.js';
import { SimulatedDisk, withReader, type System } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { packAllUpdates } from '../../../../support/logs/small-thresholds.js';

beforeEach(packAllUpdates);

const host = new SimulatedHost();
const update = (disk: SimulatedDisk) => host.fireTimersUntil(host.plan(disk).updateBackup('backup'));
const verify = (disk: SimulatedDisk) => host.plan(disk, { dir: 'backup' }).verify();

const SITUATIONS = ['no backup', 'new batches', 'a backup without batches', 'an erasure'] as const;

async function prepare(situation: (typeof SITUATIONS)[number], system?: System): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk(system);
  await using program = await openPeople(host.plan(disk, { segmentBytes: 2 ** 20 }));
  const { store, add } = program;
  await add(2);
  await store.saveSnapshot();
  if (situation === 'a backup without batches') await store.restore(await store.snapshot().toBytes());
  if (situation !== 'no backup') await update(disk);
  await add(2);
  if (situation === 'an erasure') await store.erase({ table: 'people', key: 1 });
  await store.saveSnapshot();
  return disk;
}

async function restoredIds(from: SimulatedDisk): Promise<readonly number[]> {
  const plan = host.plan(from.copy(), { dir: 'restored' });
  await host.fireTimersUntil(plan.restore('backup'));
  return idsIn(plan);
}

const FAILURES = {
  'a kill': ['crash', (disk: SimulatedDisk) => disk.afterKill()],
  'a power cut': ['crash', (disk: SimulatedDisk) => disk.afterCrash({ names: 0, bytes: 0 })],
  'a power cut that keeps names': ['crash', (disk: SimulatedDisk) => disk.afterCrash({ names: Infinity, bytes: 9 })],
  'a full disk': ['ENOSPC', (disk: SimulatedDisk) => disk.afterKill()],
} as const;

const CASES = [
  ...SITUATIONS.map((situation) => [situation, 'linux'] as const),
  ['new batches', 'windows'],
  ['an erasure', 'windows'],
] as const;

/** In `npm run test:long -- crash`, each step meets every failure. Otherwise, the failures take turns. */
const isLongRun = process.env['MEMOIR_ROUNDS'] !== undefined;

describe.each(CASES)('an update that finds %s, on %s', (situation, system) => {
  const latest = situation === 'an erasure' ? [2, 3, 4] : [1, 2, 3, 4];

  // On Windows, an update has more steps. These failures stop it between any two of them.
  const failures = Object.entries(FAILURES).filter(([name]) => system === 'linux' || /kill|keeps names/.test(name));

  it.each(failures)('survives %s at any step', async (failure, [fault, restart]) => {
    const prepared = await prepare(situation, system);
    const undisturbed = withReader(prepared.copy());
    await update(undisturbed);
    expect(await restoredIds(undisturbed.afterCrash({ names: 0, bytes: 0 }))).toEqual(latest);
    const changing = [...undisturbed.calls.entries()].filter(([, call]) => !/^(?:read|size|list) /.test(call));
    const steps = changing.filter((_, i) => isLongRun || failures[i % failures.length]![0] === failure);
    for (const [step, call] of steps) {
      const failing = withReader(prepared.copy());
      failing.faults = (number) => (number === step ? fault : undefined);
      await update(failing).catch(() => undefined);
      host.kill();
      const disk = restart(failing);
      const left = situation === 'no backup' ? latest : await restoredIds(disk);
      expect([[1, 2], latest]).toContainEqual(left);
      await update(disk);
      expect([call, await restoredIds(disk)]).toEqual([call, latest]);
      expect(disk.paths.filter((path) => /^backup\/.*(?:tmp|next|replaced)/.test(path))).toEqual([]);
      const hasValue = disk.paths.some((path) => Buffer.from(disk.bytesOf(path)).includes('Person 1.'));
      expect(hasValue).toBe(situation !== 'an erasure');
    }
  });
});

it.each(['new batches', 'an erasure'] as const)(
  'restores and verifies at every step of an update with %s',
  async (situation) => {
    const prepared = await prepare(situation);
    const undisturbed = prepared.copy();
    await update(undisturbed);
    for (const step of undisturbed.calls.keys()) {
      const disk = prepared.copy();
      const reached = new Promise<void>((resolve) => {
        disk.faults = (number): undefined => {
          if (number === step) resolve();
        };
      });
      const restore = async (dir: string, at?: number) => {
        await reached;
        return (await host.plan(disk, { dir }).restore('backup', { at })).head;
      };
      const [{ head }, whole, past, report] = await host.fireTimersUntil(
        Promise.all([update(disk), restore('whole'), restore('past', 2), reached.then(() => verify(disk))]),
      );
      expect([2, head]).toContain(whole);
      expect(past).toBe(2);
      expect([step, report.isWhole]).toEqual([step, true]);
      expect([2, head]).toContain(report.head);
    }
  },
);

it('refuses to verify a backup whose replacement was interrupted', async () => {
  const disk = await prepare('an erasure');
  await disk.makeDir('backup/backup-next');
  await disk.link('backup/clean', 'backup/backup-next/clean');
  await expect(host.fireTimersUntil(verify(disk))).rejects.toThrow('are being replaced');
});

it('reports on a folder whose erasure was interrupted', async () => {
  const disk = await prepare('new batches');
  const replacement = `backup/replace-${'0'.repeat(32)}`;
  await disk.makeDir(replacement);
  await disk.link('backup/clean', `${replacement}/clean`);
  expect(await host.fireTimersUntil(verify(disk))).toMatchObject({ head: 2 });
});
