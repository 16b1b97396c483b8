import { describe, expect, it } from 'vitest';

import { cleanUpFolder, readIfExists, readRange } from '../../../../../src/storage/file/files/atomic-write.js';
import { windowsDisk } from '../../../../../src/storage/file/host/windows-disk.js';
import { bodiesAfter, collect, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { SimulatedDisk, SYSTEMS } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';

const TARGET = 'log/consumers';
const SOURCE = 'log/consumers.0a1b2c3d.tmp';
const text = (bytes: Uint8Array | undefined) => bytes && new TextDecoder().decode(bytes);

/** A folder with a file that a reader has open, and a new file for its place. */
async function prepare() {
  const raw = new SimulatedDisk('windows');
  raw.plant(TARGET, new TextEncoder().encode('old'));
  raw.plant(SOURCE, new TextEncoder().encode('new'));
  const waits: number[] = [];
  const now = (ms: number) => void waits.push(ms);
  const disk = windowsDisk(raw, { now, later: (ms) => Promise.resolve(now(ms)) });
  return { raw, disk, waits, reader: await raw.open(TARGET, 'read') };
}

describe('the simulated disk of Windows', () => {
  it('refuses to replace an open file, to rename its folder, and to sync it for a reader', async () => {
    const { raw, reader } = await prepare();
    for (const call of [() => raw.rename(SOURCE, TARGET), () => raw.rename('log', 'other'), () => reader.sync()])
      await expect(call()).rejects.toMatchObject({ code: 'EPERM' });
  });

  it('keeps the name of a removed file until it is closed', async () => {
    const { raw, reader } = await prepare();
    await raw.remove(TARGET);
    expect(await raw.list('log')).toContain('consumers');
    await expect(raw.open(TARGET, 'create')).rejects.toMatchObject({ code: 'EPERM' });
    await reader.close();
    expect(raw.paths).toEqual([SOURCE]);
  });
});

describe('a rename over an open file', () => {
  it.each(['with promises', 'without'])('succeeds %s at once, and the reader keeps the old content', async (how) => {
    const { raw, disk, waits, reader } = await prepare();
    await (how === 'without' ? disk.blocking! : disk).rename(SOURCE, TARGET);
    expect([text(await readIfExists(disk, TARGET)), text(await readRange(reader, 0, 3))]).toEqual(['new', 'old']);
    await reader.close();
    expect([raw.paths, waits]).toEqual([[TARGET], []]);
  });

  it.each(SYSTEMS)(
    'leaves a whole file after a crash at any step, for readers, and for a writer on %s',
    async (system) => {
      const found: string[] = [];
      for (let step = 0, isOver = false; !isOver; step++) {
        const { raw, disk } = await prepare();
        const crashAt = raw.calls.length + step;
        raw.faults = (call) => (call === crashAt ? 'crash' : undefined);
        isOver = await disk.rename(SOURCE, TARGET).then(
          () => true,
          () => false,
        );
        raw.afterKill();
        expect(await disk.list('log')).toContain('consumers');
        expect((await disk.identity!(TARGET)).bytes).toBe(3);
        const read = text(await readIfExists(disk, TARGET));
        const next = new SimulatedDisk(system);
        for (const path of raw.paths) next.plant(path, raw.bytesOf(path));
        await cleanUpFolder(new SimulatedHost().diskOf(next), 'log');
        expect([next.paths, text(next.bytesOf(TARGET))]).toEqual([[TARGET], read]);
        found.push(raw.exists(TARGET) ? read! : `${read}, moved`);
      }
      expect([...new Set(found)]).toEqual(['old', 'old, moved', 'new']);
    },
  );

  it('puts the target file back if the source disappears midway, as after a lock takeover', async () => {
    const { raw, disk } = await prepare();
    const rename = raw.rename.bind(raw);
    raw.rename = async (from, to) => {
      await rename(from, to);
      if (from === TARGET) await raw.remove(SOURCE);
    };
    await expect(disk.rename(SOURCE, TARGET)).rejects.toMatchObject({ code: 'ENOENT' });
    expect([raw.paths, text(raw.bytesOf(TARGET))]).toEqual([[TARGET], 'old']);
  });
});

it('never moves a folder with files out of the way', async () => {
  const { raw, disk } = await prepare();
  raw.plant('copy/clean', new Uint8Array(1));
  await expect(disk.rename('copy', 'log')).rejects.toMatchObject({ code: 'EPERM' });
  expect(raw.paths).toEqual(['copy/clean', TARGET, SOURCE]);
});

describe('a file that is removed while it is open', () => {
  it('frees its name at once, and does not keep the next writer from cleaning up', async () => {
    const { disk, waits } = await prepare();
    await disk.remove(TARGET);
    expect(await readIfExists(disk, TARGET)).toBeUndefined();
    await disk.rename(SOURCE, TARGET);
    await cleanUpFolder(disk, 'log');
    expect([text(await readIfExists(disk, TARGET)), waits]).toEqual(['new', []]);
  });

  it('is not brought back from a leftover `.replaced` file', async () => {
    const { raw, disk, reader } = await prepare();
    raw.plant(`${TARGET}.replaced`, new Uint8Array(1));
    await disk.remove(TARGET);
    await reader.close();
    await cleanUpFolder(disk, 'log');
    expect(raw.paths).toEqual([]);
  });
});

describe('a file that another program blocks', () => {
  it('is tried again', async () => {
    const { raw, disk, waits } = await prepare();
    const refusals = { open: 2, rename: 2, remove: 2 } as Record<string, number>;
    raw.faults = (_, name) => (refusals[name]!-- > 0 ? 'EBUSY' : undefined);
    await disk.rename(SOURCE, TARGET);
    expect(text(await readIfExists(disk, TARGET))).toBe('new');
    expect(waits.length).toBeGreaterThan(3);
  });

  it("makes a synchronous call fail before its retries outlast the writer's lock", async () => {
    const { raw, disk, waits } = await prepare();
    raw.faults = (_, name) => (name === 'rename' ? 'EBUSY' : undefined);
    expect(() => disk.blocking!.remove(TARGET)).toThrow('EBUSY');
    expect(waits.reduce((sum, ms) => sum + ms)).toBeLessThan(5000);
  });
});

it('syncs a file for a reader', async () => {
  const { raw, disk } = await prepare();
  await (await raw.open(TARGET, 'change')).write(new TextEncoder().encode('odd'), 0);
  await (await disk.open(TARGET, 'read')).sync();
  expect(text(raw.afterCrash({ names: 0, bytes: 0 }).bytesOf(TARGET))).toBe('odd');
});

it('lets a process take a log from a writer that has its files open, which can append no more', async () => {
  const disk = new SimulatedDisk('windows');
  const host = new SimulatedHost();
  const schema = schemaOf('a');
  const paused = await host.plan(disk).open();
  await paused.append(bodiesAfter(0, 2), schema);
  const next = await host.plan(disk, { takeOver: true }).open();
  await next.append(bodiesAfter(2, 1, 'next'), schema);
  await expect(paused.append(bodiesAfter(2, 2, 'late'), schema)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
  expect((await collect(next.read(3))).map(({ body }) => text(body))).toEqual([expect.stringContaining('next')]);
  await Promise.allSettled([paused.close(), next.close()]);
  expect(await host.plan(disk).verify()).toMatchObject({ isWhole: true, head: 3 });
});
