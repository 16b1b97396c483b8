import { readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { json, openStore, projection, readLog, table } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog, writeSnapshot } from 'memoir/log/file';
import * as t from 'io-ts';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { NodeLog } from '../../../../../src/log/stored/node-log.js';
import { heap } from '../../../../../src/platform/runtime/heap.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import {
  documentOptions,
  editAt,
  editedInMemory,
  editUpTo,
  randomText,
} from '../../../../support/logs/edited-documents.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';

const LAST = 90;

let dir: string;
beforeEach(() => void (dir = testFolder()));

const segmentsIn = (folder = dir) =>
  readdirSync(folder)
    .filter((name) => name.startsWith('log-'))
    .map((name) => join(folder, name));
const logBytes = (folder = dir) => segmentsIn(folder).reduce((sum, path) => sum + statSync(path).size, 0);
const formatsIn = (folder = dir) =>
  segmentsIn(folder).map((path) => /memoir\.format.(\d+)/s.exec(readFileSync(path, 'latin1'))![1]);

describe.each([avro, json])('a folder with rows as $name', (codec) => {
  const log = (folder = dir) => fileLog({ dir: folder, codec, fsync: 'never' });

  async function open(options: object = {}) {
    const store = await openStore({ ...documentOptions, log: log(), keep: { batches: 2 }, retain: 'all', ...options });
    onTestFinished(() => store.close());
    return store;
  }

  async function write(last: number, length?: number): Promise<void> {
    await using store = await open();
    await editUpTo(store, last, length);
  }

  async function expectBatches(last: number, folder = dir, from = 1): Promise<void> {
    const expected = editedInMemory(last);
    const batches = await Array.fromAsync(readLog({ ...documentOptions, log: log(folder), from }));
    expect(batches.map(({ changes }) => changes)).toEqual(
      Array.from({ length: last + 1 - from }, (_, i) => expected.batch(from + i).changes),
    );
  }

  it('stores what has changed, and reads whole batches from any offset', async () => {
    await write(LAST);
    expect([formatsIn(), logBytes() < LAST * 600]).toEqual([['10'], true]);
    for (const from of [1, 50, LAST]) await expectBatches(LAST, dir, from);
    expect((await log().verify()).isWhole).toBe(true);
  });

  it('gives the past to each kind of reader, also after a restart in the middle of a segment', async () => {
    await write(LAST / 2);
    await write(LAST);
    const [store, expected] = [await open(), editedInMemory(LAST)];
    const texts = (versions: readonly { after?: { text: string } | undefined }[]) =>
      versions.map(({ after }) => after?.text);
    expect(texts(await store.history('documents', 1))).toEqual(texts(expected.history('documents', 1)));
    expect([...(await store.asOf(33)).documents.scan()]).toEqual([...expected.asOf(33).documents.scan()]);
    expect(await Array.fromAsync(store.stream('document-1').read())).toHaveLength(LAST / 3 - 1);
    for (let offset = LAST; offset > 0; offset--)
      expect((await store.batch(offset)).changes).toEqual(expected.batch(offset).changes);
    const counts = table(t.strict({ id: t.number, count: t.number }), { primaryKey: 'id' });
    const edits = projection({
      name: 'edits',
      events: documentOptions.events,
      tables: { counts },
      on: {
        Edited: (tx, { data: { id } }) => void tx.counts.put({ id, count: (tx.counts.get(id)?.count ?? 0) + 1 }),
      },
    });
    using built = await store.project(edits);
    expect(built.now().counts.get(0)?.count).toBe(LAST / 3);
  });

  it('is followed by a read-only store', async () => {
    const writer = await open();
    await editUpTo(writer, 1);
    const reader = await open({ readOnly: true });
    for (const last of [2, 10, 11, 40]) {
      await editUpTo(writer, last);
      await reader.waitFor(last);
      expect([...reader.now().documents.scan()]).toEqual([...writer.now().documents.scan()]);
    }
  });

  it('has no piece of an erased text, and is small again', async () => {
    await write(LAST);
    const store = await open();
    const secret = randomText(9, 600);
    const { text } = store.now().documents.getOrThrow(1);
    // Each part is only ever stored as an edit.
    for (const length of [200, 400, 600])
      await store.transact((tx) => tx.documents.update(1, { text: text + secret.slice(0, length) }));
    await store.erase({ table: 'documents', key: 1 }, { fields: { text: 'erased' } });
    await store.close();
    const files = readdirSync(dir).map((name) => readFileSync(join(dir, name), 'latin1'));
    const pieces = (text + secret).match(/.{12}/g)!;
    expect(pieces.filter((piece) => files.some((file) => file.includes(piece)))).toEqual([]);
    expect([new Set(formatsIn()), logBytes() < LAST * 600]).toEqual([new Set(['11']), true]);
    const reopened = await open();
    await reopened.erase({ table: 'documents', key: 0 }, { fields: { text: 'erased' } });
    expect([...(await reopened.asOf(60)).documents.scan()].map((row) => row.text)).toEqual([
      'erased',
      'erased',
      editedInMemory(60).now().documents.get(2)?.text,
    ]);
    expect((await log().verify()).isWhole).toBe(true);
  });

  it('keeps its hash chain when the first entries of a segment are deleted', async () => {
    await write(LAST);
    const opened = (await log().open()) as NodeLog;
    await opened.deleteBefore(50);
    await opened.close();
    await expectBatches(LAST, dir, 50);
    expect([(await log().verify()).isClean, logBytes() < 40 * 600]).toEqual([true, true]);
  });

  it('gets other times from a repair', async () => {
    await write(LAST);
    await log().repair({ latest: new Date(1000) });
    await expectBatches(LAST);
    expect(logBytes()).toBeLessThan(LAST * 600);
  });

  describe('with a damaged base', () => {
    /** Batch 4 has the first base of document 1. Returns its segment. */
    function damage(): string {
      const [path] = segmentsIn();
      const bytes = readFileSync(path!);
      bytes[bytes.indexOf('<4>') + 10]! ^= 1;
      writeFileSync(path!, bytes);
      return path!;
    }

    it('names each batch that depends on it', async () => {
      await write(13);
      damage();
      const message = expect.stringContaining('These batches depend on a damaged row: 7, 10, 13') as string;
      const { before, after } = await log().repair();
      expect(before.files[0]).toMatchObject({ fault: { message }, dependents: [7, 10, 13] });
      expect([after.isWhole, after.head]).toEqual([true, 3]);
    });

    it('refuses to read those batches, and reads the others', async () => {
      await write(13);
      const store = await open();
      await store.history('documents', 0);
      damage();
      await expect(store.batch(7)).rejects.toThrow('has a damaged row, which entry 7 needs');
      expect((await store.batch(9)).changes).toEqual(editedInMemory(9).batch(9).changes);
    });

    it('is repaired from a backup that lacks the batches which depend on it', async () => {
      const backup = join(testFolder(), 'backup');
      const store = await open();
      await editUpTo(store, 7);
      await log().updateBackup(backup);
      await editUpTo(store, 30);
      await store.close();
      damage();
      const { after } = await log().repair({ from: backup });
      expect([after.isWhole, after.isClean, after.lineage]).toEqual([true, true, store.lineage]);
      await expectBatches(30);
    });
  });

  it('keeps the batches after a snapshot in the middle of a segment, as 0.14 wrote it', async () => {
    const [store, other] = [await open(), testFolder()];
    await editUpTo(store, 12);
    await writeSnapshot(join(other, 'snapshot'), store.snapshot());
    await editUpTo(store, 30);
    await store.close();
    renameSync(join(other, 'snapshot'), join(dir, 'snapshot-0000000000000012.avro'));
    const [path, ...others] = segmentsIn();
    const bytes = readFileSync(path!);
    bytes[bytes.indexOf('<8>')]! ^= 1;
    writeFileSync(path!, bytes);
    const { before, after } = await log().repair();
    expect([others, before.head, after.isWhole, after.floor, after.head]).toEqual([[], 30, true, 9, 30]);
    await expectBatches(30, dir, 9);
    expect([...(await open()).now().documents.scan()]).toEqual([...editedInMemory(30).now().documents.scan()]);
  });

  it('begins a segment after each snapshot, under load, after a restart, in a backup and in an erasure', async () => {
    const [store, backup] = [await open(), join(testFolder(), 'backup')];
    const snapshots: number[] = [];
    for (const last of [30, 60]) {
      const editing = editUpTo(store, last);
      await store.waitFor(last - 20);
      snapshots.push(await store.saveSnapshot());
      await editing;
    }
    snapshots.push(await store.saveSnapshot());
    await store.close();
    const next = await open();
    await editUpTo(next, 70);
    snapshots.push(await next.saveSnapshot());
    await next.erase({ table: 'documents', key: 1 }, { fields: { text: 'erased' } });
    await log().updateBackup(backup);
    // The backup lacks the older snapshots, which the store has deleted.
    for (const [folder, kept] of [
      [dir, snapshots],
      [backup, snapshots.slice(-2)],
    ] as const) {
      const bases = segmentsIn(folder).map((path) => Number(/log-(\d+)\.avro/.exec(path)![1]));
      expect(bases).toEqual(expect.arrayContaining(kept.map((offset) => offset + 1)));
    }
  });

  it('has a backup that is small, too', async () => {
    const backup = join(testFolder(), 'backup');
    await write(LAST / 2);
    await log().updateBackup(backup);
    await write(LAST);
    await log().updateBackup(backup);
    await expectBatches(LAST, backup);
    expect(logBytes(backup)).toBeLessThan(LAST * 700);
  });

  it('counts the rows that it keeps, and stays within a share of the memory', async () => {
    const store = await open();
    const kept = () => store.stats().memory!.otherBytes!['logIndexes']!;
    await editUpTo(store, 4, 100_000);
    expect(kept()).toBeGreaterThan(300_000);
    const limit = vi.spyOn(heap, 'limit', 'get').mockReturnValue(2 ** 25);
    onTestFinished(() => limit.mockRestore());
    for (let id = 3; id < 40; id++) {
      await store.transact((tx) => tx.documents.insert({ id, views: 0, text: 'x'.repeat(100_000) }));
      await store.transact((tx) => tx.documents.update(id, { views: 1 }));
    }
    // Without the limit, it would keep all 40 rows.
    expect(kept()).toBeLessThan(3_400_000);
  });

  it('spaces checkpoints by the size that the batches had before', async () => {
    await write(600, 20_000);
    const opened = (await log().open()) as NodeLog;
    onTestFinished(() => opened.close());
    const indexed = opened.index!({ migrated: () => undefined, written: {}, tables: {} } as never)!;
    expect(indexed.bytesFrom(1)).toBeLessThan(600 * 1000);
    expect(indexed.originalBytesFrom!(1) / (600 * 40_000)).toBeCloseTo(1, 0);
  });
});

it('saves snapshots by the packed size of the log, and keeps no more old ones than the log takes space', async () => {
  const log = new SimulatedHost().plan(new SimulatedDisk());
  await using store = await openStore({ ...documentOptions, log, keep: { batches: 2 }, retain: 'all' });
  await store.transact((tx) => tx.notes.insert({ id: 1, text: 'x'.repeat(200_000) }));
  await store.transact(editAt(1, 20_000));
  const filesOf = async (wanted: string) => (await log.inspect()).files.filter(({ kind }) => kind === wanted);
  const sizeOf = (files: readonly { bytes: number }[]) => files.reduce((sum, { bytes }) => sum + bytes, 0);
  // These batches have 5 MB before they are packed, and the next 60 have 2.4 MB.
  await editUpTo(store, 120);
  expect(await filesOf('snapshot')).toEqual([]);
  for (let last = 180; last <= 540; last += 60) {
    await editUpTo(store, last);
    await store.saveSnapshot();
  }
  const older = (await filesOf('snapshot')).slice(0, -2);
  expect(sizeOf(older)).toSatisfy((bytes: number) => bytes > 0);
  expect(sizeOf(older)).toBeLessThanOrEqual(sizeOf(await filesOf('segment')));
});

it('gives the versions in the history of a row one copy of a large value that has not changed', async () => {
  const tables = {
    lists: table(t.strict({ id: t.number, views: t.number, items: t.array(t.string) }), { primaryKey: 'id' }),
  };
  const open = () => openStore({ tables, log: fileLog({ dir, fsync: 'never' }), keep: { batches: 0 }, retain: 'all' });
  await using store = await open();
  for (let views = 0; views < 6; views++)
    await store.transact((tx) => tx.lists.put({ id: 1, views, items: [String(views < 3).repeat(500)] }));
  const versions = (await store.history('lists', 1)).map(({ after }) => after!);
  expect(versions.map(({ views, items }) => [views, items[0]!.length])).toEqual(
    [0, 1, 2, 3, 4, 5].map((views) => [views, views < 3 ? 2000 : 2500]),
  );
  expect(new Set(versions.map(({ items }) => items)).size).toBe(2);
});
