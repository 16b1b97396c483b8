import { blockOf } from '../../../codecs/bytes/avro-container.js';
import { writeAtomically } from '../files/atomic-write.js';
import type { Disk } from '../host/disk.js';
import { headerBytes, encodeSegmentHeader } from './segment-header.js';
import { blocksOf } from './segment-reader.js';
import { Segment } from './segment.js';

/**
 * Replaces a segment by one with `memoir.keep` in its header. The entries stay the same, but the sync marker of each
 * block depends on the header.
 */
export async function markKept(disk: Disk, dir: string, old: Segment): Promise<Segment> {
  const marked = new Segment(encodeSegmentHeader({ ...old.header, isKept: true }));
  const file = await disk.open(`${dir}/${old.name}`, 'read');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    let pending = [headerBytes(marked.header)];
    let written = 0;
    for await (const { count, bytes, from, end } of blocksOf(file, old)) {
      const block = blockOf(count, bytes.subarray(from, end), marked.header.syncMarker);
      // Only the digest of the last entry is ever used.
      marked.extend(marked.size + block.length, { offset: marked.last.offset + count, digest: old.last.digest });
      pending.push(block);
      if (marked.size - written < WRITE_BYTES) continue;
      yield Buffer.concat(pending);
      pending = [];
      written = marked.size;
    }
    yield Buffer.concat(pending);
  }
  try {
    await writeAtomically(disk, dir, old.name, chunks());
  } finally {
    await file.close();
  }
  return marked;
}

/** Small blocks are written together, up to this size. */
const WRITE_BYTES = 2 ** 20;
