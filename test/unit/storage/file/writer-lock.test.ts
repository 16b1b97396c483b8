import { constants, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { copyFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';

import { fileLog, type Disk, type Owner } from 'memoir/log/file';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { ByteLog } from '../../../../src/log/byte-log.js';
import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { platform } from '../../../../src/platform/platform.js';
import { collect } from '../../../support/async/async-iterables.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';
import { copyFolder } from '../../../support/logs/copy-folder.js';

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

/** Waits a hundredth of the time. */
const quickly = (ms: number, then: () => void) => {
  const timer = setTimeout(then, ms / 100);
  return () => clearTimeout(timer);
};

/** A process in its own container, so that others cannot check its process id. */
const container = (host: string, { beats = true } = {}) => ({
  me: { pid: 1, host, boot: 'one', pidNamespace: host, start: '5' },
  isAlive: (owner: Owner) => Promise.resolve(owner.pidNamespace === host ? true : undefined),
  after: quickly,
  every: (ms: number, then: () => void) => {
    if (!beats) return () => undefined;
    const timer = setInterval(then, ms / 100);
    return () => clearInterval(timer);
  },
});

/** A disk on which writes to segments can be blocked. */
function gatedDisk() {
  let open: () => void = () => undefined;
  let gate = Promise.resolve();
  let arrived: () => void = () => undefined;
  const disk: Disk = {
    ...systemDisk(),
    open: async (path, how) => {
      const file = await systemDisk().open(path, how);
      const write = async (bytes: Uint8Array, at: number) => {
        arrived();
        if (/log-\d+\.avro$/.test(path)) await gate;
        return file.write(bytes, at);
      };
      return { ...file, write };
    },
  };
  return {
    disk,
    /** Blocks writes. `reached` resolves when a write is waiting. */
    shut: () => {
      gate = new Promise((resolve) => (open = resolve));
      return { reached: new Promise<void>((resolve) => (arrived = resolve)) };
    },
    open: () => open(),
  };
}

const offsets = async (log: ByteLog) => (await collect(log.read(1))).map(({ offset }) => offset);
const upTo = (n: number) => Array.from({ length: n }, (_, i) => i + 1);

describe('the lock of a log', () => {
  it('rejects a second writer in another container, with the name of the first', async () => {
    let beat: () => void = () => undefined;
    const every = (_: number, then: () => void) => {
      beat = then;
      return () => undefined;
    };
    const first = await fileLog({ dir, host: { ...container('a'), every } }).open();
    /** Waits for a heartbeat of the first writer. */
    const after = (_: number, then: () => void) => {
      const before = readFileSync(join(dir, 'lock-1'));
      beat();
      const timer = setInterval(() => {
        if (readFileSync(join(dir, 'lock-1')).equals(before)) return;
        clearInterval(timer);
        then();
      }, 1);
      return () => clearInterval(timer);
    };
    const second = { ...container('b'), after };
    await expect(fileLog({ dir, host: second }).open()).rejects.toMatchObject({
      code: 'LogLocked',
      holder: 'process 1 on "a"',
    });
    const sameName = { ...second, me: { ...second.me, host: 'a' } };
    await expect(fileLog({ dir, host: sameName }).open()).rejects.toMatchObject({
      holder: 'process 1 in another container',
    });
    await first.append(bodiesAfter(0, 1), schemaOf('a'));
    await first.close();
    await (await fileLog({ dir, host: container('b') }).open()).close();
  });

  it('loses no acknowledged entry if it is taken over while the writer is paused in a write', async () => {
    const gate = gatedDisk();
    const host = { ...container('a', { beats: false }), disk: gate.disk };
    const paused = await fileLog({ dir, host }).open();
    for (let i = 0; i < 20; i++) await paused.append(bodiesAfter(i, 1), schemaOf('a'));
    const { reached } = gate.shut();
    const late = paused.append(bodiesAfter(20, 1), schemaOf('a')).catch((error: unknown) => error);
    await reached;

    const next = await fileLog({ dir, host: container('b') }).open();
    for (let i = 20; i < 40; i++) {
      await next.append(bodiesAfter(i, 1), schemaOf('a'));
      if (i === 30) gate.open();
    }
    expect(await late).toMatchObject({ code: 'OutcomeUnknown' });
    await expect(paused.append(bodiesAfter(20, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
    await paused.close();
    await next.close();

    expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, isClean: true, head: 40 });
    const reopened = await fileLog({ dir }).open();
    expect(await offsets(reopened)).toEqual(upTo(40));
    await reopened.close();
  });

  it('gets heartbeats from synchronous appends, also if they begin while a timer sends one', async () => {
    let beat: () => void = () => undefined;
    const every = (_: number, then: () => void) => {
      beat = then;
      return () => undefined;
    };
    let sending: Uint8Array | undefined;
    let sent = 0;
    const open: Disk['open'] = async (path, how) => {
      const file = await systemDisk().open(path, how);
      const write = async (bytes: Uint8Array, at: number) => {
        if (!path.endsWith('lock-1')) return file.write(bytes, at);
        sending = bytes;
        const count = await file.write(bytes, at);
        sending = undefined;
        sent++;
        return count;
      };
      return { ...file, write };
    };
    const log = await fileLog({ dir, host: { ...container('a'), every, disk: { ...systemDisk(), open } } }).open();
    const isBeingWritten = () => sending !== undefined && !readFileSync(join(dir, 'lock-1')).equals(sending);
    const lost = vi.fn();
    log.onFailure(lost);
    const beats = () => (JSON.parse(readFileSync(join(dir, 'lock-1'), 'utf8')) as { beat: number }).beat;
    let now = performance.now();
    const elapsed = vi.spyOn(platform, 'elapsed').mockImplementation(() => now);
    onTestFinished(() => elapsed.mockRestore());
    for (let turns = 0; turns < 6; turns++) {
      const sentBefore = sent;
      beat();
      for (let i = 0; i < 20; i++) await Promise.resolve();
      for (let i = 0; i < turns; i++) await new Promise((resolve) => setImmediate(resolve));
      // The file operation that has begun ends meanwhile.
      do Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
      while (isBeingWritten());
      const before = beats();
      for (let i = 0; i < 3; i++) {
        now += 3000;
        log.appendSync!(bodiesAfter(log.head, 1), schemaOf('a'));
      }
      expect(beats()).toBe(before + 3);
      await expect.poll(() => sent).toBeGreaterThan(sentBefore);
    }
    expect(lost).not.toHaveBeenCalled();
    writeFileSync(join(dir, 'lock-1'), 'overwritten');
    now += 3000;
    expect(() => log.appendSync!(bodiesAfter(log.head, 1), schemaOf('a'))).toThrow('another process has taken it over');
    await log.close();
  });

  it('is kept when a heartbeat fails', async () => {
    let beats = NaN;
    const open: Disk['open'] = async (path, how) => {
      const file = await systemDisk().open(path, how);
      const write = async (bytes: Uint8Array, at: number) => {
        if (path.endsWith('lock-1') && ++beats === 1) throw new Error('the disk is away');
        return file.write(bytes, at);
      };
      return { ...file, write };
    };
    const log = await fileLog({ dir, host: { ...container('a'), disk: { ...systemDisk(), open } } }).open();
    beats = 0;
    await expect.poll(() => beats).toBeGreaterThan(3);
    await log.append(bodiesAfter(0, 1), schemaOf('a'));
    await log.close();
  });

  it('prevents a writer that has lost it from starting a new segment', async () => {
    const host = container('a', { beats: false });
    const paused = await fileLog({ dir, host, segmentBytes: 1 }).open();
    await paused.append(bodiesAfter(0, 1), schemaOf('a'));
    const next = await fileLog({ dir, host: container('b') }).open();
    await next.append(bodiesAfter(1, 1), schemaOf('a'));
    await expect(paused.append(bodiesAfter(1, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
    await next.append(bodiesAfter(2, 1), schemaOf('a'));
    await paused.close();
    await next.close();
    expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, head: 3 });
  });

  it('can be taken over after a first attempt has failed', async () => {
    const gate = gatedDisk();
    const paused = await fileLog({ dir, host: { ...container('a', { beats: false }), disk: gate.disk } }).open();
    await paused.append(bodiesAfter(0, 1), schemaOf('a'));
    const { reached } = gate.shut();
    const late = paused.append(bodiesAfter(1, 1), schemaOf('a')).catch((error: unknown) => error);
    await reached;
    const full = {
      ...systemDisk(),
      rename: () => Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' })),
    };
    await expect(fileLog({ dir, host: { ...container('b'), disk: full } }).open()).rejects.toMatchObject({
      code: 'LogRefused',
    });
    const next = await fileLog({ dir, host: container('c') }).open();
    await next.append(bodiesAfter(1, 1), schemaOf('a'));
    gate.open();
    expect(await late).toMatchObject({ code: 'OutcomeUnknown' });
    await next.append(bodiesAfter(2, 1), schemaOf('a'));
    await paused.close();
    await next.close();
    expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, head: 3 });
  });

  it('is taken although Windows refuses to remove a temporary file that another program reads', async () => {
    const refused: string[] = [];
    const remove = async (path: string) => {
      if (!path.endsWith('.tmp') || refused.length > 0) return systemDisk().remove(path);
      refused.push(path);
      throw Object.assign(new Error('the file is busy'), { code: 'EBUSY' });
    };
    const log = await fileLog({ dir, host: { disk: { ...systemDisk(), remove } } }).open();
    expect(refused).toHaveLength(1);
    await log.close();
    expect(readdirSync(dir)).toEqual(['clean', 'lock-1']);
  });

  it('does not lock a copy of the folder', async () => {
    const log = await fileLog({ dir }).open();
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    const copy = join(testFolder(), 'copy');
    await copyFolder(dir, copy);
    const second = await fileLog({ dir: copy, host: { after: quickly } }).open();
    expect(second.head).toBe(3);
    await second.close();
    await log.close();
  });

  it('is lost if the folder is replaced: writes fail, and onFailure is called', async () => {
    const log = await fileLog({ dir: `${dir}/data`, host: container('a') }).open();
    const failure = new Promise((resolve) => {
      log.onFailure(resolve);
    });
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    renameSync(`${dir}/data`, `${dir}/old`);
    expect(await failure).toMatchObject({
      code: 'LogRefused',
      message: expect.stringContaining('removed or replaced'),
    });
    await expect(log.append(bodiesAfter(3, 1), schemaOf('a'))).rejects.toMatchObject({ code: 'LogRefused' });
    await log.close();
    expect(readdirSync(dir)).toEqual(['old']);
  });

  it('works on file systems without hard links', async () => {
    const link = (from: string, to: string) => copyFile(from, to, constants.COPYFILE_EXCL);
    const host = { disk: { ...systemDisk(), link } };
    const log = await fileLog({ dir, host }).open();
    await log.append(bodiesAfter(0, 3), schemaOf('a'));
    await expect(fileLog({ dir, host }).open()).rejects.toMatchObject({ code: 'LogLocked' });
    await log.close();
    const reopened = await fileLog({ dir, host }).open();
    expect(reopened.head).toBe(3);
    await reopened.close();
  });

  it('still works after the working directory has changed', async () => {
    const before = process.cwd();
    process.chdir(dir);
    const log = await fileLog({ dir: 'data', segmentBytes: 1 }).open();
    try {
      await log.append(bodiesAfter(0, 1), schemaOf('a'));
      mkdirSync('elsewhere');
      process.chdir('elsewhere');
      await log.append(bodiesAfter(1, 1), schemaOf('a'));
      await log.close();
      expect(readdirSync('.')).toEqual([]);
    } finally {
      process.chdir(before);
    }
    expect(await fileLog({ dir: `${dir}/data` }).verify()).toMatchObject({ isWhole: true, head: 2 });
  });

  it('without heartbeats, as old versions write it, is valid while its process runs', async () => {
    await (await fileLog({ dir }).open()).close();
    const [lock] = readdirSync(dir).filter((name) => name.startsWith('lock-'));
    const old = (owner: Owner) => writeFileSync(join(dir, lock!), `${JSON.stringify({ ...owner, token: 'x' })}\n`);
    const { me } = container('a');
    const host = { me, isAlive: ({ pid }: Owner) => Promise.resolve(pid === 1) };
    old({ pid: 1, host: 'a', boot: 'one' });
    await expect(fileLog({ dir, host }).open()).rejects.toMatchObject({ code: 'LogLocked', holder: 'process 1' });
    old({ pid: 1, host: 'elsewhere' });
    await expect(fileLog({ dir, host }).open()).rejects.toThrow(/process 1 on "elsewhere".*remove/);
    old({ pid: 2, host: 'a', boot: 'one' });
    await (await fileLog({ dir, host }).open()).close();
  });

  it('is understood by versions that send no heartbeats', async () => {
    /** How 8270c26 finds out whether it may write; see `refuseLive` in its src/log/file/lock.ts. */
    const isFree = (isAlive: boolean): boolean => {
      const [lock] = readdirSync(dir).filter((name) => name.startsWith('lock-'));
      const held = JSON.parse(readFileSync(join(dir, lock!), 'utf8')) as Owner & { readonly released?: boolean };
      expect(held).toMatchObject({ pid: process.pid, host: hostname() });
      return held.released === true || !isAlive;
    };
    const log = await fileLog({ dir }).open();
    expect([isFree(true), isFree(false)]).toEqual([false, true]);
    await log.close();
    expect(isFree(true)).toBe(true);
  });
});
