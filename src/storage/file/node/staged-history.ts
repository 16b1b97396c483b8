// History from another node is written to a subfolder. Renaming that folder commits it, and the next writer moves its
// files into place. A copy that replaces the log has a name of its own until the old files are removed.

import { asChunks } from '../../../codecs/bytes/byte-arrays.js';
import { runSteps } from '../../../platform/async/steps.js';
import type { StagedHistory } from '../../../log/stored/node-log.js';
import { CopyWriter } from '../backup/copy-writer.js';
import { readFolderEnd } from '../backup/folder-end.js';
import { logFilesIn, removeAll, removeCopy } from '../backup/folders.js';
import { entryBefore } from '../backup/write-folder.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { CONSUMERS, indexesIn, NEXT_HISTORY, REPLACING_HISTORY, segmentsIn, snapshotsIn } from '../files/file-names.js';
import { type Disk } from '../host/disk.js';
import { readShutdownMarker, removeShutdownMarker, writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { verifiedSnapshot } from './node-snapshots.js';

const STAGED = 'history.tmp';

/** Implements `NodeFolder.stageHistory`. */
export function stageHistory(settings: FileLogSettings, lineage: string, floor: number | undefined) {
  return stageIn(
    settings,
    { staged: STAGED, committed: floor === undefined ? NEXT_HISTORY : REPLACING_HISTORY },
    lineage,
    floor,
  );
}

/** @param names the names of the subfolder, before and after its commit */
export async function stageIn(
  { host, dir, codecs }: FileLogSettings,
  names: { readonly staged: string; readonly committed: string },
  lineage: string,
  floor: number | undefined,
): Promise<StagedHistory> {
  const { disk } = host;
  const path = `${dir}/${names.staged}`;
  const last = floor === undefined ? (await readFolderEnd(host, dir)).last : entryBefore(host, floor);
  await removeCopy(disk, path);
  await disk.makeDir(path);
  const writer = new CopyWriter(host, path, { lineage, floor: last.offset + 1, last, hasMarker: false });
  let isReset = floor !== undefined && floor > 1;
  return {
    append(bodies, schema) {
      isReset = false;
      return writer.append(bodies, schema);
    },
    endSegment: (offset) => writer.endSegment(offset),
    saveSnapshot: async (bytes) => writer.shelf.save((await verifiedSnapshot(bytes, codecs)).offset, asChunks(bytes)),
    async commit() {
      await writer.flush();
      // Without a segment, only the marker says that the log begins after its snapshot.
      if (isReset) await writeShutdownMarker(disk, path, { ...last, lineage, isReset });
      await renameDurably(disk, dir, names.staged, names.committed);
    },
    discard: () => removeCopy(disk, path),
  };
}

/** Moves committed history into place, and removes uncommitted history. The caller holds the lock. */
export async function finishStagedHistory(disk: Disk, dir: string): Promise<void> {
  const names = await disk.list(dir);
  if (names.includes(STAGED)) await removeCopy(disk, `${dir}/${STAGED}`);
  if (names.includes(REPLACING_HISTORY)) {
    const old = logFilesIn(names).filter((name) => name !== CONSUMERS);
    await removeAll(disk, dir, old);
    await disk.syncDir(dir);
    await renameDurably(disk, dir, REPLACING_HISTORY, NEXT_HISTORY);
  } else if (!names.includes(NEXT_HISTORY)) return;
  const staged = await disk.list(`${dir}/${NEXT_HISTORY}`);
  const segments = segmentsIn(staged);
  // The first staged segment may replace an empty segment of the same name, so remove that segment's indexes.
  const outdated = indexesIn(names)
    .filter(([base]) => base === segments[0]?.[0])
    .map(([, name]) => name);
  await removeAll(disk, dir, outdated);
  const end = await readShutdownMarker(disk, `${dir}/${NEXT_HISTORY}`);
  if (segments.length > 0) await runSteps(removeShutdownMarker(disk, dir));
  else if (end?.isReset === true) await writeShutdownMarker(disk, dir, end);
  // In this order, a reader of the folder sees a valid log at every moment.
  for (const [, name] of [...segments, ...snapshotsIn(staged)])
    await renameDurably(disk, dir, `${NEXT_HISTORY}/${name}`, name);
  await removeCopy(disk, `${dir}/${NEXT_HISTORY}`);
  await disk.syncDir(dir);
}

export async function renameDurably(disk: Disk, dir: string, from: string, to: string): Promise<void> {
  await disk.rename(`${dir}/${from}`, `${dir}/${to}`);
  await disk.syncDir(dir);
}
