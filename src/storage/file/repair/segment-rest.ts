import { follows, previousOf, type Frame } from '../../../log/format/frame.js';
import type { Host } from '../host/host.js';
import { SegmentBuilder } from '../segments/segment-builder.js';
import { encodeSegmentHeader, headerBytes, type SegmentHeader } from '../segments/segment-header.js';
import type { Segment } from '../segments/segment.js';
import { framesFound, StoredFrames } from './stored-frames.js';

/** The intact entries after the last damage of a segment, as a segment of their own. */
export interface SegmentRest {
  readonly segment: Segment;
  /** The bytes of its file. */
  readonly rewritten: readonly Uint8Array[];
}

/** Returns undefined if there are none. @param after the last entry that is valid, or that cannot be restored */
export async function restOfSegment(
  host: Host,
  header: SegmentHeader,
  bytes: Uint8Array,
  after: number,
): Promise<SegmentRest | undefined> {
  const frames: Frame[] = [];
  for (const frame of framesFound(header, bytes)) {
    if (frame.offset <= after) continue;
    const last = frames.at(-1);
    const digest = last && (last.digest ?? host.digest(bytes.subarray(last.at, last.end)));
    if (digest === undefined || frame.offset !== last!.offset + 1 || !follows(bytes, frame, digest)) frames.length = 0;
    frames.push(frame);
  }
  if (frames.length === 0) return undefined;
  const stored = new StoredFrames(header, bytes);
  const previous = new Uint8Array(previousOf(bytes, frames[0]!));
  const made = new SegmentBuilder(encodeSegmentHeader({ ...header, base: frames[0]!.offset, previous }), host.digest);
  const rewritten = [headerBytes(made.segment.header)];
  for (const [i, frame] of frames.entries()) {
    rewritten.push(made.addFrames(stored.whole(frame)!.bytes));
    if (i % 256 === 255) await host.pause();
  }
  return { segment: made.segment, rewritten };
}
