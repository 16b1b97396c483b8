/**
 * Writes a log of several segments and snapshots, damages some entries and snapshots, may remove a segment, and repairs
 * the folder. The first repair may be interrupted at any disk call, by the end of its process or by a power failure;
 * then a second one runs.
 *
 * The repaired log must have the entries that a simple rule predicts, in a new lineage, and accept new ones. Every file
 * that existed must still exist with the same bytes, either in place or set aside.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { bodiesAfter, collect, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { runs } from '../../../../support/setup/runs.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { snapshotBytes } from '../../../../support/logs/snapshot-bytes.js';

const pathOf = (kind: 'log' | 'snapshot', offset: number): string =>
  `log/${kind}-${String(offset).padStart(16, '0')}.avro`;

const damage = fc.record({
  /** The number of entries in each segment. */
  sizes: fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 6 }),
  snapshots: fc.uniqueArray(fc.integer({ min: 1, max: 24 }), { maxLength: 4 }),
  isClosed: fc.boolean(),
  damagedEntries: fc.uniqueArray(fc.integer({ min: 1, max: 24 }), { maxLength: 3 }),
  damagedSnapshots: fc.uniqueArray(fc.integer({ min: 0, max: 3 }), { maxLength: 2 }),
  /** Never the first segment: the log would look as if its oldest entries had been compacted. */
  missing: fc.option(fc.integer({ min: 1, max: 5 }), { nil: undefined }),
  crash: fc.option(fc.record({ at: fc.integer({ min: 0, max: 60 }), isPower: fc.boolean() }), { nil: undefined }),
});
type Damage = typeof damage extends fc.Arbitrary<infer A> ? A : never;

/** The first repair ends when only a snapshot older than the log is left to be set aside. */
const interrupted: Damage = {
  sizes: [2, 1],
  snapshots: [2, 1],
  isClosed: false,
  damagedEntries: [1],
  damagedSnapshots: [],
  missing: undefined,
  crash: { at: 58, isPower: false },
};

/** Writes a log, with one entry per group commit, and damages it. */
async function damagedLog({ sizes, snapshots, isClosed, damagedEntries, damagedSnapshots, missing }: Damage) {
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  const plan = host.plan(disk, { segmentBytes: 10_000 });
  const log = await plan.open();
  const all = bodiesAfter(
    0,
    sizes.reduce((sum, size) => sum + size, 0),
  );
  /** The segment of each entry, by the offset of its first entry. */
  const baseOf = new Map<number, number>();
  const endOf = new Map<number, number>();
  for (const [i, size] of sizes.entries()) {
    const base = log.head + 1;
    for (let n = 0; n < size; n++) {
      await log.append(all.slice(log.head, log.head + 1), schemaOf(i % 2 === 0 ? 'a' : 'b'));
      baseOf.set(log.head, base);
      endOf.set(log.head, disk.bytesOf(pathOf('log', base)).length);
    }
  }
  const { lineage } = log;
  if (isClosed) await log.close();
  else host.kill();
  const saved = snapshots.filter((offset) => offset <= all.length);
  for (const offset of saved) disk.plant(pathOf('snapshot', offset), snapshotBytes(offset));
  const flip = (path: string, at: number): void => {
    const bytes = disk.bytesOf(path).slice();
    bytes[at]! ^= 1;
    disk.plant(path, bytes);
  };
  const bases = [...new Set(baseOf.values())];
  const removed = missing === undefined ? undefined : bases[missing];
  const isLost = (offset: number): boolean => damagedEntries.includes(offset) || baseOf.get(offset) === removed;
  for (const offset of damagedEntries)
    if (offset <= all.length) flip(pathOf('log', baseOf.get(offset)!), endOf.get(offset)! - 30);
  const damaged = new Set(damagedSnapshots.map((i) => saved[i]));
  for (const offset of saved) if (damaged.has(offset)) flip(pathOf('snapshot', offset), 20);
  if (removed !== undefined) await disk.remove(pathOf('log', removed));
  return {
    disk: disk.copy(),
    host,
    all,
    baseOf,
    isLost,
    lineage,
    intact: saved.filter((offset) => !damaged.has(offset)),
  };
}

/** The expected head: the last entry that can be reached from the start or from a snapshot without a lost entry. */
function expectedHead({ all, baseOf, isLost, intact }: Awaited<ReturnType<typeof damagedLog>>): number {
  const from = (offset: number): number => {
    let head = offset;
    while (head < all.length && !isLost(head + 1)) head++;
    // After damage, a segment keeps only its last run of intact entries.
    const segment = [...baseOf.keys()].filter((at) => baseOf.get(at) === baseOf.get(offset + 1));
    const followsDamage = segment.some((at) => at <= offset && isLost(at));
    return followsDamage && segment.some((at) => at > head && !isLost(at)) ? offset : head;
  };
  return Math.max(from(0), ...intact.map(from));
}

/** The files of a folder that a repair may set aside. */
function filesOf(disk: SimulatedDisk): ReadonlyMap<string, string> {
  const paths = disk.paths.filter((path) => /^log\/(log|snapshot)-/.test(path));
  return new Map(paths.map((path) => [path.slice(4), String(disk.bytesOf(path))]));
}

it(
  'repair keeps the entries up to the newest one that can be reached, and sets other files aside',
  { timeout: 120_000 },
  async () => {
    await fc.assert(
      fc.property(damage, async (options) => {
        const written = await damagedLog(options);
        const { host, all, lineage, intact } = written;
        let { disk } = written;
        const files = filesOf(disk);
        const head = expectedHead(written);
        host.kill();
        const { isWhole } = await host.plan(disk).verify();
        if (options.crash !== undefined) {
          const { at, isPower } = options.crash;
          const crashAt = disk.calls.length + at;
          disk.faults = (call) => (call === crashAt ? 'crash' : undefined);
          const [first] = await Promise.allSettled([host.plan(disk).repair()]);
          expect(first.status === 'rejected').toBe(disk.isDown);
          disk = isPower && disk.isDown ? disk.afterCrash({ names: 0, bytes: 0 }) : disk.afterKill();
          disk.faults = () => undefined;
          host.kill();
        }
        const { after } = await host.plan(disk).repair();
        expect(after.isWhole).toBe(true);
        // If the last segment is missing, nothing shows that it ever existed.
        if (!isWhole) expect(after.head).toBe(head);
        for (const [file, bytes] of files) {
          const copies = disk.paths.filter((path) => path.endsWith(`/${file}`));
          expect(copies.map((path) => String(disk.bytesOf(path)))).toContain(bytes);
        }
        const log = await host.plan(disk).open();
        expect([log.floor, log.head]).toEqual([after.floor, after.head]);
        expect((await collect(log.read(log.floor))).map(({ body }) => body)).toEqual(
          all.slice(log.floor - 1, log.head),
        );
        if (!isWhole) expect(log.lineage).not.toBe(lineage);
        const kept = intact.filter((offset) => offset >= log.floor - 1 && offset <= log.head);
        if (!isWhole)
          expect((await log.shelf.list()).toSorted((a, b) => a - b)).toEqual(kept.toSorted((a, b) => a - b));
        if (!isWhole && log.floor > 1) expect(kept).not.toEqual([]);
        await log.append(bodiesAfter(log.head, 1), schemaOf('c'));
        await log.close();
        expect((await host.plan(disk).verify()).isWhole).toBe(true);
      }),
      { numRuns: runs(200), examples: [[interrupted]] },
    );
  },
);
