import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { readFrame, type Frame } from '../../../log/format/frame.js';
import { runSteps } from '../../../platform/async/steps.js';
import { readRange } from '../files/atomic-write.js';
import type { DiskFile } from '../host/disk.js';
import { forEachFrame } from '../segments/hash-chain.js';
import type { SegmentHeader } from '../segments/segment-header.js';
import { blocksOf, type SegmentBlock } from '../segments/segment-reader.js';
import { SegmentPages } from './segment-pages.js';
import { RESTORED_BYTES_MAX, UpdateRestorer } from './update-restorer.js';

/**
 * Like `blocksOf`, with the whole form of each frame, for work that changes or moves entries. A block that grows too
 * large by that comes in parts.
 */
export async function* wholeBlocksOf(
  file: DiskFile,
  segment: { readonly header: SegmentHeader; readonly size: number },
): AsyncGenerator<SegmentBlock, void, undefined> {
  if (segment.header.isPacked !== true) return yield* blocksOf(file, segment);
  const pages = new SegmentPages();
  const bases = pages.basesIn(segment, (from, to) => readRange(file, from, to));
  const restorer = new UpdateRestorer(segment.header, bases);
  try {
    for await (const block of blocksOf(file, segment)) {
      const frames = framesOf(block);
      for (let first = 0, next = 0; first < frames.length; first = next) {
        const to = new ByteWriter(Math.min(RESTORED_BYTES_MAX, block.end - block.from));
        while (next < frames.length && to.at < RESTORED_BYTES_MAX)
          await runSteps(restorer.frame(block, frames[next++]!, to));
        const { position } = block;
        yield { position, count: next - first, bytes: to.bytes, windowStart: position, from: 0, end: to.at };
      }
    }
  } finally {
    pages.clear();
  }
}

/** Verifies the checksums of a block's frames. @throws SegmentError */
export function framesOf(block: SegmentBlock): readonly Frame[] {
  const frames: Frame[] = [];
  forEachFrame(block, (at) => frames[frames.push(readFrame(block.bytes, at, block.end)) - 1]!);
  return frames;
}
