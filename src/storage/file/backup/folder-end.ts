import { MemoirError } from '../../../platform/errors.js';
import type { LogEntry } from '../../../log/byte-log.js';
import { entryAt } from '../../../log/format/stored-entries.js';
import { damagedError } from '../files/file-errors.js';
import { indexName, segmentsIn } from '../files/file-names.js';
import type { Host } from '../host/host.js';
import { readShutdownMarker } from '../recovery/shutdown-marker.js';
import { FolderIndexes } from '../segment-indexes/folder-indexes.js';
import type { EntryRef } from '../segments/hash-chain.js';
import { readSegmentHeader } from '../segments/segment-header.js';
import { SegmentList } from '../segments/segment-list.js';
import { Segment } from '../segments/segment.js';

/** The information that a writer needs to append to the log in a folder. */
export interface FolderEnd {
  readonly lineage: string;
  readonly floor: number;
  readonly last: EntryRef;
  readonly hasMarker: boolean;
  /** The newest segment and entry, if there are any. */
  readonly segment?: Segment | undefined;
  readonly entry?: LogEntry | undefined;
}

/** Reads the newest segment that has entries, and no older one. @throws (rejects) `Damaged`, `FormatUnknown` */
export async function readFolderEnd(host: Host, dir: string): Promise<FolderEnd> {
  const names = await host.disk.list(dir);
  const marker = await readShutdownMarker(host.disk, dir);
  const found = segmentsIn(names);
  const segments: Segment[] = [];
  for (const [base, name] of found.toReversed()) {
    const own = names.filter((one) => one === name || one === indexName(base, false));
    const indexes = await FolderIndexes.read(host.disk, dir, own);
    segments.unshift(await readSegment(host, `${dir}/${name}`, base, indexes));
    if (segments[0]!.last.offset >= base) break;
  }
  const segment = segments.at(-1);
  const last = segment?.last ?? (marker?.isReset === true || marker?.offset === 0 ? marker : undefined);
  if (last === undefined || (marker !== undefined && marker.offset !== last.offset))
    throw new MemoirError('Damaged', `${dir} lacks its newest files: back up to a new folder`, { file: dir });
  return {
    lineage: marker?.lineage ?? segment!.header.lineage,
    floor: found[0]?.[0] ?? last.offset + 1,
    last,
    hasMarker: marker !== undefined,
    segment,
    entry: await entryAt(new SegmentList(host.disk, dir, segments, last.offset), last.offset),
  };
}

async function readSegment(host: Host, path: string, base: number, indexes: FolderIndexes): Promise<Segment> {
  const file = await host.disk.open(path, 'read');
  try {
    const size = await file.size();
    const segment = new Segment(await readSegmentHeader(file, size));
    const indexed = indexes.headOf(segment)?.extent;
    if (indexed !== undefined) segment.skip(indexed);
    await segment.scan(file, size, host.digest);
    return segment;
  } catch (error) {
    throw damagedError(error, path, base);
  } finally {
    await file.close();
  }
}
