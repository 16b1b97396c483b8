import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { messageOf } from '../../../platform/error-message.js';
import { decodePositions } from '../../../log/format/consumer-positions.js';
import { skippedBefore, skippedField, type Skipped } from '../../../log/history/skipped.js';
import { missingBatches, missingFiles } from '../backup/backup-manifest.js';
import { readCompletedBackup } from '../backup/backup-record.js';
import { contentsId } from '../backup/contents-id.js';
import { retryReading } from '../backup/retry-reading.js';
import { readVerdict } from '../upgrade/agreement-file.js';
import { verifyIndexes, type IndexReport } from '../segment-indexes/verify-indexes.js';
import { logFilesOf, type LogFiles } from '../recovery/log-reset.js';
import { isReplacing } from '../recovery/replacement-files.js';
import { readMarkerIfIntact, type ShutdownMarker } from '../recovery/shutdown-marker.js';
import { checkAccess, unreadableError } from '../files/file-errors.js';
import { readIfExists } from '../files/atomic-write.js';
import { CONSUMERS, SHUTDOWN_MARKER } from '../files/file-names.js';
import type { FileReport } from './file-report.js';
import type { Host } from '../host/host.js';
import { hasState, newestRange, inspectFiles, type ValidRange } from './valid-ranges.js';

/** The state of a log in a folder. */
export interface LogReport {
  readonly dir: string;
  /** The lineage of the newest valid entry; empty if there is none. */
  readonly lineage: string;
  /** The oldest entry with no gap between it and the newest. */
  readonly floor: number;
  /**
   * The newest valid entry that can be reached from the start of the log or from a snapshot; a repair keeps the log up
   * to it.
   */
  readonly head: number;
  /** Whether the log was closed and has not changed since. */
  readonly isClean: boolean;
  /**
   * True if no file has a fault and nothing is lost. A torn write at the end counts as a fault of the last segment,
   * though `open` repairs it.
   */
  readonly isWhole: boolean;
  /** True if the only fault is an append that is running, or that a crash has interrupted. Nothing is lost then. */
  readonly hasInterruptedAppend?: true;
  /** Entries that were lost: the log ends before them, but a valid snapshot holds the state after the last of them. */
  readonly lost?: { readonly from: number; readonly to: number };
  /** In words: what a backup has lost since its last update, or what a store needs to open the log. */
  readonly missing?: readonly string[];
  /** What was not verified or copied: batches that the log no longer has, and rows that cannot be decoded here. */
  readonly skipped?: readonly Skipped[];
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
  /** Segments, then snapshots, oldest first. */
  readonly files: readonly FileReport[];
  /** The faults of other files that prevent opening: `clean` and `consumers`. */
  readonly faults?: readonly { readonly file: string; readonly message: string }[];
  /** The index files, if there are any. They are derived from the segments, so `isWhole` does not depend on them. */
  readonly indexes?: readonly IndexReport[];
}

const UNREADABLE = 'has a wrong checksum, or cannot be read';

export interface InspectedLog {
  readonly report: LogReport;
  /** The range that a repair would keep. */
  readonly range: ValidRange;
  readonly files: LogFiles;
}

/** Verifies a log whose files an erasure or an update may replace meanwhile. @throws (rejects) `LogRefused` */
export function verifyLiveLog(host: Host, dir: string, codecs: readonly ByteCodec[]): Promise<LogReport> {
  // Do not throw on read errors here: the report lists them.
  const identify = () => contentsId(host.disk, dir).catch(messageOf);
  return retryReading(host, dir, async () => {
    const contents = await identify();
    if (contents === undefined) return undefined;
    const value = await verifyFileLog(host, dir, codecs);
    return contents === (await identify()) ? { value } : undefined;
  }).catch(async (error: unknown) => {
    checkAccess(dir, error);
    // If an erasure or repair was interrupted, report on the files as they are instead of failing.
    if (!isReplacing(await host.disk.list(dir).catch(() => []))) throw error;
    return verifyFileLog(host, dir, codecs);
  });
}

/** Verifies a whole log without changing it. */
export async function verifyFileLog(host: Host, dir: string, codecs: readonly ByteCodec[]): Promise<LogReport> {
  const inspected = await inspectLog(host, dir, codecs);
  const report = { ...inspected.report, ...(await readVerdict(host.disk, dir)) };
  const indexes = await verifyIndexes(host.disk, dir, await host.disk.list(dir));
  return withConsumers(host, indexes.length === 0 ? report : { ...report, indexes });
}

/** Verifies the positions of consumers, and adds their fault to a report. The entries do not depend on them. */
export async function withConsumers({ disk }: Host, report: LogReport): Promise<LogReport> {
  const { dir, faults = [] } = report;
  if (!(await disk.list(dir)).includes(CONSUMERS)) return report;
  const path = `${dir}/${CONSUMERS}`;
  const isIntact = await readIfExists(disk, path).then(
    (bytes) => bytes === undefined || decodePositions(bytes) !== undefined,
    (error: unknown) => checkAccess(path, error),
  );
  if (isIntact === true) return report;
  const { hasInterruptedAppend: _, ...rest } = report;
  return { ...rest, isWhole: false, faults: [...faults, { file: CONSUMERS, message: UNREADABLE }] };
}

/**
 * Verifies a whole log and determines which range of it to keep.
 *
 * @param needsState whether the log counts as whole only if a store can be opened from it
 */
export async function inspectLog(
  host: Host,
  dir: string,
  codecs: readonly ByteCodec[],
  needsState = false,
): Promise<InspectedLog> {
  // The backup record is read before the files, because an update may add files meanwhile.
  const record = await readCompletedBackup(host.disk, dir).catch((error: unknown) => checkAccess(dir, error));
  const readMarker = () => readMarkerIfIntact(host.disk, dir);
  const marker = await readMarker();
  const names = await host.disk.list(dir).catch((cause: unknown) => {
    throw unreadableError(dir, cause);
  });
  const files = logFilesOf(names, typeof marker === 'object' ? marker : undefined);
  const inspection = await inspectFiles(
    host,
    dir,
    files,
    codecs,
    typeof marker === 'object' ? marker.offset : undefined,
  );
  const { reports, ranges } = inspection;
  const [{ last }] = ranges;
  const isClean = typeof marker === 'object' && marker.offset === last.offset && equalBytes(marker.digest, last.digest);
  const newestSnapshot = inspection.snapshots.at(-1) ?? 0;
  const newestEntry = ranges.at(-1)!.last.offset;
  const lost = newestSnapshot > newestEntry ? { from: newestEntry + 1, to: newestSnapshot } : undefined;
  const canOpen = !needsState || hasState(ranges[0], inspection.snapshots);
  const faulty = reports.filter((file) => file.fault !== undefined);
  const missing = [
    ...(await missingFiles(host.disk, dir, record?.manifest)),
    ...missingStart(files, ranges[0]),
    ...missingBatches(newestEntry, record?.manifest),
  ];
  const isComplete = lost === undefined && missing.length === 0;
  // A writer removes the marker before it appends.
  const endsAsMarked = marker === undefined || isClean || hasMoved(marker, await readMarker());
  const isOpenable = canOpen && isComplete && endsAsMarked;
  const isWhole = faulty.length === 0 && isOpenable;
  const isInterrupted = faulty.length === 1 && inspection.isUnfinished && isOpenable && !isClean;
  const range = isWhole ? ranges[0] : newestRange(inspection, host.token());
  const newest = range.segments.at(-1)?.segment.header.lineage ?? files.start?.lineage ?? '';
  const report: LogReport = {
    dir,
    lineage: typeof marker === 'object' ? marker.lineage : newest,
    floor: range.floor,
    head: range.last.offset,
    isClean,
    isWhole,
    ...(isInterrupted && { hasInterruptedAppend: true }),
    ...(lost !== undefined && { lost }),
    ...(missing.length > 0 && { missing }),
    ...skippedField([...skippedBefore(firstOffset(files)), ...reports.flatMap(skippedRows)]),
    files: reports,
    ...(marker === 'unreadable' && { faults: [{ file: SHUTDOWN_MARKER, message: UNREADABLE }] }),
  };
  return { report, range, files };
}

function hasMoved(before: ShutdownMarker | 'unreadable', after: ShutdownMarker | 'unreadable' | undefined): boolean {
  return before !== 'unreadable' && after !== 'unreadable' && before.offset !== after?.offset;
}

function skippedRows({ file, isChecksumOnly }: FileReport): readonly Skipped[] {
  const message = `the rows of ${file}, which has a newer format or another codec`;
  return isChecksumOnly === true ? [{ reason: 'UnknownFormat', message, name: file }] : [];
}

/** The offset of the first entry. It is taken from the file names, since a writer may remove the files meanwhile. */
function firstOffset({ segments, start }: LogFiles): number {
  return segments[0]?.[0] ?? (start?.offset ?? 0) + 1;
}

/** Describes the missing base state of a log that starts after offset 1 and has no snapshot to start from. */
function missingStart(files: LogFiles, range: ValidRange): readonly string[] {
  const before = firstOffset(files) - 1;
  if (before <= 0 || files.snapshots.some(([offset]) => offset >= before)) return [];
  // Entries that are not the batches of a store need no snapshot.
  if (range.segments.some(({ segment }) => segment.header.schema.notes['memoir.schema'] === undefined)) return [];
  return [`the batches up to ${before} or a snapshot of them`];
}
