// The subfolders that a node uses during a cluster-wide erasure. See docs/design/erasure.md#erasure-in-a-cluster.

import type { ReadableLog } from '../../../log/byte-log.js';
import type { ErasureFiles } from '../../../log/stored/node-log.js';
import { copyContents } from '../backup/copy-contents.js';
import { CopyWriter } from '../backup/copy-writer.js';
import { removeCopy } from '../backup/folders.js';
import { withFrozenFolder } from '../backup/frozen-folder.js';
import { entryBefore } from '../backup/write-folder.js';
import type { FileLogSettings } from '../file-log-settings.js';
import { toMemoirError } from '../files/file-errors.js';
import { ERASURE_MARK, REPLACING_HISTORY } from '../files/file-names.js';
import { openFileLog } from '../open-file-log.js';
import { finishReplacement, removeSetAside } from '../recovery/replacement-files.js';
import { writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { raiseMark, readMark } from './node-mark.js';
import { readSnapshotRange } from './node-snapshots.js';
import { renameDurably, stageIn } from './staged-history.js';

/** The leader's copy, in which it erases. */
const COPY = 'erasure-copy.tmp';
/** An erased history that is being written or removed. */
const INCOMPLETE = 'erasure-history.tmp';
const PREPARED = /^erasure-[0-9a-f]{32}$/;

const preparedName = (id: string): string => `erasure-${id}`;

export function erasureFiles(settings: FileLogSettings): ErasureFiles {
  const { host, dir } = settings;
  const { disk } = host;
  return {
    openCopy: (lineage, onRead, source) =>
      openCopy(settings, lineage, onRead, source).catch((error: unknown) => {
        throw toMemoirError(error, `cannot copy the log in ${dir}`);
      }),
    removeCopy: () => removeLeadersCopy(settings),
    prepare: (lineage, floor, id) =>
      stageIn(settings, { staged: INCOMPLETE, committed: preparedName(id) }, lineage, floor),
    async findPrepared(id) {
      const name = preparedName(id);
      if (!(await disk.list(dir)).includes(name)) return undefined;
      return { commit: () => renameDurably(disk, dir, name, REPLACING_HISTORY) };
    },
    exist: async () => (await disk.list(dir)).some((name) => [COPY, INCOMPLETE].includes(name) || PREPARED.test(name)),
    async removeAll() {
      await removeLeadersCopy(settings);
      await removeCopy(disk, `${dir}/${INCOMPLETE}`);
      for (const name of (await disk.list(dir)).filter((one) => PREPARED.test(one))) {
        await renameDurably(disk, dir, name, INCOMPLETE);
        await removeCopy(disk, `${dir}/${INCOMPLETE}`);
      }
    },
    // Raise the mark at the start and at the end, so that a backup updated in between is replaced again afterwards.
    markStarted: (index) => raiseMark(disk, dir, ERASURE_MARK, 2 * index - 1),
    async markFinished(index) {
      if ((await readMark(disk, dir, ERASURE_MARK)) >= 2 * index) return;
      await removeSetAside(disk, dir);
      await raiseMark(disk, dir, ERASURE_MARK, 2 * index);
    },
  };
}

async function openCopy(settings: FileLogSettings, lineage: string, onRead: () => void, source?: ReadableLog) {
  const { host, codecs } = settings;
  const dir = `${settings.dir}/${COPY}`;
  await removeLeadersCopy(settings);
  await host.disk.makeDir(dir);
  const copyFrom = async (log: ReadableLog): Promise<void> => {
    const { floor } = log;
    const last = entryBefore(host, floor);
    await writeShutdownMarker(host.disk, dir, { ...last, lineage, isReset: floor > 1 });
    const writer = new CopyWriter(host, dir, { lineage, floor, last, hasMarker: true });
    await copyContents({ codecs, onRead }, { log, positions: [] }, writer);
    await writer.flush();
  };
  await (source === undefined ? withFrozenFolder(host, settings.dir, ({ log }) => copyFrom(log)) : copyFrom(source));
  const copy = { ...settings, dir, isCopy: false, blockingWrites: false };
  return { log: await openFileLog(copy), readSnapshot: readSnapshotRange.bind(undefined, copy) };
}

async function removeLeadersCopy({ host: { disk }, dir }: FileLogSettings): Promise<void> {
  if (!(await disk.list(dir)).includes(COPY)) return;
  // An interrupted erasure has left a subfolder of its own.
  await finishReplacement(disk, `${dir}/${COPY}`);
  await removeCopy(disk, `${dir}/${COPY}`);
}
