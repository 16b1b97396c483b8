import { describe, expect, it } from 'vitest';

import { append, headWith, opened, OPTIONS, PATH } from '../../../../support/logs/open-segment.js';
import { revertSectors, SECTOR } from '../../../../support/logs/simulated-inode.js';

/** A log after single entries and groups, with the bytes of its file before and after its last append. */
async function afterGroup(singles: number, size: number, groups = 0) {
  const made = await opened(singles);
  await append(made.log, groups, size);
  const { head } = made.log;
  const before = made.disk.bytesOf(PATH);
  await append(made.log, 1, size);
  const after = made.disk.bytesOf(PATH);
  const start = after.findIndex((byte, i) => byte !== before[i]);
  return { ...made, head, before, after, start, first: Math.floor(start / SECTOR) };
}

/** The new bytes, but the old ones in the sectors of the append whose bits are set. */
function without({ before, after, start }: { before: Uint8Array; after: Uint8Array; start: number }, lost: number) {
  const bytes = after.slice();
  revertSectors(bytes, before, start, lost);
  return bytes;
}

function zeroed(bytes: Uint8Array, sector: number, count = 1): Uint8Array {
  return bytes.slice().fill(0, sector * SECTOR, (sector + count) * SECTOR);
}

describe('a group commit of which only some sectors survived a power cut', () => {
  it('is cut off after its first complete entries, whichever sectors they are', async () => {
    const made = await afterGroup(6, 45, 6);
    const heads = new Set<unknown>();
    for (let lost = 0; lost < 2 ** 5; lost++) {
      const head = await headWith(made, without(made, lost));
      expect(head, `lost sectors ${lost.toString(2)}`).toBeGreaterThanOrEqual(made.head);
      heads.add(head);
    }
    expect([...heads]).toEqual(expect.arrayContaining([made.head, made.head + 45]));
    expect(heads.size).toBeGreaterThan(3);
  });

  // The count and size of a block, and the head of free space, can lie in two sectors.
  it.each([
    [1, 7, 40],
    [2, 20, 50],
    [9, 4, 74],
    [19, 6, 41],
    [27, 17, 39],
    [37, 5, 42],
  ])('is cut off if it begins %i bytes before a sector', async (room, singles, size) => {
    const made = await afterGroup(singles, size, 1);
    expect(SECTOR - (made.start % SECTOR)).toBe(room);
    expect(made.after.length, 'it is written over the end of the free space').toBeGreaterThan(made.before.length);
    for (let lost = 1; lost < 2 ** 3; lost++)
      expect(await headWith(made, without(made, lost)), `lost ${lost.toString(2)}`).toBeGreaterThanOrEqual(made.head);
  });

  it('is not reported as damage by a reader', async () => {
    const made = await afterGroup(6, 45, 6);
    made.disk.replaceFile(PATH, zeroed(made.after, made.first + 1));
    made.host.kill();
    const reader = await made.host.plan(made.disk).follow();
    for (let i = 0; i < 6; i++) await reader.look();
    expect(reader.head).toBe(made.head);
    await reader.close();
  });

  it('can be recovered again after a power cut during recovery', async () => {
    const made = await afterGroup(6, 45, 6);
    const torn = without(made, 0b10);
    for (let call = 0, isDown = true; isDown; call++) {
      const disk = made.disk.copy();
      disk.replaceFile(PATH, torn);
      disk.faults = (at) => (at === call ? 'crash' : undefined);
      made.host.kill();
      await made.host
        .plan(disk, OPTIONS)
        .open()
        .catch(() => undefined);
      ({ isDown } = disk);
      // What was written is on the disk, but the file has not become shorter.
      const bytes = disk.afterCrash({ names: 0, bytes: 0 }).bytesOf(PATH);
      bytes.set(disk.bytesOf(PATH).subarray(0, bytes.length));
      expect(await headWith(made, bytes), `call ${call}`).toBeGreaterThanOrEqual(made.head);
    }
  });
});

describe('a group commit that is being written', () => {
  it('is not reported as damage by a reader, whenever it and the next append complete', async () => {
    const made = await afterGroup(6, 20, 60);
    await append(made.log, 1, 20);
    const [whole, { head }] = [made.disk.bytesOf(PATH), made.log];
    expect(whole).toHaveLength(made.before.length);
    const half = made.before.slice();
    half.set(made.after.subarray(0, made.start + 300));
    for (let reads = 1; reads < 20; reads++) {
      made.disk.replaceFile(PATH, half.slice());
      const reader = await made.host.plan(made.disk).follow();
      let left = reads;
      made.disk.faults = (_, name) => void (name === 'read' && --left === 0 && made.disk.bytesOf(PATH).set(whole));
      while (reader.head < head) await reader.look();
      await reader.close();
    }
  });
});

describe('recovery reports damage, not a torn write,', () => {
  it('if a bit of the last group has changed before its last entry', async () => {
    const made = await afterGroup(6, 45, 6);
    for (let at = made.start + 3; at < made.start + 1400; at += 29) {
      const bytes = made.after.with(at, made.after[at]! ^ 16);
      expect(await headWith(made, bytes), `byte ${at}`).toBe('Damaged');
    }
  });

  it.each([1, 7, 45])('if zeroed sectors start before the last append (%i entries) and end within it', async (size) => {
    let cases = 0;
    for (let singles = 30; singles < 45; singles++) {
      const made = await afterGroup(singles, size, 3);
      const lastEntry = made.start + 34 * (size - 1);
      for (const sector of [made.first - 1, made.first].filter((k) => k * SECTOR < made.start - 16))
        for (let count = 1; (sector + count) * SECTOR <= lastEntry; count++, cases++)
          expect(await headWith(made, zeroed(made.after, sector, count)), `${singles}, ${sector}`).toBe('Damaged');
    }
    expect(cases).toBeGreaterThan(10);
  });

  it('if the disk has lost the first sector of a group that another one follows', async () => {
    const made = await afterGroup(6, 45, 6);
    await append(made.log, 1, 45);
    const lost = without({ ...made, after: made.disk.bytesOf(PATH) }, 1);
    expect(await headWith(made, lost)).toBe('Damaged');
  });

  it('if a sector is missing in a group that is too large for free space', async () => {
    const made = await afterGroup(6, 1000);
    expect(await headWith(made, zeroed(made.after, made.first + 1))).toBe('Damaged');
  });

  it('if a copy lacks a sector of an earlier group', async () => {
    const made = await afterGroup(6, 45, 6);
    expect(await headWith(made, zeroed(made.after, made.first - 5), true)).toBe('Damaged');
  });

  it('if a sector of the last group is missing, but the log was closed', async () => {
    const made = await afterGroup(6, 45, 6);
    await made.log.close();
    expect(await headWith(made, zeroed(made.disk.bytesOf(PATH), made.first + 1))).toBe('Damaged');
  });
});
