import { describe, expect, it } from 'vitest';

import { append, headWith, opened, OPTIONS, PATH } from '../../../../support/open-segment.js';
import { revertSectors, SECTOR } from '../../../../support/simulated-disk.js';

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

describe('a group of which a power cut has kept some sectors', () => {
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
    [1, 6, 42],
    [2, 17, 55],
    [9, 17, 40],
    [19, 5, 43],
    [27, 16, 41],
    [37, 17, 54],
  ])('is cut off if it begins %i bytes before a sector', async (room, singles, size) => {
    const made = await afterGroup(singles, size, 1);
    expect(SECTOR - (made.start % SECTOR)).toBe(room);
    expect(made.after.length, 'it is written over the end of the free space').toBeGreaterThan(made.before.length);
    for (let lost = 1; lost < 2 ** 3; lost++)
      expect(await headWith(made, without(made, lost)), `lost ${lost.toString(2)}`).toBeGreaterThanOrEqual(made.head);
  });

  it('is no damage for a reader', async () => {
    const made = await afterGroup(6, 45, 6);
    made.disk.replaceFile(PATH, zeroed(made.after, made.first + 1));
    made.host.kill();
    const reader = await made.host.plan(made.disk).follow();
    for (let i = 0; i < 6; i++) await reader.look();
    expect(reader.head).toBe(made.head);
    await reader.close();
  });
});

describe('it is damage', () => {
  it('if a bit of the last group has changed before its last entry', async () => {
    const made = await afterGroup(6, 45, 6);
    for (let at = made.start + 3; at < made.start + 1400; at += 29) {
      const bytes = made.after.with(at, made.after[at]! ^ 16);
      expect(await headWith(made, bytes), `byte ${at}`).toBe('Damaged');
    }
  });

  it.each([1, 7, 45])('if zeros begin before the last append of %i entries, and spare its last one', async (size) => {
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

  it('if a sector of the last group is missing, but the log was closed', async () => {
    const made = await afterGroup(6, 45, 6);
    await made.log.close();
    expect(await headWith(made, zeroed(made.disk.bytesOf(PATH), made.first + 1))).toBe('Damaged');
  });
});

describe('a copy that lacks a part of a group, but has later ones', () => {
  it('opens with the entries before that part, and a warning', async () => {
    const made = await afterGroup(6, 45, 6);
    await append(made.log, 2, 45);
    const copy = made.disk.copy();
    copy.replaceFile(PATH, zeroed(made.disk.bytesOf(PATH), made.first + 1));
    made.host.kill();
    const log = await made.host.plan(copy, { ...OPTIONS, isCopy: true }).open();
    expect(log.head).toBeGreaterThanOrEqual(made.head);
    expect(log.head).toBeLessThan(made.head + 45);
    expect(log.warning?.message).toContain('the original changed while it was copied');
  });

  it('is damaged if that part has something else than zeros', async () => {
    const made = await afterGroup(6, 45, 6);
    await append(made.log, 2, 45);
    const bytes = made.disk
      .bytesOf(PATH)
      .slice()
      .fill(7, made.start + 100, made.start + 1200);
    expect(await headWith(made, bytes, true)).toBe('Damaged');
  });
});
