// - The repair keeps every batch from the oldest segment on, or it is refused. It restores nothing older.
// - It matches batches by offset: the files of a backup begin at other offsets, and have a hash chain of their own.
// - New files are staged, and replace the damaged ones in one step. These are set aside.
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { isSameLog, lineageAfterCrash } from '../../../log/lineage.js';
import { originOf, type FrozenLog } from '../backup/copy-contents.js';
import { removeAll, removeCopy } from '../backup/folders.js';
import { withFrozenFolder } from '../backup/frozen-folder.js';
import { readSnapshotIfIntact, usableSnapshots } from '../backup/verify-contents.js';
import { cleanUpFolder, writeAtomically } from '../files/atomic-write.js';
import { CONSUMERS, indexesIn, segmentName, snapshotName } from '../files/file-names.js';
import { filePositionStore } from '../files/file-position-store.js';
import type { Host } from '../host/host.js';
import { readDeletions } from '../node/node-mark.js';
import { finishReset } from '../recovery/log-reset.js';
import { commitReplacement, moveAside, replacementFolder } from '../recovery/replacement-files.js';
import { readMarkerIfIntact, writeShutdownMarker } from '../recovery/shutdown-marker.js';
import { inspectSegment, type FileReport } from './file-report.js';
import { refusalOf, type Rebuild } from './rebuild-segment.js';
import { restoreSegments, type FoundSegment } from './restore-segments.js';
import { verifyFileLog, type LogReport } from './verify.js';

/**
 * Repairs a log whose lock is held, and returns its state before.
 *
 * @param token names the folder for the original files
 * @throws (rejects) `LineageChanged`, `Damaged`
 */
export async function repairFromBackup(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  from: string,
  token: string,
): Promise<LogReport> {
  const { disk } = host;
  await cleanUpFolder(disk, dir);
  const marker = await readMarkerIfIntact(disk, dir);
  if (marker !== 'unreadable') await finishReset(disk, dir, marker);
  const before = await verifyFileLog(host, dir, codecs);
  const snapshots = before.files.filter(({ kind }) => kind === 'snapshot');
  const staged = replacementFolder(dir, token);
  await disk.makeDir(staged);
  await withFrozenFolder(host, from, async (source) => {
    const rebuild = { host, dir, staged, backup: source.log };
    await stageSnapshots(rebuild, snapshots, await stageBatches(rebuild, source, before));
    if (before.faults?.some(({ file }) => file === CONSUMERS) === true)
      await filePositionStore(disk, staged).save(source.positions);
  }).catch(async (error: unknown) => {
    await removeCopy(disk, staged).catch(() => undefined);
    throw error;
  });
  const names = await disk.list(staged);
  const indexes = indexesIn(await disk.list(dir));
  const outdated = indexes.filter(([base]) => names.includes(segmentName(base))).map(([, name]) => name);
  await removeAll(disk, dir, outdated);
  await disk.syncDir(dir);
  await (names.length > 0 ? commitReplacement(disk, dir, token) : removeCopy(disk, staged));
  for (const { file, fault } of snapshots)
    if (fault !== undefined && !names.includes(file)) await moveAside(disk, dir, file, token);
  return before;
}

type Range = Pick<LogReport, 'floor' | 'head'>;

async function stageBatches(rebuild: Rebuild, source: FrozenLog, { files }: LogReport): Promise<Range> {
  const { host, dir, staged } = rebuild;
  const marker = await readMarkerIfIntact(host.disk, dir);
  const marked = marker === 'unreadable' ? undefined : marker;
  const found: FoundSegment[] = [];
  for (const { offset, file } of files.filter(({ kind }) => kind === 'segment')) {
    const { report, part } = (await inspectSegment(host, dir, offset, file))!;
    found.push({ ...report, intact: part?.segment });
  }
  const origin = await checkOrigin(rebuild, source, found, marked?.lineage);
  if (found.length === 0) {
    if (marked?.isReset === true || marked?.offset === 0) return { floor: marked.offset + 1, head: marked.offset };
    throw refusalOf('Damaged', dir, 'it has no log file that tells where its history begins');
  }
  const { last, isLastOwn } = await restoreSegments({ ...rebuild, ...origin }, found, marked);
  if (marker === 'unreadable' || (marker === undefined && !isLastOwn)) {
    // Start a new lineage, since readers may have seen later entries that are now lost.
    const lineage = lineageAfterCrash(origin.lineage, host.token());
    await writeShutdownMarker(host.disk, staged, { ...last, lineage, isReset: false });
  }
  return { floor: found[0]!.offset, head: last.offset };
}

/** Returns the log's lineage and last erasure. Throws if those of the backup do not match. */
async function checkOrigin(
  { host, dir }: Rebuild,
  source: FrozenLog,
  found: readonly FoundSegment[],
  markedLineage: string | undefined,
) {
  const origin = originOf(source);
  const header = found.findLast(({ intact }) => intact !== undefined)?.intact?.header;
  const lineage = markedLineage ?? header?.lineage;
  if (lineage === undefined) throw refusalOf('Damaged', dir, 'no intact file tells which log it is');
  if (!isSameLog(lineage, origin.lineage))
    throw refusalOf('LineageChanged', dir, 'the backup is of another log, or from before a restore or repair');
  const erasure = origin.erasure - (await readDeletions(host.disk, dir));
  if (erasure < (header?.erasure ?? 0))
    throw refusalOf('LineageChanged', dir, 'the backup is from before the last erasure or deletion of history');
  if (erasure > (found.at(-1)?.intact?.header.erasure ?? Infinity))
    throw refusalOf('LineageChanged', dir, 'the backup has an erasure that the folder lacks');
  return { lineage, erasure };
}

/** Stages the backup's copies of damaged snapshots, and another snapshot if the log has no state to begin with. */
async function stageSnapshots(rebuild: Rebuild, own: readonly FileReport[], { floor, head }: Range): Promise<void> {
  const { host, dir, staged, backup } = rebuild;
  if (own.some(({ offset }) => offset > head))
    throw refusalOf('Damaged', dir, `batch ${head + 1} is missing, and not in the backup`);
  let hasState = floor === 1 || own.some(({ offset, fault }) => fault === undefined && offset >= floor - 1);
  const offered = (await usableSnapshots(backup)).filter((offset) => offset >= floor - 1 && offset <= head);
  for (const offset of offered.toReversed()) {
    const isDamaged = own.some((one) => one.offset === offset && one.fault !== undefined);
    const bytes = isDamaged || !hasState ? await readSnapshotIfIntact(backup, offset) : undefined;
    if (bytes === undefined) continue;
    await writeAtomically(host.disk, staged, snapshotName(offset), [bytes]);
    hasState = true;
  }
  if (!hasState) throw refusalOf('Damaged', dir, `the backup has no snapshot of offset ${floor - 1} to ${head} either`);
}
