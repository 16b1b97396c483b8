import { sizeOf } from '../../codecs/values/plain-data.js';
import { MemoirError } from '../../platform/errors.js';
import { heap } from '../../platform/runtime/heap.js';
import { heapSetting } from '../../platform/runtime/heap-limits.js';

/** The heap is checked whenever a result has grown by this share of its limit. A smaller result is never refused. */
const CHECK_EVERY = 1 / 256;

/** What an entry takes beside its values, and what it briefly needs more when its map or array grows, in bytes. */
const ENTRY_BYTES = 200;
const RESIZE_BYTES = 64;

const COPIED_PER_STEP = 100;

const ADVICE = {
  history: 'read it in pages with `from` and `to`',
  diff: 'compare states that are closer together, one range after the other',
  'past state': 'read single rows with `readAt` or `history`, or a more recent state',
  'range of batches': 'choose a shorter range with `from` and `to`',
  stream: 'read its events batch by batch with `changes({ from })`',
  erasure: 'erase fewer fields at a time',
};

/** The size of the last refused result. Each refusal creates a new object, so that concurrent reads can detect it. */
let lastRefusal = { bytes: 0 };

/**
 * Aborts a read of the past before its result fills the heap: each method can throw `HistoryFull`. Size estimates only
 * decide when to measure the heap. Heap use differs between nodes, so replicated commands must not use this class. See
 * src/log/README.md#large-reads-of-the-past.
 */
export class ResultLimit {
  readonly #kind: keyof typeof ADVICE;
  readonly #copies: number;
  readonly #stepBytes = CHECK_EVERY * heap.limit;
  #uncheckedBytes = 0;
  #bytes = 0;
  #knownRefusal = lastRefusal;
  #entries = 0;
  #isLarge = false;

  /** @param copies how many copies of the result the caller will make */
  constructor(kind: keyof typeof ADVICE, copies = 0) {
    this.#kind = kind;
    this.#copies = copies;
  }

  /** Counts an entry that the result keeps. @param bytes the size of its values that were not in memory before */
  add(bytes = 0): void {
    this.#entries++;
    if (this.#isDue(ENTRY_BYTES + bytes)) this.#check(RESIZE_BYTES * this.#entries + bytes);
  }

  /** Counts changes that were merged into one per row, which need not make the result larger. */
  merge(changes: readonly unknown[], net: ReadonlyMap<string, unknown>): void {
    const bytes = ENTRY_BYTES * changes.length + sizeOf(changes);
    if (!this.#isDue(bytes)) return;
    this.#isLarge ||= sizeOfValues(net) >= this.#stepBytes;
    const keptBytes = (): number => ENTRY_BYTES * net.size + sizeOfValues(net);
    if (this.#isLarge) this.#check(RESIZE_BYTES * net.size + bytes, keptBytes);
  }

  /** Copies a finished result in steps. */
  copy<A>(result: readonly A[], copyPart: (part: readonly A[]) => readonly A[]): readonly A[] {
    if (result.length <= COPIED_PER_STEP) return copyPart(result);
    const copied: A[] = [];
    while (copied.length < result.length) {
      copied.push(...copyPart(result.slice(copied.length, copied.length + COPIED_PER_STEP)));
      if (this.#isDue(ENTRY_BYTES * COPIED_PER_STEP)) this.#check(0);
    }
    return copied;
  }

  #isDue(bytes: number): boolean {
    this.#bytes += bytes;
    this.#uncheckedBytes += bytes;
    if (this.#uncheckedBytes < this.#stepBytes) return false;
    this.#uncheckedBytes = 0;
    return true;
  }

  /** @param keptBytes the size of the result. Only a refusal needs it, so it may take a scan. */
  #check(nextBytes: number, keptBytes = (): number => this.#bytes): void {
    // Fail if a concurrent read of similar size was just refused: a full GC for each would crash the process.
    const failsToo = lastRefusal !== this.#knownRefusal && 2 * keptBytes() >= lastRefusal.bytes;
    this.#knownRefusal = lastRefusal;
    if (!failsToo && heap.hasRoomFor(nextBytes + this.#copies * this.#bytes)) return;
    if (!failsToo) lastRefusal = { bytes: keptBytes() };
    const kind = this.#kind;
    const message = `this ${kind} does not fit into the heap: ${ADVICE[kind]}, or raise ${heapSetting()}`;
    throw new MemoirError('HistoryFull', message, { reason: 'PastTooLarge', limit: heap.limit });
  }
}

/** Makes no array of the values, because the heap may be full. */
function sizeOfValues(map: ReadonlyMap<string, unknown>): number {
  let bytes = 0;
  for (const value of map.values()) bytes += sizeOf(value);
  return bytes;
}
