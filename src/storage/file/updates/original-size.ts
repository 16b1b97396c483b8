import { isPacked, packedHeadOf } from '../../../log/format/frame.js';
import type { OpenFiles } from '../segment-indexes/open-files.js';
import { framesIn } from '../segments/entry-positions.js';
import type { Segment } from '../segments/segment.js';

/** A larger block is not read for an estimate. */
const SAMPLE_BYTES_MAX = 2 ** 22;

/** The samples of one segment, and those of a whole log, unless it has more segments than that. */
const SAMPLES_MAX = { segment: 8, log: 32 };

/** A segment is sampled again when it has grown by this factor. */
const OUTDATED_AT = 1.125;

const measured = new WeakMap<Segment, { readonly size: number; readonly growth: number }>();

/** How many times as large a segment would be without packing, estimated from evenly spread samples. */
export function growthOf(segment: Segment, segments: number, files: OpenFiles): number {
  const { size, header, last, base } = segment;
  if (header.isPacked !== true || last.offset < base) return 1;
  const known = measured.get(segment);
  if (known !== undefined && size < OUTDATED_AT * known.size) return known.growth;
  const length = Math.min(SAMPLES_MAX.segment, Math.ceil(SAMPLES_MAX.log / segments));
  const offsets = Array.from({ length }, (_, i) => Math.max(base, segment.offsetAt((size * (i + 0.5)) / length)));
  const samples = new Map<number, number>();
  const growthAt = (offset: number) => samples.getOrInsertComputed(offset, () => sampledGrowth(segment, offset, files));
  const growth = offsets.reduce((sum, offset) => sum + growthAt(offset), 0) / length;
  measured.set(segment, { size, growth });
  return growth;
}

/** The same for the blocks around an entry. */
function sampledGrowth(segment: Segment, offset: number, files: OpenFiles): number {
  const span = segment.spanOf(offset, offset);
  if (span.to - span.from > SAMPLE_BYTES_MAX) return 1;
  try {
    const bytes = files.read(segment.name, span.from, span.to);
    const frames = framesIn(bytes, span, segment.header.syncMarker, span.offset, Infinity);
    const packed = frames.filter(({ at }) => isPacked(bytes, at));
    return 1 + packed.reduce((saved, { body }) => saved + packedHeadOf(body).size - body.length, 0) / bytes.length;
  } catch {
    // A read of these entries reports the fault.
    return 1;
  }
}
