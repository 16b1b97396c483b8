import { blockOf } from '../../../codecs/bytes/avro-container.js';
import { equalBytes } from '../../../codecs/bytes/byte-arrays.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { MemoirError } from '../../../platform/errors.js';
import type { LogEntry, ReadableLog } from '../../../log/byte-log.js';
import { previousOf, readFrame, writeFrame, type Frame } from '../../../log/format/frame.js';
import type { RetentionRecorder } from '../../../log/retention/retention-record.js';
import { writeAtomically } from '../files/atomic-write.js';
import type { Host } from '../host/host.js';
import { HashChain, type EntryRef } from '../segments/hash-chain.js';
import { nextSegment } from '../segments/next-segment.js';
import { headerBytes, saltFor, type SegmentHeader } from '../segments/segment-header.js';
import { Segment } from '../segments/segment.js';

export interface Rebuild {
  readonly host: Host;
  readonly dir: string;
  /** The folder for the new files. */
  readonly staged: string;
  readonly backup: ReadableLog & RetentionRecorder;
}

/** The readable parts of a possibly damaged segment. */
export interface Remains {
  readonly header: SegmentHeader;
  readonly bytes: Uint8Array;
  readonly frames: ReadonlyMap<number, Frame>;
  /** The entry at which the segment must end. Its offset is Infinity for the newest segment after a crash. */
  readonly end: { readonly offset: number; readonly digest?: Uint8Array | undefined };
}

/**
 * Writes a segment again, up to its end or to the first entry that neither it nor the backup has. If files after it
 * are missing, their entries follow, with a new segment for each schema. Returns the last entry.
 */
export async function rebuildSegment({ host, dir, staged, backup }: Rebuild, remains: Remains): Promise<EntryRef> {
  const { header, bytes, frames } = remains;
  let segment = new Segment(header);
  let blocks = [headerBytes(header)];
  const chain = new HashChain(segment.last, host.digest);
  const write = () => writeAtomically(host.disk, staged, segment.name, [Buffer.concat(blocks)]);
  for await (const entry of mergedEntries(backup, remains)) {
    if (entry.schema.fingerprint !== segment.header.schema.fingerprint) {
      await write();
      segment = nextSegment(segment, true, { ...header, schema: entry.schema, last: chain });
      blocks = [headerBytes(segment.header)];
    }
    const own = frames.get(entry.offset);
    if (own !== undefined && !equalBytes(previousOf(bytes, own), chain.digest)) throw misfitError(dir, chain.offset);
    const frame = own ? bytes.subarray(own.at, own.end) : restoredFrame(host, remains, entry, chain.digest);
    chain.advance(frame, readFrame(frame, 0, frame.length));
    blocks.push(blockOf(1, frame, segment.header.syncMarker));
  }
  await write();
  return { offset: chain.offset, digest: chain.digest };
}

async function* mergedEntries(backup: ReadableLog, { header, frames, end }: Remains): AsyncGenerator<LogEntry> {
  for (let offset = header.base; offset <= end.offset; offset++) {
    const own = frames.get(offset);
    if (own !== undefined) {
      yield { offset, body: own.body, schema: header.schema };
      continue;
    }
    if (offset < backup.floor || offset > backup.head) return;
    const first = offset;
    while (offset < Math.min(end.offset, backup.head) && !frames.has(offset + 1)) offset++;
    yield* backup.read(first, offset);
  }
}

/** Frames an entry from the backup. Its salt is lost, so the seal is the digest that the next entry has recorded. */
function restoredFrame(host: Host, remains: Remains, { offset, body }: LogEntry, previous: Uint8Array): Uint8Array {
  const { header, bytes, frames, end } = remains;
  const next = frames.get(offset + 1);
  const digest = offset === end.offset ? end.digest : next && previousOf(bytes, next);
  const salt = saltFor(header, host);
  const to = new ByteWriter(body.length);
  writeFrame(to, body, previous, salt && { bytes: digest ?? salt(), isDigest: digest !== undefined });
  return to.since(0);
}

export function misfitError(dir: string, offset: number): MemoirError {
  return refusalOf('LineageChanged', dir, `the backup has another history at batch ${offset}`);
}

export function refusalOf(code: 'LineageChanged' | 'Damaged', dir: string, cause: string): MemoirError {
  const summary = `${dir} was not repaired: ${cause}`;
  return new MemoirError(code, `${summary}. Use another backup, or repair without one`, { summary, file: dir });
}
