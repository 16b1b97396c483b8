import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { binarySearch } from '../../../platform/collections/binary-search.js';
import type { LogEntry } from '../../../log/byte-log.js';
import type { FoundEntries } from '../../../log/stored/indexed-log.js';
import type { BlockStore } from '../block-store.js';
import { sliceBlocks } from '../slices.js';
import type { IndexedBlocks } from './indexed-blocks.js';
import type { EntryLocation } from './pages.js';

/** A single read stops once it reaches this many entries, or this many bytes. */
const ENTRIES_MAX = 1000;
const BYTES_MAX = 2 ** 20;

/** One slice for all entries in a block: a database that compresses blocks decompresses one for each slice. */
interface BlockSlice {
  readonly key: number;
  readonly at: number;
  length: number;
  readonly locations: EntryLocation[];
}

/** Reads entries by their locations, without the rest of their blocks. @param locations by ascending offset */
export function foundEntries(store: BlockStore, log: IndexedBlocks, locations: readonly EntryLocation[]): FoundEntries {
  const offsets = locations.map(({ offset }) => offset);
  return {
    offsets,
    async read(from, to) {
      const first = binarySearch(0, offsets.length, (i) => offsets[i]! >= from);
      const slices = slicesOf(locations.slice(first, first + ENTRIES_MAX).filter(({ offset }) => offset <= to));
      const sliced = await sliceBlocks(store, slices);
      const entries = new Map<number, LogEntry>();
      for (const [i, slice] of slices.entries()) {
        const schema = await log.schemaOf(slice.locations[0]!.schema);
        for (const { offset, at, length, checksum } of slice.locations) {
          const body = sliced[i]?.subarray(at - slice.at, at - slice.at + length);
          if (body?.length === length && crc32c(body) === checksum) entries.set(offset, { offset, body, schema });
        }
      }
      return entries;
    },
  };
}

function slicesOf(locations: readonly EntryLocation[]): readonly BlockSlice[] {
  const slices: BlockSlice[] = [];
  let bytes = 0;
  for (const location of locations) {
    const { block, at, length } = location;
    if (slices.at(-1)?.key !== block) slices.push({ key: block, at, length: 0, locations: [] });
    const slice = slices.at(-1)!;
    const added = at + length - (slice.at + slice.length);
    slice.locations.push(location);
    slice.length += added;
    bytes += added;
    if (bytes >= BYTES_MAX) break;
  }
  return slices;
}
