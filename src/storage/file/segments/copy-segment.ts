import { blockOf } from '../../../codecs/bytes/avro-container.js';
import { readFrame } from '../../../log/format/frame.js';
import { writeAtomically } from '../files/atomic-write.js';
import type { Disk } from '../host/disk.js';
import { headerBytes, type SegmentHeader } from './segment-header.js';
import { blocksOf } from './segment-reader.js';
import { Segment } from './segment.js';

/** Small blocks are written together, up to this size. */
const WRITE_BYTES = 2 ** 20;

/**
 * Writes the entries of a segment under another header, from its `base` on. They stay the same, but the sync marker of
 * each block depends on the header.
 */
export async function copySegment(
  disk: Disk,
  dir: string,
  old: Segment,
  header: SegmentHeader,
  name = old.name,
): Promise<Segment> {
  const copy = new Segment(header);
  const file = await disk.open(`${dir}/${old.name}`, 'read');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let pending = [headerBytes(header)];
    let written = 0;
    let skipped = header.base - old.base;
    for await (const { bytes, end, ...first } of blocksOf(file, old)) {
      let { count, from } = first;
      for (; skipped > 0 && count > 0; skipped--, count--) from = readFrame(bytes, from, end).end;
      if (count === 0) continue;
      const block = blockOf(count, bytes.subarray(from, end), header.syncMarker);
      // Only the digest of the last entry is ever used.
      copy.extend(copy.size + block.length, { offset: copy.last.offset + count, digest: old.last.digest });
      pending.push(block);
      if (copy.size - written < WRITE_BYTES) continue;
      yield Buffer.concat(pending);
      pending = [];
      written = copy.size;
    }
    yield Buffer.concat(pending);
  }
  try {
    await writeAtomically(disk, dir, name, chunks());
  } finally {
    await file.close();
  }
  return copy;
}
