import { rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { DIGEST_BYTES } from '../../format/frame.js';
import { lineageOfCopy } from '../../lineage.js';
import { copyContents, type FrozenLog, type OnRead } from './copy-contents.js';
import { fileLog } from '../file-log.js';
import { temporaryName, writeAtomically } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { segmentName } from '../files/file-names.js';
import { listIfExists } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { writeShutdownMarker } from '../recovery/shutdown-marker.js';
import type { LogReport } from '../repair/verify.js';
import { parseDigest } from '../segments/segment-header.js';

/** An empty file with this name is a damaged segment, so what a killed process leaves does not open as a log. */
const UNFINISHED = segmentName(0);

/**
 * Copies a log of any kind to a new folder with a lineage of its own, which appears once it is complete and verified.
 *
 * @throws (rejects) `LogNotEmpty`, `Damaged`, `LogRefused`
 */
export async function writeFolder(host: Host, from: FrozenLog, to: string, onRead: OnRead): Promise<LogReport> {
  const { disk } = host;
  const dir = temporaryName(resolve(to));
  try {
    if ((await listIfExists(disk, to)).length > 0)
      throw new MemoirError('LogNotEmpty', `${to} is not empty: give a folder that does not exist`, { file: to });
    await disk.makeDir(dir);
    await fill(host, from, dir, onRead);
    const report = await fileLog({ dir, host }).verify();
    if (!report.isWhole || report.head !== from.log.head) throw new Error('the disk has not stored what was written');
    // This fails if the target has got files meanwhile.
    await disk.rename(dir, to);
    await disk.syncDir(dirname(dir));
    return { ...report, dir: to };
  } catch (error) {
    throw toMemoirError(error, `cannot copy the log to ${to}`);
  } finally {
    await rm(dir, { recursive: true, force: true }).catch(() => undefined);
  }
}

async function fill(host: Host, from: FrozenLog, dir: string, onRead: OnRead): Promise<void> {
  const offset = from.log.floor - 1;
  // The marker gives the log its lineage and its first offset. Entry 1 follows a digest of zeros.
  const digest = offset === 0 ? new Uint8Array(DIGEST_BYTES) : parseDigest(host.token());
  await writeShutdownMarker(host.disk, dir, {
    offset,
    digest,
    lineage: lineageOfCopy(host.token()),
    isReset: offset > 0,
  });
  // Closing syncs the files.
  const log = await fileLog({ dir, host, fsync: 'never', isCopy: false }).open();
  try {
    await writeAtomically(host.disk, dir, UNFINISHED, []);
    await copyContents(from, log, onRead);
  } finally {
    await log.close();
  }
  await host.disk.remove(join(dir, UNFINISHED));
  await host.disk.syncDir(dir);
}
