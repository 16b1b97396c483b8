import { follows, previousOf, type Frame } from '../../../log/format/frame.js';
import type { Host } from '../host/host.js';
import { SegmentBuilder } from '../segments/segment-builder.js';
import { encodeSegmentHeader, headerBytes, type SegmentHeader } from '../segments/segment-header.js';
import type { Segment } from '../segments/segment.js';
import { StoredFrames } from './stored-frames.js';

/** Consecutive intact entries after damage in a segment, as a segment of their own. */
export interface SegmentRest {
  readonly segment: Segment;
  /** The bytes of its file. */
  readonly rewritten: readonly Uint8Array[];
}

/** Splits intact frames into runs, each of which is one hash chain. */
export function runsOf({ digest }: Host, bytes: Uint8Array, frames: readonly Frame[]): readonly (readonly Frame[])[] {
  const runs: Frame[][] = [];
  for (const [i, frame] of frames.entries()) {
    const last = frames[i - 1];
    const isNext = last?.offset === frame.offset - 1;
    if (isNext && follows(bytes, frame, last.digest ?? digest(bytes.subarray(last.at, last.end))))
      runs.at(-1)!.push(frame);
    else runs.push([frame]);
  }
  return runs;
}

/** @param frames a run whose bases are intact */
export async function restOfSegment(
  host: Host,
  header: SegmentHeader,
  bytes: Uint8Array,
  frames: readonly Frame[],
): Promise<SegmentRest> {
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
