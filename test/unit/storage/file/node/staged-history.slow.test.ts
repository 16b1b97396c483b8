import { beforeAll, describe, expect, it } from 'vitest';

import { openStore, readAt } from '../../../../../src/entries/index.js';
import type { FileLogPlan } from '../../../../../src/entries/log-file.js';
import { asChunks } from '../../../../../src/codecs/bytes/byte-arrays.js';
import { copyHistory, nodeFolderOf } from '../../../../../src/store/facade.js';
import { historySource } from '../../../../../src/store/node/history-source.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { orders } from '../../../../support/stores/order-projections.js';

/** The batch at each offset sets the customer of one order to the name of the lineage and that offset. */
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
  { kind: 'replaces a history by a state without batches', own: history(1, 3), leaders: history(7, 6) },
  { kind: 'replaces a longer history of another lineage', own: history(1, 9, 'other'), leaders: history(1, 8) },
];

const tables = { orders };

/** Ten batches of a store, and the snapshot after each. */
async function written(name: string, host: SimulatedHost) {
  const log = host.plan(new SimulatedDisk());
  const store = await openStore({ tables, log });
  const snapshots = new Map<number, Uint8Array>();
  for (let offset = 1; offset <= 10; offset++) {
    await store.transact((tx) => void tx.orders.put({ id: 'a', customer: `${name} ${offset}`, cents: 1 }));
    snapshots.set(offset, await store.snapshot().toBytes());
  }
  await store.close();
  const reader = await log.follow();
  const entries = await Array.fromAsync(reader.read(1));
  await reader.close();
  return { name, lineage: store.lineage, snapshots, entries };
}

let sources: Awaited<ReturnType<typeof written>>[];
beforeAll(async () => {
  const host = new SimulatedHost();
  sources = [await written('cluster', host), await written('other', host)];
});

const planOn = (host: SimulatedHost, disk: SimulatedDisk): FileLogPlan => host.plan(disk, { segmentBytes: 2 ** 20 });

async function filled(host: SimulatedHost, disk: SimulatedDisk, { lineage: name, floor, head }: History) {
  const { lineage, entries, snapshots } = sources.find((one) => one.name === name)!;
  const files = nodeFolderOf(planOn(host, disk));
  const log = await files.open(lineage);
  for (const { offset, body, schema } of entries.slice(0, head)) {
    await log.append([body], schema);
    if (offset % 3 === 0) await log.shelf.save(offset, asChunks(snapshots.get(offset)!));
  }
  await log.shelf.deleteBefore(floor - 1);
  await log.deleteBefore(floor);
  return { files, log };
}

/** Checks that a folder opens without a repair, has all its states, and takes another batch. */
async function historyOn(host: SimulatedHost, disk: SimulatedDisk): Promise<History> {
  host.kill();
  const plan = planOn(host, disk);
  const log = await host.fireTimersUntil(nodeFolderOf(plan).open());
  const { floor, head, warning } = log;
  const { name, entries } = sources.find(({ lineage }) => lineage === log.lineage)!;
  await log.append([entries[head]!.body], entries[head]!.schema);
  await log.close();
  await using store = await openStore({ tables, log: plan, readOnly: true, keep: { batches: 1 } });
  for (let offset = Math.max(1, floor - 1); offset <= head + 1; offset++)
    expect(await readAt(store, offset, (db) => db.orders.get('a')!.customer)).toBe(`${name} ${offset}`);
  expect(await plan.verify()).toMatchObject({ isWhole: true, head: head + 1 });
  expect([warning, disk.paths.filter((path) => path.includes('history'))]).toEqual([undefined, []]);
  return { lineage: name, floor, head };
}

describe('a crash at any step of a copy of the history', () => {
  it.each(COPIES)('leaves the old history or the new one, if the copy $kind', async ({ own, leaders }) => {
    const leader = await filled(new SimulatedHost(), new SimulatedDisk(), leaders);
    const head = own.lineage === leaders.lineage ? own.head : 0;
    const source = historySource(leader.files, leader.log, () => Promise.resolve());
    const copy = { source, end: { lineage: leader.log.lineage, offset: leaders.head }, head };
    const phases = new Set<string>();
    const checked = new Set<string>();
    for (let step = 0; !phases.has('done'); step++) {
      const host = new SimulatedHost();
      const disk = new SimulatedDisk();
      const { files, log } = await filled(host, disk, own);
      let left = step;
      let phase = 'staging';
      // A crash before a read leaves the same files as one before the next change.
      disk.faults = (_, name) => (!['read', 'size', 'list'].includes(name) && left-- === 0 ? 'crash' : undefined);
      try {
        const staged = await copyHistory({ ...copy, stage: (...given) => files.stageHistory(...given) });
        phase = 'committing';
        await staged.commit();
        phase = 'finishing';
        await log.close({ isQuick: true });
        await (await files.open()).close();
        if (!disk.isDown) phase = 'done';
      } catch (error) {
        if (!disk.isDown) throw error;
        await log.close().catch(() => undefined);
      }
      phases.add(phase);
      const allowed = { staging: [own], committing: [own, leaders] }[phase] ?? [leaders];
      const { names, bytes } = disk.unsynced;
      const disks = Array.from({ length: names + 1 }, (_, i) => disk.afterCrash({ names: i, bytes: bytes >> 1 }));
      for (const one of [...disks, disk.afterKill()]) {
        // Many crashes leave the same files.
        const state = [phase, ...one.paths.map((path) => `${path} ${one.bytesOf(path).length}`)].join();
        if (!checked.has(state)) expect(await historyOn(host, one), `step ${step}`).toBeOneOf(allowed);
        checked.add(state);
      }
    }
    expect([...phases]).toEqual(['staging', 'committing', 'finishing', 'done']);
    await leader.log.close();
  });
});
