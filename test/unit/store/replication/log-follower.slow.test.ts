import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { createStore, openStore, table } from '../../../../src/entries/index.js';
import type { FollowingStore, LogPlan, MemoirError } from '../../../../src/entries/index.js';
import type { Disk } from '../../../../src/entries/log-file.js';
import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { eventually } from '../../../support/async/eventually.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const items = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id', indexes: { byN: ['n'] } });
const tables = { items };
type Reader = FollowingStore<typeof tables>;

let dir: string;
/** Errors reported to `onError`. Tests that expect some remove them. */
const errors: unknown[] = [];
beforeEach(() => {
  dir = testFolder();
});
afterEach(() => {
  expect(errors.splice(0)).toEqual([]);
});

const planOf = (options: Partial<FileLogOptions> = {}) => fileLog({ dir, ...options });
const write = (options: Partial<FileLogOptions> = {}) =>
  openStore({ tables, log: planOf(options), retain: options.keep ?? 'all' });
const read = (): Promise<Reader> =>
  openStore({ tables, log: planOf(), readOnly: true, onError: (error) => errors.push(error) });
type Writer = Awaited<ReturnType<typeof write>>;

async function fill(store: Writer, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const n = store.head + 1;
    await store.transact((tx) => tx.items.put({ id: `i${n % 7}`, n }), { id: `t ${n}`, meta: { n } });
  }
}

/** Waits until the reader has caught up with the writer, and compares their rows and batches. */
async function expectSameState(reader: Reader, writer: Writer): Promise<void> {
  await eventually(() => expect([reader.lineage, reader.head]).toEqual([writer.lineage, writer.head]));
  expect([...reader.now().items.scan('byN')]).toEqual([...writer.now().items.scan('byN')]);
  for (let offset = Math.max(reader.retainedFrom, writer.retainedFrom); offset <= reader.head; offset++)
    expect(await reader.batch(offset)).toEqual(await writer.batch(offset));
  (reader as unknown as { check(): void }).check();
}

const received = (reader: Reader, options: object = {}): unknown[] => {
  const seen: unknown[] = [];
  reader.changes(options).subscribe({
    next: (item: { offset: number; marker?: string }) =>
      seen.push(item.marker === undefined ? item.offset : `${item.marker} ${item.offset}`),
    error: (error: MemoirError) => seen.push(error.code),
    complete: () => seen.push('end'),
  });
  return seen;
};

describe('a read-only store', () => {
  it('follows the log, and updates streams, live queries and waits', async () => {
    const writer = await write({ segmentBytes: 2000 });
    await fill(writer, 20);
    const [reader, another] = [await read(), await read()];
    await expectSameState(reader, writer);
    const seen = received(reader, { from: 19 });
    const counts: number[] = [];
    reader.live((db) => db.items.count()).subscribe((count) => counts.push(count));
    const waiting = reader.waitFor({ lineage: writer.lineage, offset: 23 });
    await fill(writer, 3);
    await writer.transact((tx) => tx.items.delete('i1'));
    await waiting;
    await expectSameState(reader, writer);
    await expectSameState(another, writer);
    expect([seen, counts]).toEqual([
      [19, 20, 21, 22, 23, 24],
      [7, 6],
    ]);
    expect((await reader.asOf(20)).items.get('i1')).toEqual({ id: 'i1', n: 15 });
    expect(await reader.diff(23, 24)).toMatchObject([{ kind: 'delete', key: 'i1' }]);
    expect(await reader.batch(2)).toMatchObject({ id: 't 2', meta: { n: 2 } });
    await reader.close();
    await fill(writer, 1);
    expect([reader.head, reader.now().items.size, seen.at(-1)]).toEqual([24, 6, 'end']);
    await writer.close();
    await another.close();
  });

  it('has no transact method, takes no lock and changes no file', async () => {
    const writer = await write();
    await fill(writer, 3);
    await writer.saveSnapshot();
    // The writer's heartbeat changes its lock file every second. Another lock would have another name.
    const files = () => readdirSync(dir).map((name) => [name, name.includes('lock') || readFileSync(join(dir, name))]);
    const before = files();
    const reader = await read();
    await reader.waitFor(3);
    expect([Object.hasOwn(reader, 'transact'), 'transact' in reader]).toEqual([false, false]);
    await reader.close();
    await reader.close();
    expect(files()).toEqual(before);
    await writer.close();
  });

  it.each(['log', 'folder'])('can be opened before the %s exists', async (missing) => {
    if (missing === 'folder') rmSync(dir, { recursive: true });
    const reader = await read();
    expect([reader.head, reader.now().items.size]).toEqual([0, 0]);
    const seen = received(reader);
    const writer = await write();
    await fill(writer, 2);
    await expectSameState(reader, writer);
    expect(seen).toEqual([1, 2]);
    await writer.close();
    await reader.close();
  });

  it('continues when the log is closed, reopened, and compacted', async () => {
    const options = { segmentBytes: 1000, keep: { batches: 3 }, host: { disk: fastDisk } };
    let writer = await write(options);
    const reader = await read();
    const seen = received(reader);
    for (let round = 0; round < 4; round++) {
      await fill(writer, 10);
      await expectSameState(reader, writer);
      await writer.saveSnapshot();
      await writer.close();
      writer = await write(options);
    }
    expect(seen).toEqual(Array.from({ length: 40 }, (_, i) => i + 1));
    const late = await read();
    await expectSameState(late, writer);
    expect(late.retainedFrom).toBeGreaterThan(1);
    await Promise.all([writer.close(), reader.close(), late.close()]);
  });

  it('reloads a restored log, and resets its streams', async () => {
    const other = createStore({ tables });
    for (let n = 1; n <= 5; n++) other.transact((tx) => tx.items.put({ id: 'o', n }));
    const bytes = await other.snapshot().toBytes();
    const writer = await write();
    await fill(writer, 8);
    const reader = await read();
    const [marked, plain] = [received(reader, { markers: true }), received(reader)];
    const live: unknown[] = [];
    reader.live((db) => db.items.get('o')?.n).subscribe((n) => live.push(n));
    const wait = reader.waitFor(100).catch((error: MemoirError) => error.code);
    const held = reader.now();
    await writer.restore(bytes);
    await expectSameState(reader, writer);
    await fill(writer, 2);
    await expectSameState(reader, writer);
    expect([marked, plain, live]).toEqual([['caughtUp 8', 'reset 5', 6, 7], ['LineageChanged'], [undefined, 5]]);
    expect([await wait, held.items.get('o')]).toEqual(['LineageChanged', undefined]);
    await writer.close();
    await reader.close();
  });

  it('reloads the log if batches were compacted before it read them', async () => {
    const writer = await write({ segmentBytes: 500, keep: { batches: 1 }, host: { disk: fastDisk } });
    await fill(writer, 4);
    const plan = planOf();
    const gate: { closed?: Promise<void> } = {};
    let running = 0;
    const held: LogPlan = {
      ...plan,
      async follow() {
        const log = await plan.follow();
        const look = log.look.bind(log);
        const watched = async () => {
          if (gate.closed !== undefined) {
            await gate.closed;
            return look();
          }
          running++;
          return look().finally(() => running--);
        };
        return Object.assign(log, { look: watched });
      },
    };
    const reader = await openStore({ tables, log: held, readOnly: true });
    const [marked, plain] = [received(reader, { markers: true }), received(reader)];
    let open = (): void => {};
    await fill(writer, 1);
    await expectSameState(reader, writer);
    gate.closed = new Promise((resolve) => (open = resolve));
    await expect.poll(() => running).toBe(0);
    for (let i = 0; i < 3; i++) {
      await fill(writer, 20);
      await writer.saveSnapshot();
    }
    open();
    await expectSameState(reader, writer);
    expect([marked, plain]).toEqual([
      ['caughtUp 4', 5, 'reset 65'],
      [5, 'OffsetCompacted'],
    ]);
    await writer.close();
    await reader.close();
  });

  it('opens although the writer removes old batches before they are read', async () => {
    const writer = await write({ segmentBytes: 500 });
    await fill(writer, 60);
    await writer.saveSnapshot();
    await fill(writer, 3);
    await writer.close();
    const opened: string[] = [];
    const disk: Disk = {
      ...systemDisk(),
      open: (path, how) => {
        const segments = readdirSync(dir).filter((name) => name.startsWith('log-'));
        // The segments are scanned in order, and then their batches are read.
        const isRead = path.endsWith(segments[0]!) && opened.slice(-2).join() === segments.slice(-2).join();
        if (isRead) rmSync(path);
        if (path.includes('/log-')) opened.push(path.slice(dir.length + 1));
        return systemDisk().open(path, how);
      },
    };
    const log = planOf({ host: { disk } });
    const reader: Reader = await openStore({ tables, log, keep: { batches: 100 }, readOnly: true });
    expect([reader.head, reader.now().items.get('i0')]).toEqual([63, { id: 'i0', n: 63 }]);
    expect(reader.retainedFrom).toBeGreaterThan(1);
    await reader.close();
  });

  it('retries opening until it has the whole history if a directory listing misses a segment', async () => {
    const writer = await write({ segmentBytes: 500 });
    await fill(writer, 20);
    await writer.close();
    let attempts = 0;
    const disk: Disk = {
      ...systemDisk(),
      async list(path) {
        const names = await systemDisk().list(path);
        const second = names.filter((name) => name.startsWith('log-')).toSorted()[1];
        return attempts++ < 3 ? names.filter((name) => name !== second) : names;
      },
    };
    const reader: Reader = await openStore({ tables, log: planOf({ host: { disk } }), readOnly: true });
    expect([reader.retainedFrom, reader.head]).toEqual([1, 20]);
    await reader.close();
  });

  it('closes when the log becomes unreadable, reports why, and keeps its last state', async () => {
    const writer = await write({ segmentBytes: 400 });
    await fill(writer, 9);
    await writer.close();
    const reader = await read();
    const seen = received(reader);
    const segments = readdirSync(dir).filter((name) => name.startsWith('log-'));
    writeFileSync(join(dir, 'log-0000000000000010.avro'), new Uint8Array(100));
    expect(segments.length).toBeGreaterThan(1);
    await eventually(() => expect(seen).toEqual(['StoreClosed']));
    expect(errors.splice(0)).toMatchObject([{ code: expect.stringMatching(/Damaged|FormatUnknown/) as string }]);
    expect([reader.head, reader.now().items.size]).toEqual([9, 7]);
    await reader.close();
  });

  it('reports that the folder was removed, ends its streams and keeps its last state', async () => {
    const writer = await write();
    await fill(writer, 3);
    await writer.close();
    const reader = await read();
    const seen = received(reader);
    rmSync(dir, { recursive: true });
    await eventually(() => expect(seen).toEqual(['StoreClosed']));
    expect(errors.splice(0)).toMatchObject([{ code: 'LineageChanged' }]);
    expect([reader.head, reader.now().items.size]).toEqual([3, 3]);
    await reader.close();
  });

  it('keeps its last state if the newest entry is damaged', async () => {
    const writer = await write();
    await fill(writer, 3);
    await writer.close();
    const reader = await read();
    const seen = received(reader);
    const path = join(
      dir,
      readdirSync(dir).find((name) => name.startsWith('log-'))!,
    );
    const bytes = readFileSync(path);
    bytes[bytes.length - 30]! ^= 1;
    writeFileSync(path, bytes);
    await eventually(() => expect(seen).toEqual(['StoreClosed']));
    expect(errors.splice(0)).toMatchObject([{ code: 'Damaged' }]);
    expect([reader.head, reader.now().items.size]).toEqual([3, 3]);
    await reader.close();
  });

  it('resets its streams when the folder is replaced by another log', async () => {
    const otherDir = testFolder();
    const other = await openStore({ tables, log: fileLog({ dir: otherDir }) });
    await fill(other, 9);
    await other.close();
    const writer = await write();
    await fill(writer, 3);
    await writer.close();
    const reader = await read();
    const [marked, plain] = [received(reader, { markers: true }), received(reader)];
    renameSync(dir, join(testFolder(), 'old'));
    renameSync(otherDir, dir);
    await eventually(() => expect([marked, plain]).toEqual([['caughtUp 3', 'reset 9'], ['LineageChanged']]));
    expect(reader.now().items.size).toBe(7);
    await reader.close();
  });

  it.each([
    ['snapshot', {}],
    ['lineage', 'x'],
    ['pendingBytesMax', 1],
    ['rowBytesMax', 1],
    ['wrong', 1],
    ['readOnly', 'yes'],
  ])('rejects the option %s', async (name, value) => {
    const options = { tables, log: planOf(), readOnly: true, [name]: value };
    await expect(openStore(options as never)).rejects.toMatchObject({ code: 'DefinitionInvalid', path: name });
  });

  it('rejects logs that cannot be followed, and incompatible tables', async () => {
    const log = new MemoryMedium().plan();
    await expect(openStore({ tables, log, readOnly: true })).rejects.toMatchObject({ path: 'log' });
    const writer = await write();
    await fill(writer, 1);
    const strict = { items: table(t.strict({ id: t.string, n: t.string }), { primaryKey: 'id' }) };
    const opening = openStore({ tables: strict, log: planOf(), readOnly: true });
    await expect(opening).rejects.toMatchObject({ code: 'SchemaIncompatible' });
    await writer.close();
  });
});
