import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

import { beforeEach, describe, expect, it } from 'vitest';

import { fileLog } from '../../../../../src/entries/log-file.js';
import type { Disk } from '../../../../../src/storage/file/host/disk.js';
import { systemDisk } from '../../../../../src/storage/file/host/node-host.js';
import type { ByteLog, LogEntry, LogChange } from '../../../../../src/log/byte-log.js';
import { testFolder } from '../../../../support/folders/temporary-folders.js';
import { bodiesAfter, bodyOf, collect, schemaOf } from '../../../../support/logs/byte-log-contract.js';
import { root } from '../../../../support/repository/repository.js';
import { snapshotBytes } from '../../../../support/logs/snapshot-bytes.js';

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

const plan = () => fileLog({ dir, segmentBytes: 2000 });
const schema = schemaOf('a');

/** Replaces the text of entries by another. */
const replacing = (offsets: readonly number[], text = 'replaced'): LogChange => ({
  entry: ({ offset }) => (offsets.includes(offset) ? bodyOf(offset, text) : undefined),
  snapshot: (bytes) => Promise.resolve(bytes),
});

async function appendEach(log: ByteLog, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await log.append(bodiesAfter(log.head, 1, 'secret'), schema);
}

async function textsOf(entries: AsyncIterable<LogEntry>): Promise<readonly string[]> {
  return (await collect(entries)).map(({ body }) => new TextDecoder().decode(body));
}

const filesIn = (folder: string): readonly string[] =>
  (readdirSync(folder, { recursive: true }) as string[]).filter((name) => statSync(join(folder, name)).isFile());

/** Looks for the whole body: a random salt follows the text, and can make `secret 45` of `secret 4`. */
function hasSecret(offset: number): boolean {
  const body = Buffer.from(bodyOf(offset, `secret ${offset}`));
  return filesIn(dir).some((name) => readFileSync(join(dir, name)).includes(body));
}

async function erase(log: ByteLog, offsets: readonly number[]) {
  const rewrite = await log.rewrite!(replacing(offsets));
  return rewrite.commit(bodyOf(log.head + 1, 'erased'), schema);
}

describe('rewriting a log', () => {
  it('replaces entries, appends one, and leaves no byte of the old ones', async () => {
    const log = await plan().open();
    await appendEach(log, 40);
    expect(hasSecret(7)).toBe(true);
    const { rewritten } = await erase(log, [7, 8, 40]);
    expect(rewritten.length).toBeGreaterThan(1);
    expect(log.head).toBe(41);
    const texts = await textsOf(log.read(1));
    expect(texts[6]).toContain('replaced');
    expect(texts[8]).toContain('secret 9');
    for (const offset of [7, 8, 40]) expect(hasSecret(offset)).toBe(false);
    await appendEach(log, 5);
    await log.close();
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, floor: 1, head: 46 });
    const again = await plan().open();
    expect(await textsOf(again.read(1))).toHaveLength(46);
    await again.close();
  });

  it('writes only the files that change once all are in the new format', async () => {
    const log = await plan().open();
    await appendEach(log, 60);
    await erase(log, [1]);
    await appendEach(log, 1);
    const before = new Map(filesIn(dir).map((name) => [name, readFileSync(join(dir, name))]));
    const { rewritten } = await erase(log, [2]);
    expect(rewritten).toHaveLength(2);
    const same = filesIn(dir).filter((name) => before.get(name)?.equals(readFileSync(join(dir, name))) === true);
    expect(same.filter((name) => name.startsWith('log-')).length).toBeGreaterThan(0);
    await erase(log, [2]);
    await log.close();
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, head: 64 });
  });

  it('includes entries that were appended while it began', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    const rewrite = await log.rewrite!(replacing([5, 45]));
    await appendEach(log, 30);
    expect(hasSecret(45)).toBe(true);
    await rewrite.commit(bodyOf(61, 'erased'), schema);
    expect(hasSecret(45)).toBe(false);
    expect(await textsOf(log.read(1))).toHaveLength(61);
    await log.close();
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, head: 61 });
  });

  it('leaves the log as it is if it is cancelled', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    const before = filesIn(dir);
    const rewrite = await log.rewrite!(replacing([5]));
    await rewrite.cancel();
    expect(filesIn(dir)).toEqual(before);
    await log.close();
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, head: 30 });
  });

  it('removes set-aside files, obsolete files and damaged snapshots', async () => {
    const log = await plan().open();
    await appendEach(log, 60);
    const save = (offset: number) =>
      log.shelf.save(
        offset,
        (async function* () {
          await Promise.resolve();
          yield snapshotBytes(offset);
        })(),
      );
    for (const offset of [10, 50, 60]) await save(offset);
    await log.shelf.prune(60, 1);
    await log.compact(51);
    const aside = join(dir, `aside-${'0'.repeat(32)}`);
    mkdirSync(aside);
    writeFileSync(join(aside, 'log-0000000000000001.avro'), 'secret');
    writeFileSync(join(dir, 'snapshot-0000000000000005.avro.aside'), 'secret');
    const rewrite = await log.rewrite!({ ...replacing([]), snapshot: () => Promise.resolve(undefined) });
    const { removed } = await rewrite.commit(bodyOf(61, 'erased'), schema);
    expect(removed).toEqual(expect.arrayContaining([`aside-${'0'.repeat(32)}`, 'log-0000000000000001.avro']));
    expect(filesIn(dir).filter((name) => !/^(?:log-|lock-|floor-|clean$)/.test(name))).toEqual([]);
    await log.close();
  });

  it('does not keep another process from taking over while it writes', async () => {
    const log = await plan().open();
    await appendEach(log, 3);
    await log.close();
    mkdirSync(join(dir, `replace-${'0'.repeat(32)}.tmp`));
    const removeEmptyDir = () => Promise.reject(Object.assign(new Error('not empty'), { code: 'ENOTEMPTY' }));
    const again = await fileLog({ dir, host: { disk: { ...systemDisk(), removeEmptyDir } } }).open();
    expect(again.head).toBe(3);
    await again.close();
  });

  it('is completed by the next process if it was interrupted after its commit', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    const copy = testFolder();
    await log.close();
    cpSync(dir, copy, { recursive: true });
    const again = await plan().open();
    await erase(again, [3]);
    await again.close();
    // The state between the commit and the first renamed file.
    const replacement = join(copy, `replace-${'1'.repeat(32)}`);
    mkdirSync(replacement);
    for (const name of filesIn(dir).filter((one) => !one.startsWith('lock-')))
      cpSync(join(dir, name), join(replacement, name));
    writeFileSync(join(replacement, 'erased'), '');
    rmSync(dir, { recursive: true });
    cpSync(copy, dir, { recursive: true });
    expect(hasSecret(3)).toBe(true);
    const recovered = await fileLog({ dir, segmentBytes: 2000, isCopy: false }).open();
    expect(recovered.head).toBe(31);
    await recovered.close();
    expect(hasSecret(3)).toBe(false);
    expect(readdirSync(dir).filter((name) => /^(?:aside|replace|erased)/.test(name))).toEqual([]);
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, head: 31 });
  });
});

describe('the first erasure from a log of format 1', () => {
  it('keeps releases that know only this format from appending to files that are still to be replaced', async () => {
    cpSync(join(root, 'test/compatibility/golden/format-1/avro'), dir, { recursive: true });
    let isDead = false;
    const rename = async (from: string, to: string) => {
      if (isDead) throw new Error('the process has died');
      await systemDisk().rename(from, to);
      isDead = /replace-[0-9a-f]{32}$/.test(to);
    };
    const log = await fileLog({ dir, isCopy: false, host: { disk: { ...systemDisk(), rename } } }).open();
    const { head } = log;
    await expect(erase(log, [])).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    const segments = filesIn(dir).filter((name) => name.startsWith('log-'));
    // The number has a length before it.
    const formats = segments.map((name) => /memoir\.format.(\d)/s.exec(readFileSync(join(dir, name), 'latin1'))?.[1]);
    expect(new Set(formats)).toEqual(new Set(['1', '2']));
    await log.close();
    const again = await plan().open();
    expect(again.head).toBe(head + 1);
    await again.close();
    expect(await plan().verify()).toMatchObject({ isWhole: true, isClean: true, head: head + 1 });
  });
});

describe('a follower of a log', () => {
  it('learns that entries which it has read were replaced', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    const follower = await plan().follow();
    expect(follower.head).toBe(30);
    await erase(log, [3]);
    await expect(follower.look()).rejects.toMatchObject({ code: 'LineageChanged' });
    await follower.close();
    const next = await plan().follow();
    expect(next).toMatchObject({ head: 31, erasure: 31, lineage: log.lineage });
    await appendEach(log, 40);
    await next.look();
    expect(next).toMatchObject({ head: 71, erasure: 31 });
    await next.close();
    await log.close();
  });

  it('waits to open until a file replacement in progress has finished', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    await log.close();
    const replacement = join(dir, `replace-${'1'.repeat(32)}`);
    const newest = join(
      dir,
      readdirSync(dir).findLast((name) => name.startsWith('log-'))!,
    );
    mkdirSync(replacement);
    renameSync(newest, join(replacement, 'new'));
    /** Finishes the replacement when the follower begins to wait. */
    const after = (_: number, then: () => void) => {
      renameSync(join(replacement, 'new'), newest);
      rmdirSync(replacement);
      then();
      return () => undefined;
    };
    const follower = await fileLog({ dir, host: { after } }).follow();
    expect(follower.head).toBe(30);
    await follower.close();
  });

  it('reads the new files if all are replaced while it opens', async () => {
    const log = await plan().open();
    await appendEach(log, 60);
    const [, second] = readdirSync(dir).filter((name) => name.startsWith('log-'));
    let erasures = 0;
    const disk: Disk = {
      ...systemDisk(),
      async open(path, how) {
        if (path.endsWith(second!) && erasures++ < 2) await erase(log, [3, 40]);
        return await systemDisk().open(path, how);
      },
    };
    const follower = await fileLog({ dir, host: { disk } }).follow();
    expect(follower).toMatchObject({ floor: 1, head: 62, erasure: 62 });
    expect(await textsOf(follower.read(1))).toHaveLength(62);
    await follower.close();
    await log.close();
  });

  it('waits while files are being replaced, also if that was interrupted; backups say what to do', async () => {
    const log = await plan().open();
    await appendEach(log, 30);
    const follower = await plan().follow();
    await log.close();
    mkdirSync(join(dir, `replace-${'1'.repeat(32)}`));
    const newest = readdirSync(dir).findLast((name) => name.startsWith('log-'));
    writeFileSync(join(dir, newest!), 'a new file, which does not continue the others');
    await follower.look();
    expect(follower.head).toBe(30);
    await follower.close();
    await expect(plan().backup(`${dir}-copy`)).rejects.toThrow('open the log for writing');
  });
});
