import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { parseSegmentHeader } from '../segments/segment-header.js';
import { Segment } from '../segments/segment.js';
import type { OpenFiles } from './open-files.js';

/**
 * Finds the blocks of a segment whose file may have been replaced by one with the same entries. They are verified when
 * they are read.
 *
 * @returns undefined if the file cannot be read, or lacks entries
 */
export function rescanSegment(files: OpenFiles, known: Segment): Segment | undefined {
  try {
    const bytes = files.readAll(known.name);
    const segment = new Segment(parseSegmentHeader(bytes));
    const reader = new ByteReader(bytes, segment.size);
    while (segment.last.offset < known.last.offset) {
      const count = reader.count();
      reader.fixed(reader.count() + segment.header.syncMarker.length);
      if (count === 0) return undefined;
      segment.extend(reader.at, { offset: segment.last.offset + count, digest: known.last.digest });
    }
    return segment.header.lineage === known.header.lineage ? segment : undefined;
  } catch {
    // Ignore this error: the caller reports the one that caused the rescan.
    return undefined;
  }
}
