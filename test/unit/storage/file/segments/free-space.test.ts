import { streams } from 'avsc';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { openStore, table } from '../../../../../src/entries/index.js';
import { freeSpaceHead, isFreeSpace } from '../../../../../src/storage/file/segments/free-space.js';
import { collect } from '../../../../support/async/async-iterables.js';
import { bodiesAfter, bodyOf, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { append, headWith, opened, OPTIONS, PATH } from '../../../../support/logs/open-segment.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';

/** One file up to a position, and the other one from there on. */
function joined(first: Uint8Array, second: Uint8Array, at: number): Uint8Array {
  const bytes = second.slice();
  bytes.set(first.subarray(0, at));
  return bytes;
}

describe('free space at the end of a segment', () => {
  it('is recognised whatever its size', () => {
    for (let length = 38; length < 2 ** 26; length = Math.ceil(length * 1.1)) {
      const head = freeSpaceHead(length);
      expect(isFreeSpace(head, 0)).toBe(true);
      expect(isFreeSpace(head.subarray(0, -1), 0)).toBe(false);
      expect(isFreeSpace(new Uint8Array(length), 0)).toBe(false);
    }
  });

  it.each([1, 8])('lets the size of the file stay the same during most appends of %i', async (size) => {
    const { disk, log } = await opened(0);
    const sizes = new Set<number>();
    for (let i = 0; i < 1000; i++) {
      await append(log, 1, size);
      sizes.add(disk.bytesOf(PATH).length);
    }
    expect(sizes.size).toBeLessThan(50);
  });

  it('is at most a quarter of the segment and a sector, and removed when the log is closed', async () => {
    const { host, disk, log } = await opened(100);
    const open = disk.bytesOf(PATH).length;
    expect(await host.plan(disk).inspect()).toMatchObject({
      head: 100,
      files: [{ bytes: expect.any(Number) as number }],
    });
    const [inspected] = (await host.plan(disk).inspect()).files;
    const verified = await host.plan(disk).verify();
    await log.close();
    const closed = disk.bytesOf(PATH).length;
    expect(open).toBeGreaterThan(closed);
    expect(open).toBeLessThanOrEqual(closed * 1.25 + 512);
    expect([inspected!.bytes, verified.isWhole, verified.files[0]!.bytes]).toEqual([closed, true, closed]);
  });

  it('is removed from a segment that another one follows', async () => {
    const { host, disk, log } = await opened(10);
    await log.append(bodiesAfter(10, 1), schemaOf('b'));
    host.kill();
    const { bytes, wholeBytes } = (await host.plan(disk).verify()).files[0]!;
    expect([disk.bytesOf(PATH).length, wholeBytes]).toEqual([bytes, bytes]);
    expect((await host.plan(disk).open()).head).toBe(11);
  });

  it('is not made for large entries, which would fill it at once', async () => {
    const { disk, log } = await opened(10);
    for (let i = 0; i < 6; i++) await log.append([bodyOf(log.head + 1, 'x'.repeat(2 ** 15))], schemaOf('a'));
    const { length } = disk.bytesOf(PATH);
    await log.close();
    expect(disk.bytesOf(PATH)).toHaveLength(length);
  });

  it('is removed by a large group, and then grows slowly again', async () => {
    const { host, disk, log } = await opened(0);
    const freeBytes = async () => disk.bytesOf(PATH).length - (await host.plan(disk).inspect()).files[0]!.bytes;
    // More than the large group takes, so that it does not simply overwrite all of it.
    while (log.head === 0 || (await freeBytes()) < 40_000) await append(log, 1, 800);
    await append(log, 1, 1000);
    const { length } = disk.bytesOf(PATH);
    expect(await host.plan(disk).verify()).toMatchObject({ isWhole: true, files: [{ wholeBytes: length }] });
    await append(log, 10);
    expect(disk.bytesOf(PATH).length).toBeLessThan(length + 1500);
  });

  it('is not preallocated on a full disk', async () => {
    const { host, disk, log } = await opened(4);
    let writes = 0;
    disk.faults = (_, name) => (name === 'write' && ++writes === 1 ? 'ENOSPC' : undefined);
    await append(log, 5);
    disk.faults = () => undefined;
    const { length } = disk.bytesOf(PATH);
    host.kill();
    const again = await host.plan(disk).open();
    expect([again.head, disk.bytesOf(PATH).length]).toEqual([9, length]);
  });

  it('is followed by a reader', async () => {
    const { host, disk, log } = await opened(6);
    const reader = await host.plan(disk).follow();
    for (let head = 6; head < 30; head++) {
      expect(reader.head).toBe(head);
      await reader.look();
      await append(log, 1);
      await reader.look();
    }
    expect(await collect(reader.read(1))).toHaveLength(30);
    await reader.close();
  });

  it.each(['inspect', 'verify'] as const)('can be overwritten or removed while `%s` reads it', async (look) => {
    const [host, disk] = [new SimulatedHost(), new SimulatedDisk()];
    const log = await host.plan(disk, OPTIONS).open();
    const write = (count: number): void => log.appendSync!(bodiesAfter(log.head, count), schemaOf('a'));
    for (let reads = 1; reads < 8; reads++) {
      for (let i = 0; i < 9; i++) write(1);
      const { head } = log;
      let left = reads;
      disk.faults = (_, name, path) => {
        if (name === 'read' && path === PATH && --left === 0) for (const count of [2, 1, 1]) write(count);
        return undefined;
      };
      const found = await host.plan(disk, OPTIONS)[look]();
      disk.faults = () => undefined;
      expect(found.head).toBeGreaterThanOrEqual(head);
      if (look === 'verify') expect(found).toMatchObject({ isWhole: true });
    }
  });

  it('is read by other Avro libraries as a block without entries', async () => {
    const disk = new SimulatedDisk();
    const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
    const store = await openStore({ tables, log: new SimulatedHost().plan(disk, OPTIONS) });
    for (let i = 1; i < 30; i++) {
      await store.transact((tx) => tx.items.insert({ id: `${i}` }));
      const decoder = new streams.BlockDecoder();
      decoder.end(Buffer.from(disk.bytesOf(PATH)));
      const offsets = (await collect(decoder)).map((entry) => (entry as { readonly offset: number }).offset);
      expect(offsets).toEqual(Array.from({ length: i }, (_, k) => k + 1));
    }
  });
});

describe('after a power cut, free space', () => {
  it('can hold any part of the last append', async () => {
    const made = await opened(20);
    const before = made.disk.bytesOf(PATH);
    await append(made.log, 1);
    const after = made.disk.bytesOf(PATH);
    expect(after).toHaveLength(before.length);
    const first = after.findIndex((byte, i) => byte !== before[i]);
    const last = after.findLastIndex((byte, i) => byte !== before[i]);
    for (let at = first; at <= last + 1; at++) {
      expect([20, 21], `the first bytes, up to ${at}`).toContain(await headWith(made, joined(after, before, at)));
      expect([20, 21], `the last bytes, from ${at} on`).toContain(await headWith(made, joined(before, after, at)));
    }
  });

  it('counts as damage if it contains an entry that follows a lost append', async () => {
    const made = await opened(20);
    const before = made.disk.bytesOf(PATH);
    await append(made.log, 1);
    const end = made.disk.bytesOf(PATH).findLastIndex((byte, i) => byte !== before[i]);
    await append(made.log, 1);
    const lost = joined(before, made.disk.bytesOf(PATH), end - 30);
    expect(await headWith(made, lost)).toBe('Damaged');
    made.disk.replaceFile(PATH, lost);
    const plan = made.host.plan(made.disk, OPTIONS);
    expect(await plan.verify()).toMatchObject({ isWhole: false, head: 20, files: [{ fault: {} }] });
    expect((await plan.repair()).after).toMatchObject({ isWhole: true, head: 20 });
    expect((await plan.open()).head).toBe(20);
  });

  it('is not cut off if it holds later entries of a closed segment', async () => {
    const made = await opened(20);
    const before = made.disk.bytesOf(PATH);
    await append(made.log, 6);
    await made.log.close();
    const lost = made.disk.bytesOf(PATH).slice();
    const first = lost.findIndex((byte, i) => byte !== before[i]);
    lost.set(before.subarray(first, first + 30), first);
    made.disk.replaceFile(PATH, lost);
    await expect(made.host.plan(made.disk, OPTIONS).open()).rejects.toMatchObject({ code: 'Damaged', offset: 21 });
    expect(made.disk.bytesOf(PATH)).toEqual(lost);
  });

  it('marks the end of a copied log, even if the bytes after it were copied later', async () => {
    const made = await opened(20);
    const before = made.disk.bytesOf(PATH);
    await append(made.log, 2);
    const after = made.disk.bytesOf(PATH);
    expect(after).toHaveLength(before.length);
    const first = after.findIndex((byte, i) => byte !== before[i]);
    for (let at = first + 1; at < first + 80; at++)
      expect(await headWith(made, joined(before, after, at), true), `copied later from ${at} on`).toBe(20);
  });
});
