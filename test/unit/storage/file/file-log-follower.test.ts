import { describe, expect, it } from 'vitest';

import type { DiskFile } from '../../../../src/entries/log-file.js';
import { bodiesAfter, collect, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

const schema = schemaOf('a');

/** A disk that knows how many files are open. */
class CountingDisk extends SimulatedDisk {
  files = 0;

  override async open(path: string, how: 'read' | 'change' | 'create'): Promise<DiskFile> {
    const file = await super.open(path, how);
    this.files++;
    const close = async (): Promise<void> => {
      this.files--;
      await file.close();
    };
    return { ...file, close };
  }
}

/** A disk on which the writer's syncs wait for a gate. */
class SlowDisk extends SimulatedDisk {
  gate: Promise<void> = Promise.resolve();

  override async open(path: string, how: 'read' | 'change' | 'create'): Promise<DiskFile> {
    const file = await super.open(path, how);
    if (how === 'read') return file;
    return { ...file, sync: async () => (await this.gate, await file.sync()) };
  }
}

describe('a follower whose writer removes files', () => {
  it('reports batches that were compacted since it read the folder, and a gap as damage', async () => {
    const disk = new SimulatedDisk();
    const plan = new SimulatedHost().plan(disk, { segmentBytes: 100 });
    const log = await plan.open();
    for (let i = 0; i < 4; i++) await log.append(bodiesAfter(log.head, 3), schema);
    const segments = disk.paths.filter((path) => path.includes('/log-')).toSorted();
    expect(segments).toHaveLength(4);
    const reader = await plan.follow();
    const read = async (from: number) => {
      const offsets: number[] = [];
      for await (const { offset } of reader.read(from)) offsets.push(offset);
      return offsets;
    };
    await disk.remove(segments[1]!);
    await expect(read(4)).rejects.toMatchObject({ code: 'Damaged', file: segments[1] });
    await disk.remove(segments[0]!);
    await expect(read(4)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    expect(await read(reader.floor)).toEqual([7, 8, 9, 10, 11, 12]);
  });

  it('reports removed batches as compacted to all readers, also while it reads the folder again', async () => {
    const disk = new SimulatedDisk();
    const plan = new SimulatedHost().plan(disk, { segmentBytes: 100 });
    const log = await plan.open();
    for (let i = 0; i < 4; i++) await log.append(bodiesAfter(log.head, 3), schema);
    const reader = await plan.follow();
    const read = (from: number) => collect(reader.read(from));
    await log.compact(4);
    let lists = 0;
    let second: Promise<unknown> | undefined;
    const list = disk.list.bind(disk);
    disk.list = async (path) => {
      const names = await list(path);
      if (lists++ === 0) {
        await log.compact(7);
        second = expect(read(4)).rejects.toMatchObject({ code: 'OffsetCompacted' });
        for (let i = 0; i < 100; i++) await Promise.resolve();
      }
      return names;
    };
    await expect(read(1)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await second;
    await reader.close();
    await log.close();
  });
});

describe('a closed follower', () => {
  it.each([0, 1, 2, 9])('has no open file after %i entries were requested', async (count) => {
    const disk = new CountingDisk();
    const plan = new SimulatedHost().plan(disk);
    const log = await plan.open();
    for (let i = 0; i < 3; i++) await log.append(bodiesAfter(log.head, 3, 'a text that is somewhat longer'), schema);
    const before = disk.files;
    const reader = await plan.follow();
    const entries = reader.follow(1)[Symbol.asyncIterator]();
    for (let i = 1; i <= count; i++) expect((await entries.next()).value).toMatchObject({ offset: i });
    await reader.close();
    expect(disk.files).toBe(before);
    expect(await entries.next()).toMatchObject({ done: true });
    await log.close();
  });

  it('has no open file if the reader closes it between two entries', async () => {
    const disk = new CountingDisk();
    const plan = new SimulatedHost().plan(disk);
    const log = await plan.open();
    await log.append(bodiesAfter(0, 3), schema);
    const before = disk.files;
    const reader = await plan.follow();
    for await (const { offset } of reader.follow(1)) if (offset === 2) await reader.close();
    expect(disk.files).toBe(before);
    await log.close();
  });
});

/** A writer with some entries, and a reader that has read the first three. */
async function followed(total = 3) {
  const [host, disk] = [new SimulatedHost(), new SimulatedDisk()];
  const writer = await host.plan(disk, { segmentBytes: 1e6 }).open();
  const append = (count: number, text?: string) => writer.append(bodiesAfter(writer.head, count, text), schema);
  for (let i = 0; i < 3; i++) await append(1);
  const reader = await host.plan(disk).follow();
  for (let i = 3; i < total; i++) await append(1);
  const [path] = disk.paths.filter((name) => name.includes('log-'));
  return { host, disk, writer, reader, append, path: path! };
}

/** Replaces a byte of a file. */
function flip(disk: SimulatedDisk, path: string, at: number): void {
  const bytes = disk.bytesOf(path).slice();
  bytes[at]! ^= 1;
  disk.replaceFile(path, bytes);
}

/** The code of the error that polls end with, or the head after them. */
async function polled(reader: { look(): Promise<void>; readonly head: number }): Promise<unknown> {
  try {
    for (let i = 0; i < 5; i++) await reader.look();
    return reader.head;
  } catch (error) {
    return (error as { code?: unknown }).code;
  }
}

describe('a follower', () => {
  it('reports a damaged entry that others follow', async () => {
    const { disk, reader, path, append } = await followed();
    const before = disk.bytesOf(path).length;
    await append(1);
    await append(1);
    flip(disk, path, before + 12);
    expect(await polled(reader)).toBe('Damaged');
  });

  it('reports a damaged last entry whose append is complete', async () => {
    const { disk, reader, path } = await followed(4);
    flip(disk, path, disk.bytesOf(path).length - 30);
    expect(await polled(reader)).toBe('Damaged');
  });

  it('reports an incomplete last entry once the log is closed', async () => {
    const { disk, writer, reader, path } = await followed(4);
    disk.replaceFile(path, disk.bytesOf(path).slice(0, -25));
    expect(await polled(reader)).toBe(3);
    await writer.close();
    expect(await polled(reader)).toBe('Damaged');
  });

  it('cannot be opened on a closed log that lacks its last entries', async () => {
    const { host, disk, writer, path } = await followed(4);
    await writer.close();
    flip(disk, path, disk.bytesOf(path).length - 30);
    await expect(host.plan(disk).follow()).rejects.toMatchObject({ code: 'Damaged', offset: 4 });
  });

  it('waits for the rest of an append', async () => {
    const { disk, reader, path } = await followed(4);
    const bytes = disk.bytesOf(path);
    disk.replaceFile(path, bytes.slice(0, -25));
    expect(await polled(reader)).toBe(3);
    disk.replaceFile(path, bytes);
    expect(await polled(reader)).toBe(4);
  });

  it.each([0, 1, 2])('reports that its last entry was replaced after a power cut, by %i more', async (more) => {
    const { host, disk, reader, append } = await followed();
    const crashed = disk.copy();
    await append(1, 'seen');
    expect(await polled(reader)).toBe(4);
    host.kill();
    const next = await host.plan(crashed, { segmentBytes: 1e6 }).open();
    await next.append(bodiesAfter(3, 1, 'kept'), schema);
    if (more > 0) await next.append(bodiesAfter(4, more), schema);
    for (const path of crashed.paths) disk.replaceFile(path, crashed.bytesOf(path));
    expect(await polled(reader)).toBe('LineageChanged');
  });

  it('shows no entry that a power cut could still replace', async () => {
    const disk = new SlowDisk();
    const host = new SimulatedHost();
    const writer = await host.plan(disk).open();
    await writer.append(bodiesAfter(0, 1), schema);
    const reader = await host.plan(disk).follow();
    let release = (): void => undefined;
    disk.gate = new Promise((resolve) => (release = resolve));
    const appending = writer.append(bodiesAfter(1, 2), schema);
    while (reader.head < 3) await reader.look();
    const crashed = disk.afterCrash({ names: 0, bytes: 0 });
    release();
    await appending;
    host.kill();
    expect((await host.plan(crashed).open()).head).toBe(3);
  });

  it('reports that the folder is gone', async () => {
    const { disk, reader } = await followed();
    for (const path of disk.paths) await disk.remove(path);
    expect(await polled(reader)).toBe('LineageChanged');
  });
});
