import { messageOf } from '../../platform/error-message.js';
import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { readHead, type ContainerHead } from '../../codecs/bytes/avro-container.js';
import { ValueError } from '../../codecs/bytes/value-error.js';
import { SNAPSHOT_FORMAT } from '../../log/format/snapshot-layout.js';
import { recordedFloor } from './compaction/floor-file.js';
import { readIfExists, readRange } from './files/atomic-write.js';
import { checkAccess, unreadableError } from './files/file-errors.js';
import { indexesIn } from './files/file-names.js';
import type { DiskFile } from './host/disk.js';
import type { Host, Owner } from './host/host.js';
import { FolderIndexes } from './segment-indexes/folder-indexes.js';
import { decodeLockRecord } from './lock/lock-record.js';
import { isOwnerAlive } from './lock/previous-owner.js';
import { lockNumbers, lockPath } from './lock/writer-lock.js';
import { readVerdict } from './upgrade/agreement-file.js';
import { logFilesOf } from './recovery/log-reset.js';
import { scanToEnd } from './recovery/torn-write.js';
import { readShutdownMarker } from './recovery/shutdown-marker.js';
import { FORMATS, readSegmentHeader } from './segments/segment-header.js';
import { Segment } from './segments/segment.js';
import { HISTORY_NOTE } from '../../log/format/schema-notes.js';

/** The result of `inspect`: a summary of a log's folder, from the names and headers of its files. */
export interface LogSummary {
  readonly dir: string;
  /** Empty if the folder has no log. */
  readonly lineage: string;
  /** The offset of the oldest retained entry. The files may still have earlier ones, which were deleted. */
  readonly floor: number;
  /** The offset of the newest entry in the log. */
  readonly head: number;
  /** Whether the log was closed, and has not changed since. */
  readonly isClean: boolean;
  /** The process that has the log open for writing, or that ended without closing it. */
  readonly writer?: LogWriter;
  /** Segments, then snapshots, oldest first. */
  readonly files: readonly FileSummary[];
  /** The size of the index files in bytes, if there are any. */
  readonly indexBytes?: number;
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
}

/** The process that holds the write lock of a log's folder. */
export interface LogWriter extends Owner {
  /** Whether the process is running; undefined if that is unknown, as in another container or on another machine. */
  readonly isRunning?: boolean;
  /** The heartbeat counter of the process, which increases once a second. */
  readonly beat?: number;
}

/** One segment or snapshot file in a `LogSummary`. */
export interface FileSummary {
  readonly kind: 'segment' | 'snapshot';
  readonly file: string;
  /** The size in bytes, not counting space that is reserved for further entries. */
  readonly bytes: number;
  /** The offset of the snapshot, or of the first entry of the segment. */
  readonly offset: number;
  readonly format?: string;
  /** The lineage that the log had when the file was written. */
  readonly lineage?: string;
  /** How rows are encoded. */
  readonly codec?: string;
  /** The schema of its data, as text: for `storedDefinitions`. */
  readonly schema?: string;
  /** The history of that schema, as text, if the file has one: for `storedDefinitions`, too. */
  readonly history?: string;
  /** Why the header cannot be read. */
  readonly fault?: string;
}

const FIRST_READ_BYTES = 2 ** 14;

/** Reads the names and headers of the files, and the newest segment. @throws `Damaged` if the folder cannot be read */
export async function summarizeLog(host: Host, dir: string): Promise<LogSummary> {
  const names = await host.disk.list(dir).catch((cause: unknown) => {
    throw unreadableError(dir, cause);
  });
  const marker = await readShutdownMarker(host.disk, dir).catch((error: unknown) => checkAccess(dir, error));
  const { segments, snapshots, start } = logFilesOf(names, marker);
  const files: FileSummary[] = [];
  for (const [offset, file] of segments) files.push(await summarizeFile(host, dir, { kind: 'segment', offset, file }));
  for (const [offset, file] of snapshots)
    files.push(await summarizeFile(host, dir, { kind: 'snapshot', offset, file }));
  const newest = segments.at(-1);
  // The marker says where a closed log ends. If the newest segment cannot be read, `files` says why.
  const end =
    marker === undefined && newest !== undefined
      ? await endOf(host, `${dir}/${newest[1]}`, await FolderIndexes.read(host.disk, dir, names)).catch(() => undefined)
      : undefined;
  const last = files[segments.length - 1];
  if (last !== undefined && end?.bytes !== undefined) files[segments.length - 1] = { ...last, bytes: end.bytes };
  const head = marker?.offset ?? end?.head ?? (newest?.[0] ?? 1) - 1;
  const writer = await readWriter(host, dir);
  let indexBytes = 0;
  for (const [, name] of indexesIn(names))
    indexBytes += (await host.disk.identity?.(`${dir}/${name}`).catch(() => undefined))?.bytes ?? 0;
  const ends = segments.map((_, i) => ({ lineage: files[i]!.lineage, last: (segments[i + 1]?.[0] ?? head + 1) - 1 }));
  const first = start === undefined ? (segments[0]?.[0] ?? head + 1) : start.offset + 1;
  const recorded = recordedFloor(names, () => ends);
  return {
    dir,
    lineage: marker?.lineage ?? end?.lineage ?? '',
    floor: Math.max(first, recorded),
    head,
    isClean: marker !== undefined,
    ...(writer && { writer }),
    files,
    ...(indexBytes > 0 && { indexBytes }),
    ...(await readVerdict(host.disk, dir)),
  };
}

async function summarizeFile(
  host: Host,
  dir: string,
  about: Pick<FileSummary, 'kind' | 'offset' | 'file'>,
): Promise<FileSummary> {
  let bytes = 0;
  try {
    const file = await host.disk.open(`${dir}/${about.file}`, 'read');
    try {
      bytes = await file.size();
      const { notes, isChanged } = await readFileHead(file, bytes);
      if (isChanged) return { ...about, bytes, fault: 'has a damaged header' };
      const format = notes.get('memoir.format') ?? '';
      const lineage = notes.get('memoir.lineage') ?? '';
      const found = { ...about, bytes, format, lineage, codec: notes.get('memoir.codec') ?? '' };
      if (Number(format) > (about.kind === 'segment' ? Number(FORMATS.at(-1)) : SNAPSHOT_FORMAT))
        return { ...found, fault: `has format ${format}, which is newer` };
      const history = notes.get(HISTORY_NOTE);
      return { ...found, schema: notes.get('memoir.schema') ?? '', ...(history !== undefined && { history }) };
    } finally {
      await file.close();
    }
  } catch (error) {
    checkAccess(`${dir}/${about.file}`, error);
    return { ...about, bytes, fault: messageOf(error) };
  }
}

/** Reads more until the whole header is there. @throws a `ValueError` */
async function readFileHead(file: DiskFile, size: number): Promise<ContainerHead> {
  for (let count = FIRST_READ_BYTES; ; count *= 8) {
    try {
      return readHead(new ByteReader(await readRange(file, 0, Math.min(count, size))));
    } catch (error) {
      if (count >= size || !(error instanceof ValueError)) throw error;
    }
  }
}

/** Reads a segment's last offset, lineage and used size. @throws (rejects) if its header cannot be read */
async function endOf(host: Host, path: string, indexes: FolderIndexes) {
  const file = await host.disk.open(path, 'read');
  try {
    const size = await file.size();
    const segment = new Segment(await readSegmentHeader(file, size));
    const indexed = indexes.headOf(segment);
    if (indexed !== undefined) segment.skip(indexed.extent);
    // The end may hold part of an append; `verify` tells whether it is damage.
    const isValid = await scanToEnd(file, segment, host.digest).then(
      () => true,
      () => false,
    );
    return { head: segment.last.offset, lineage: segment.header.lineage, ...(isValid && { bytes: segment.size }) };
  } finally {
    await file.close();
  }
}

/** The owner of the newest lock, unless it has released it. */
async function readWriter(host: Host, dir: string): Promise<LogWriter | undefined> {
  const newest = (await lockNumbers(host, dir)).at(-1);
  if (newest === undefined) return undefined;
  const path = lockPath(dir, newest);
  const record = decodeLockRecord((await readIfExists(host.disk, path)) ?? new Uint8Array(0));
  if (record === undefined || record.released === true) return undefined;
  const identity = await host.disk.identity?.(path).catch(() => undefined);
  const isRunning = await isOwnerAlive(host, record, identity);
  const { pid, host: machine, thread, beat } = record;
  return {
    pid,
    host: machine,
    ...(thread !== undefined && { thread }),
    ...(beat !== undefined && { beat }),
    ...(isRunning !== undefined && { isRunning }),
  };
}
