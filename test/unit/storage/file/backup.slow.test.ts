import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog, type FileLogOptions } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import type { Disk, FileIdentity } from '../../../../src/storage/file/host/disk.js';
import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { windowsDisk } from '../../../../src/storage/file/host/windows-disk.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../support/logs/fast-disk.js';
import { copyFolder } from '../../../support/logs/copy-folder.js';

const tables = { tasks: table(t.strict({ id: t.Int, text: t.string }), { primaryKey: 'id' }) };

let root: string;
beforeEach(() => {
  root = testFolder();
});

const open = async (name: string, options: Partial<FileLogOptions> = {}, onError?: (error: unknown) => void) =>
  openStore({
    tables,
    log: fileLog({ dir: join(root, name), fsync: 'never', ...options }),
    ...(options.keep && { retain: options.keep }),
    ...(onError && { onError }),
  });
type Store = Awaited<ReturnType<typeof open>>;
const insert = async (store: Store, from: number, to: number) => {
  for (let id = from; id <= to; id++) await store.transact((tx) => tx.tasks.insert({ id, text: 'x'.repeat(100) }));
};

describe('backup', () => {
  it('refuses a folder within that of the log', async () => {
    const store = await open('data');
    await insert(store, 1, 1);
    await store.close();
    const [dir, inside] = [join(root, 'data'), join(root, 'data/backups/today')];
    await expect(fileLog({ dir }).backup(inside)).rejects.toMatchObject({ code: 'OptionInvalid', file: inside });
    await expect(fileLog({ dir: inside }).restore(dir)).rejects.toMatchObject({ code: 'OptionInvalid' });
    expect(existsSync(join(dir, 'backups'))).toBe(false);
    await fileLog({ dir }).backup(`${dir}-2`);
  });

  it('copies a store while it is written to, and the copy can be restored', async () => {
    const store = await open('data', { segmentBytes: 2000 });
    await insert(store, 1, 50);
    await store.saveSnapshot();
    const writing = insert(store, 51, 400);
    const log = fileLog({ dir: join(root, 'data') });
    const { head, isWhole } = await log.backup(join(root, 'backup'));
    expect(head).toBeGreaterThanOrEqual(50);
    expect(isWhole).toBe(true);
    await writing;
    await store.close();

    await expect(log.restore(join(root, 'backup'))).rejects.toMatchObject({ code: 'LogNotEmpty' });
    await fileLog({ dir: join(root, 'restored') }).restore(join(root, 'backup'));
    const restored = await open('restored');
    expect(restored.now().tasks.size).toBe(head);
    expect((await restored.asOf(10)).tasks.size).toBe(10);
    expect(restored.lineage).not.toBe(store.lineage);
    await restored.close();
  });

  it('copies what is left of the history if the writer removes old files meanwhile', async () => {
    const store = await open('data', { segmentBytes: 1000 });
    await insert(store, 1, 300);
    await store.saveSnapshot();
    await insert(store, 301, 310);
    await store.close();
    const dir = join(root, 'data');
    const disk: Disk = {
      ...systemDisk(),
      open: (path, how) => {
        const segments = readdirSync(dir).filter((name) => name.startsWith('log-'));
        if (path.startsWith(join(dir, 'log-')))
          for (const name of segments.slice(0, Math.min(2, segments.length - 5))) unlinkSync(join(dir, name));
        return systemDisk().open(path, how);
      },
    };
    const { floor, head, isWhole } = await fileLog({ dir, host: { disk } }).backup(join(root, 'backup'));
    expect([floor > 1, head, isWhole]).toEqual([true, 310, true]);
    const copy = await open('backup');
    expect(copy.now().tasks.size).toBe(310);
    await copy.close();
  });

  it('never mixes the files of a log with those that replace it meanwhile', async () => {
    const other = await open('other');
    const store = await open('data', { segmentBytes: 1 });
    const write = async (to: Store, text: string, ids: readonly number[]) => {
      for (const id of ids) await to.transact((tx) => tx.tasks.insert({ id, text }));
    };
    await write(other, 'new', [1, 2, 3]);
    await write(store, 'old', [1, 2, 3]);
    await store.saveSnapshot();
    await write(store, 'old', [4]);
    const dir = join(root, 'data');
    let isRestored = false;
    const disk: Disk = {
      ...systemDisk(),
      async open(path, how) {
        const file = await systemDisk().open(path, how);
        if (isRestored || !path.startsWith(join(dir, 'snapshot-'))) return file;
        isRestored = true;
        await store.restore(await other.snapshot().toBytes());
        await write(store, 'new', [4]);
        return file;
      },
    };
    await fileLog({ dir, host: { disk } }).backup(join(root, 'backup'));
    await Promise.all([store.close(), other.close()]);
    const copy = await open('backup');
    expect([1, 4].map((id) => copy.now().tasks.get(id)?.text)).toEqual(['new', 'new']);
    await copy.close();
  });

  it('rejects a damaged log, and leaves no files', async () => {
    const store = await open('data', { segmentBytes: 2000 });
    await insert(store, 1, 50);
    await store.close();
    const [first] = readdirSync(join(root, 'data')).filter((name) => name.startsWith('log-'));
    truncateSync(join(root, 'data', first!), 1000);
    await expect(fileLog({ dir: join(root, 'data') }).backup(join(root, 'backup'))).rejects.toThrow(first!);
    expect(readdirSync(root).filter((name) => name !== 'data')).toEqual([]);
  });
});

describe('a copy of a folder', () => {
  const minute = 60_000;

  function hostWith(change: (file: FileIdentity) => Partial<FileIdentity>) {
    const identity = async (path: string) => {
      const file = await systemDisk().identity!(path);
      return { ...file, ...change(file) };
    };
    return { disk: { ...systemDisk(), identity } };
  }

  const sameTimes = hostWith(() => ({ bornAt: 1, changedAt: 2 }));
  const onWindows = { disk: windowsDisk(sameTimes.disk, { later: () => Promise.resolve(), now: () => undefined }) };

  it.each([
    ['was made at once', {}, {}],
    ['has the same times on Windows', onWindows, onWindows],
    ['has the same inode', hostWith(() => ({ inode: '1' })), hostWith(() => ({ inode: '1' }))],
    [
      'was made a minute later, where files have no time of creation,',
      hostWith(() => ({ bornAt: 0 })),
      hostWith(({ changedAt }) => ({ bornAt: 0, changedAt: changedAt + minute })),
    ],
  ])('that %s has a new lineage, so that a position in the original is rejected', async (_, host, copyHost) => {
    const store = await open('data', { host });
    await insert(store, 1, 10);
    await store.close();
    await copyFolder(join(root, 'data'), join(root, 'copy'), { preserveTimestamps: true });
    const original = await open('data', { host });
    await insert(original, 11, 20);
    const position = { lineage: original.lineage, offset: 16 };
    await original.close();
    expect(original.lineage).toBe(store.lineage);

    const copy = await open('copy', { host: copyHost });
    await insert(copy, 11, 30);
    expect(() => copy.changes({ from: position }).subscribe()).toThrow(
      expect.objectContaining({ code: 'LineageChanged' }) as Error,
    );
    await copy.close();
    const reopened = await open('copy', { host: copyHost });
    expect([reopened.lineage, reopened.head]).toEqual([copy.lineage, 30]);
    await reopened.close();
  });

  it('keeps the lineage with isCopy: false, and gets a new one with isCopy: true', async () => {
    const store = await open('data');
    await insert(store, 1, 3);
    await store.close();
    await copyFolder(join(root, 'data'), join(root, 'moved'));
    const moved = await open('moved', { isCopy: false });
    expect(moved.lineage).toBe(store.lineage);
    await moved.close();
    const restored = await open('data', { isCopy: true });
    expect(restored.lineage).not.toBe(store.lineage);
    await restored.close();
    const reopened = await open('data');
    expect([reopened.lineage, reopened.head]).toEqual([restored.lineage, 3]);
    await reopened.close();
  });

  /** Does not wait for the heartbeat of the original. */
  const quick = { after: (ms: number, then: () => void) => (setTimeout(then, ms / 100), () => undefined) };

  /** Copies the files that a folder has now, one after the other, and does something before each. */
  async function copySlowly(before: (name: string) => Promise<void>): Promise<void> {
    mkdirSync(join(root, 'copy'));
    for (const name of readdirSync(join(root, 'data')).toSorted()) {
      await before(name);
      const from = join(root, 'data', name);
      // Like cp, it reports missing files and goes on.
      if (existsSync(from)) copyFileSync(from, join(root, 'copy', name));
    }
  }

  it('opens though the original saved snapshots and removed files before each file', async () => {
    const options = { segmentBytes: 3000, snapshotEvery: { batches: 1e9 }, keep: { batches: 5 } };
    let store = await open('data', options);
    const write = async (count: number) => {
      await insert(store, store.head + 1, store.head + count);
      await store.saveSnapshot();
    };
    for (let i = 0; i < 4; i++) await write(10);
    const { head } = store;
    await copySlowly(async (name) => {
      await write(10);
      // A restart does not shorten the time that the files stay.
      if (!name.startsWith('snapshot')) return;
      await store.close();
      store = await open('data', options);
    });
    const errors: unknown[] = [];
    const copy = await open('copy', { host: quick }, (error) => errors.push(error));
    expect(copy.head).toBeGreaterThanOrEqual(head);
    expect(copy.now().tasks.size).toBe(copy.head);
    expect(errors).toEqual([]);
    copy.check();
    await Promise.all([store.close(), copy.close()]);
  });

  it('opens at its newest recoverable state if files are missing, and reports an incomplete copy', async () => {
    for (const [missing, head] of [
      [/^log-0+[45]\./, 24],
      [/^log-0+(9|1\d|2[0-3])\./, 16],
      [/^log-0+(\d|1\d|2[0-3])\./, 16],
    ] as const) {
      const store = await open('data', { segmentBytes: 1000 });
      await insert(store, 1, 16);
      await store.saveSnapshot();
      await insert(store, 17, 24);
      await copySlowly(() => Promise.resolve());
      for (const name of readdirSync(join(root, 'copy'))) if (missing.test(name)) unlinkSync(join(root, 'copy', name));
      const errors: unknown[] = [];
      const copy = await open('copy', { host: quick }, (error) => errors.push(error));
      expect([copy.head, copy.now().tasks.size]).toEqual([head, head]);
      expect(errors).toMatchObject([
        { code: 'Damaged', message: expect.stringContaining('incomplete copy') as string },
      ]);
      await Promise.all([store.close(), copy.close()]);
      for (const name of ['data', 'copy']) rmSync(join(root, name), { recursive: true });
    }
  });

  it.each(['before', 'after'])(
    'opens if the original was opened or closed during the copy (clean-shutdown marker copied %s the log)',
    async (when) => {
      let store = await open('data');
      await insert(store, 1, 5);
      await store.close();
      const reopen = async () => {
        store = await open('data');
        await insert(store, 6, 9);
      };
      if (when === 'after') await reopen();
      await copySlowly(async (name) => {
        if (when === 'before' && name.startsWith('log-')) await reopen();
      });
      if (when === 'after') {
        await insert(store, 10, 12);
        await store.close();
        copyFileSync(join(root, 'data/clean'), join(root, 'copy/clean'));
      }
      const copy = await open('copy', { host: quick }, () => undefined);
      expect([copy.head, copy.now().tasks.size]).toEqual([9, 9]);
      expect(copy.lineage).not.toBe(store.lineage);
      await Promise.all([store.close(), copy.close()]);
    },
  );

  it('is still refused if a file is damaged', async () => {
    const store = await open('data', { segmentBytes: 1000 });
    await insert(store, 1, 10);
    await store.close();
    await copySlowly(() => Promise.resolve());
    const [, second] = readdirSync(join(root, 'copy')).filter((name) => name.startsWith('log-'));
    truncateSync(join(root, 'copy', second!), 950);
    await expect(open('copy', { host: quick })).rejects.toMatchObject({ code: 'Damaged' });
  });
});

describe('files that are no longer needed', () => {
  const log = /^(log|snapshot)-/;
  const files = () => readdirSync(join(root, 'data')).filter((name) => log.test(name));

  it('are removed after a minute', async () => {
    const store = await open('data', { segmentBytes: 1000, keep: { batches: 5 }, host: { disk: fastDisk } });
    for (let i = 0; i < 5; i++) {
      await insert(store, store.head + 1, store.head + 10);
      await store.saveSnapshot();
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    expect(files().filter((name) => name.startsWith('snapshot'))).toHaveLength(2);
    expect(Number(/\d+/.exec(files()[0]!)![0])).toBeGreaterThan(30);
    await store.close();
  });

  it('are removed at once if they take more space than the others', async () => {
    const store = await open('data', { segmentBytes: 1e5, keep: { batches: 5 } });
    const text = 'x'.repeat(1e5);
    for (let n = 0; n < 20; n++) {
      await store.transact((tx) => tx.tasks.put({ id: 1, text: `${n} ${text}` }));
      await store.saveSnapshot();
    }
    const bytes = files().reduce((sum, name) => sum + statSync(join(root, 'data', name)).size, 0);
    expect(bytes).toBeLessThan(2.5e6);
    await store.close();
  });
});

describe('a log that has lost entries', () => {
  it('continues from a newer snapshot with a new lineage, and reports the loss', async () => {
    for (const lost of [/^log-0+([3-9]|\d\d)/, /^(log|clean)/]) {
      const store = await open('data', { segmentBytes: 1000 });
      await insert(store, 1, 30);
      await store.saveSnapshot();
      await store.close();
      for (const name of readdirSync(join(root, 'data')))
        if (lost.test(name) || name === 'clean') unlinkSync(join(root, 'data', name));
      const errors: unknown[] = [];
      const reopened = await open('data', {}, (error) => errors.push(error));
      expect([reopened.head, reopened.now().tasks.size]).toEqual([30, 30]);
      expect(reopened.lineage).not.toBe(store.lineage);
      expect(errors).toMatchObject([{ code: 'Damaged', message: expect.stringContaining('were lost') as string }]);
      await insert(reopened, 31, 32);
      await reopened.close();
      rmSync(join(root, 'data'), { recursive: true });
    }
  });

  it.each([
    ['empty', ''],
    ['zeroed', '\0'.repeat(5000)],
  ])('is rejected if its newest segment is %s, after a crash and after a clean shutdown', async (_, content) => {
    for (const isClean of [false, true]) {
      const store = await open('data', { segmentBytes: 3000 });
      await insert(store, 1, 30);
      await store.close();
      const dir = join(root, 'data');
      const newest = readdirSync(dir).findLast((name) => name.startsWith('log-'))!;
      writeFileSync(join(dir, newest), content);
      if (!isClean) unlinkSync(join(dir, 'clean'));
      await expect(open('data')).rejects.toMatchObject({ code: 'Damaged', file: join(dir, newest) });
      const { after, dropped } = await fileLog({ dir }).repair();
      expect([after.isWhole, dropped]).toEqual([true, [newest]]);
      const reopened = await open('data');
      expect(reopened.now().tasks.size).toBe(after.head);
      expect(reopened.lineage).not.toBe(store.lineage);
      await reopened.close();
      rmSync(dir, { recursive: true });
    }
  });
});
