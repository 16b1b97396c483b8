import { describe, expect, it } from 'vitest';

import { readAt } from '../../../../../src/entries/index.js';
import { openMachine } from '../../../../../src/fsm/folder/machine-folder.js';
import { copyHistory, nodeFolderOf } from '../../../../../src/store/facade.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import {
  hosting,
  machineOptions,
  putOrder,
  rowsIn,
  snapshotOf,
} from '../../../../support/state-machines/folder-machine.js';

/** The batch at each offset sets the customer of one order to the lineage and that offset. */
interface History {
  readonly lineage: string;
  readonly floor: number;
  readonly head: number;
}

const history = (floor: number, head: number, lineage = 'cluster'): History => ({ lineage, floor, head });

const COPIES = [
  { kind: 'appends', own: history(1, 3), leaders: history(1, 8) },
  { kind: 'appends to a log without batches', own: history(4, 3), leaders: history(4, 8) },
  { kind: 'replaces an earlier history', own: history(1, 3), leaders: history(6, 8) },
  { kind: 'replaces a longer history of another lineage', own: history(1, 9, 'other'), leaders: history(1, 8) },
];

async function open(host: SimulatedHost, disk: SimulatedDisk, lineage = 'unused') {
  const log = host.plan(disk, { segmentBytes: 2 ** 20 });
  const errors: unknown[] = [];
  const options = machineOptions({ lineage, keep: { batches: 1 }, onError: (error: unknown) => errors.push(error) });
  await host.fireTimersUntil(nodeFolderOf(log).finishHistory());
  return { ...(await host.fireTimersUntil(openMachine(options, hosting, { log }))), log, errors };
}

async function filled(host: SimulatedHost, disk: SimulatedDisk, { lineage, floor, head }: History) {
  const machine = await open(host, disk, lineage);
  for (let offset = 1; offset <= head; offset++) {
    putOrder(machine.fsm, offset, 'a', `${lineage} ${offset}`);
    if (offset % 3 === 0) await machine.folder!.saveSnapshot();
  }
  await machine.deleteHistory(floor);
  await machine.flush();
  return machine;
}

/** Checks that a folder opens without a repair, has all its states, and takes another batch. */
async function historyOn(host: SimulatedHost, disk: SimulatedDisk): Promise<History> {
  host.kill();
  const { fsm, log, errors, close } = await open(host, disk);
  const { lineage, retainedFrom: floor, head } = fsm.store;
  putOrder(fsm, head + 1, 'a', `${lineage} ${head + 1}`);
  for (let offset = Math.max(1, floor - 1); offset <= head + 1; offset++)
    expect(await readAt(fsm.store, offset, (db) => rowsIn(db, 'orders')[0]!['customer'])).toBe(`${lineage} ${offset}`);
  await close();
  expect(await log.verify()).toMatchObject({ isWhole: true, head: head + 1 });
  expect([errors, disk.paths.filter((path) => path.includes('history'))]).toEqual([[], []]);
  return { lineage, floor, head };
}

describe('a crash at any step of a copy of the history', () => {
  it.each(COPIES)('leaves the old history or the new one, if the copy $kind', async ({ own, leaders }) => {
    const leader = await filled(new SimulatedHost(), new SimulatedDisk(), leaders);
    const head = own.lineage === leaders.lineage ? own.head : 0;
    const copy = { source: leader.folder!.history, end: await snapshotOf(leader.fsm), head };
    const phases = new Set<string>();
    const checked = new Set<string>();
    for (let step = 0; !phases.has('done'); step++) {
      const host = new SimulatedHost();
      const disk = new SimulatedDisk();
      const { folder, log, close } = await filled(host, disk, own);
      let left = step;
      let phase = 'staging';
      // A crash before a read leaves the same files as one before the next change.
      disk.faults = (_, name) => (!['read', 'size', 'list'].includes(name) && left-- === 0 ? 'crash' : undefined);
      try {
        const staged = await copyHistory({ ...copy, stage: folder!.stageHistory });
        phase = 'committing';
        await staged.commit();
        phase = 'finishing';
        await close();
        await nodeFolderOf(log).finishHistory();
        if (!disk.isDown) phase = 'done';
      } catch (error) {
        if (!disk.isDown) throw error;
        await close().catch(() => undefined);
      }
      phases.add(phase);
      const allowed = { staging: [own], committing: [own, leaders] }[phase] ?? [leaders];
      const { names, bytes } = disk.unsynced;
      const disks = Array.from({ length: names + 1 }, (_, i) => disk.afterCrash({ names: i, bytes: bytes >> 1 }));
      for (const one of [...disks, disk.afterKill()]) {
        // Many crashes leave the same files.
        const files = [phase, ...one.paths.map((path) => `${path} ${one.bytesOf(path).length}`)].join();
        if (!checked.has(files)) expect(await historyOn(host, one), `step ${step}`).toBeOneOf(allowed);
        checked.add(files);
      }
    }
    expect([...phases]).toEqual(['staging', 'committing', 'finishing', 'done']);
    await leader.close();
  });
});
