import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { fileLog, type Disk } from 'memoir/log/file';
import { beforeEach, describe, expect, it } from 'vitest';

import type { ByteLog } from '../../../../src/log/byte-log.js';
import { systemDisk } from '../../../../src/storage/file/host/node-host.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { bodiesAfter, schemaOf } from '../../../support/logs/byte-log-contract.js';

let dir: string;
beforeEach(() => {
  dir = testFolder();
});

const append = (log: ByteLog) => log.append(bodiesAfter(log.head, 1), schemaOf('a'));
const newest = (start: string) =>
  join(
    dir,
    readdirSync(dir).findLast((name) => name.startsWith(start))!,
  );

/** A log of three entries, and the first error that it reports. */
async function opened(host = {}) {
  const log = await fileLog({ dir, host }).open();
  const told = new Promise((resolve) => {
    log.onFailure(resolve);
  });
  for (let i = 0; i < 3; i++) await append(log);
  return { log, told };
}

describe('a log whose files are changed by others while it is open', () => {
  it('acknowledges nothing that goes into a removed file, and is damaged when it is opened again', async () => {
    const { log, told } = await opened();
    await systemDisk().remove(newest('log-'));
    await expect(append(log)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    expect(await told).toMatchObject({ code: 'LogRefused', message: expect.stringContaining('removed') as string });
    await expect(append(log)).rejects.toMatchObject({ code: 'LogRefused' });
    await log.close();
    await expect(fileLog({ dir }).open()).rejects.toMatchObject({ code: 'Damaged' });
  });

  it('soon rejects appends if its segment file was replaced, and reopens with the replacement', async () => {
    const { log } = await opened();
    const backup = readFileSync(newest('log-'));
    await append(log);
    writeFileSync(join(dir, 'new'), backup);
    await systemDisk().rename(join(dir, 'new'), newest('log-'));
    await setTimeout(20);
    await expect(append(log)).rejects.toThrow('replaced');
    await log.close();
    const again = await fileLog({ dir }).open();
    expect(again.head).toBe(3);
    await again.close();
  });

  it('goes on where files get another inode now and then', async () => {
    let calls = 0;
    const identity = async (path: string) => ({ ...(await systemDisk().identity!(path)), inode: String(calls++) });
    const { log } = await opened({ disk: { ...systemDisk(), identity } });
    await append(log);
    expect(log.head).toBe(4);
    await log.close();
  });

  it('refuses to write after its lock was overwritten by a backup', async () => {
    let sendHeartbeat = () => {};
    const { log, told } = await opened({
      every: (_ms: number, then: () => void) => {
        sendHeartbeat = then;
        return () => undefined;
      },
    });
    const backup = readFileSync(newest('lock-'), 'utf8');
    writeFileSync(newest('lock-'), backup.replace(/"token":"./, '"token":"x'));
    sendHeartbeat();
    expect(await told).toMatchObject({ code: 'LogRefused' });
    await expect(append(log)).rejects.toMatchObject({ code: 'LogRefused' });
    await log.close();
  });

  it('is verified without the files that its writer removes meanwhile', async () => {
    const log = await fileLog({ dir, segmentBytes: 1 }).open();
    for (let i = 0; i < 4; i++) await append(log);
    const snapshot = join(dir, 'snapshot-0000000000000002.avro');
    writeFileSync(snapshot, '');
    const old = ['0000000000000001', '0000000000000002'].map((offset) => newest(`log-${offset}`));
    const open: Disk['open'] = async (path, how) => {
      const removed = normalize(path) === old[1] ? old : normalize(path) === snapshot ? [snapshot] : [];
      for (const file of removed) await systemDisk().remove(file);
      return systemDisk().open(path, how);
    };
    const report = await fileLog({ dir, host: { disk: { ...systemDisk(), open } } }).verify();
    expect(report).toMatchObject({ isWhole: true, floor: 3, head: 4, files: [{ offset: 3 }, { offset: 4 }] });
    await log.close();
  });
});
