import { settled } from '../../../platform/async/steps.js';
import { SharedLimit, type Cache } from './shared-limit.js';
import type { BaseSource } from './update-restorer.js';

const PAGE_BYTES = 2 ** 15;

/** A reader that has missed this many pages will need most of them, so it reads many at a time from then on. */
const LONG_READ = { misses: 32, bytes: 2 ** 19 };

/** A replay can need every page of a segment, which has 64 MiB by default. */
const limit = new SharedLimit(2 ** 26 + 2 ** 24, 1 / 16);

/** Reads a range of a segment's file. */
export type ReadRange = (from: number, to: number) => Uint8Array | Promise<Uint8Array>;

let scratch = new Uint8Array(0);

/** Reads each base by itself and synchronously, which is cheapest for a single entry. */
export function uncachedBases(read: (position: number, into: Uint8Array) => Uint8Array): BaseSource {
  const find = (position: number, size: number): Uint8Array => {
    if (size > scratch.length) scratch = new Uint8Array(size);
    return read(position, scratch.subarray(0, size));
  };
  return { find, load: (position, size) => settled(find(position, size)) };
}

/** The pages of a log's segments in which its readers have found bases. */
export class SegmentPages implements Cache {
  bytes = 0;
  readonly #segments = new Map<object, Map<number, Uint8Array>>();

  /** @param segment only its valid bytes are read, since what follows them can still change */
  basesIn(segment: { readonly size: number }, read: ReadRange): BaseSource {
    const keep = (start: number, bytes: Uint8Array): void => this.#keep(segment, start, bytes);
    let misses = 0;
    return {
      find: (position, size) => {
        const pages = this.#segments.get(segment);
        return pages && bytesIn(pages, position, size);
      },
      *load(position, size) {
        const unit = ++misses > LONG_READ.misses ? LONG_READ.bytes : PAGE_BYTES;
        const start = position - (position % unit);
        const end = Math.min(segment.size, unit * Math.ceil((position + size) / unit));
        const bytes = yield* settled(read(start, Math.max(start, end)));
        keep(start, bytes);
        return bytes.subarray(position - start, position - start + size);
      },
    };
  }

  clear(): void {
    this.#segments.clear();
    this.bytes = 0;
  }

  #keep(segment: object, start: number, bytes: Uint8Array): void {
    limit.charge(this, bytes.length);
    const pages = this.#segments.getOrInsertComputed(segment, () => new Map<number, Uint8Array>());
    for (let at = 0; at < bytes.length; at += PAGE_BYTES) {
      pages.set((start + at) / PAGE_BYTES, bytes.subarray(at, at + PAGE_BYTES));
    }
    // A page that is replaced still counts, since the other pages of its read can keep it in memory.
    this.bytes += bytes.length;
  }
}

function bytesIn(pages: ReadonlyMap<number, Uint8Array>, position: number, size: number): Uint8Array | undefined {
  const first = pages.get(Math.floor(position / PAGE_BYTES));
  const inFirst = position % PAGE_BYTES;
  if (first !== undefined && inFirst + size <= first.length) return first.subarray(inFirst, inFirst + size);
  const parts: Uint8Array[] = [];
  for (let at = position; at < position + size;) {
    const start = at % PAGE_BYTES;
    const end = Math.min(PAGE_BYTES, start + position + size - at);
    const page = pages.get((at - start) / PAGE_BYTES);
    if (page === undefined || page.length < end) return undefined;
    parts.push(page.subarray(start, end));
    at += end - start;
  }
  return Buffer.concat(parts);
}
