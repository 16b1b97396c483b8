// How much of the JavaScript heap is in use. See docs/design/tables-and-memory.md#the-memory-budget and
// src/v8.md#measuring-the-heap.

import type { GCProfiler } from 'node:v8';

import { platform } from '../platform.js';
import { fromNode, isBun, readHeapLimits, v8HeapLimit, type HeapLimits } from './heap-limits.js';

/** GC profiling starts at this fraction of the `nearlyFull` limit. The profile is read at least every `READ_MS`. */
const RECORDED_FROM = 2 / 3;
const READ_MS = 1000;

/**
 * Shares of the heap limit. V8 ends a process after four back-to-back collections that leave `FULL` in use
 * (`CheckIneffectiveMarkCompact` in src/heap/heap.cc). At `FULL_WITH_GARBAGE`, memoir forces a collection.
 */
const FULL = 0.8;
const FULL_WITH_GARBAGE = 0.9;

/** The wait between forced collections, as a multiple of their duration. It keeps GC time below V8's 60 % limit. */
const COLLECTION_GAP = 3;

/** The worst waste per used byte: a 256 KiB page holds only two 86 KiB objects. Those from 128 KiB get their own. */
const WASTE_MAX = 0.5;

/** Gets V8's `gc` without `--expose-gc`. The flag only affects contexts that are created while it is set. */
function garbageCollector(node: NodeJS.Process): NodeJS.GCFunction | undefined {
  const find = () => node.getBuiltinModule('node:vm').runInNewContext('this.gc') as NodeJS.GCFunction | undefined;
  const exposed = find();
  if (exposed !== undefined) return exposed;
  const v8 = node.getBuiltinModule('node:v8');
  v8.setFlagsFromString('--expose-gc');
  const gc = find();
  v8.setFlagsFromString('--no-expose-gc');
  return gc;
}

/** What a reading of the heap has found. Sizes are in bytes, and include the parts of pages that V8 cannot use. */
export interface HeapReading {
  /** Includes garbage. */
  readonly used: number;
  /** Set if the heap was nearly full after the last full collection. Each collection gives a new object. */
  readonly nearlyFull?: { readonly live: number } | undefined;
}

/** Monitors the heap. Live data are known only after a full GC, whose result `GCProfiler` reports synchronously. */
class Heap {
  #limits: HeapLimits | undefined;
  #gc: NodeJS.GCFunction | undefined;
  /** True if the last forced collection has left the heap full. */
  #wasFull = false;
  /** Until this time, reads force no collection. */
  #nextCollection = -Infinity;
  /** The old space at the last measurement. `waste` is the unusable bytes per used byte. */
  #oldSpace = { size: 0, used: 0, waste: 0 };
  #profiler: GCProfiler | undefined;
  #cancelTimer: (() => void) | undefined;
  #nearlyFull: HeapReading['nearlyFull'];

  /** The limit of the heap, or the usable part of the container's if that is lower, in bytes. */
  get limit(): number {
    return (this.#limits ??= readHeapLimits()).heap;
  }

  /** Measures the heap, in microseconds unless it is near the limit. An unmeasurable heap is never nearly full. */
  read(): HeapReading {
    return fromNode((node) => this.#read(node)) ?? { used: 0 };
  }

  /** Forces a full collection, whose result the next `read` has. */
  collect(): void {
    fromNode((node) => this.#collectAbove(node, 0));
  }

  /** False if the live data and this many more bytes fill the heap. Close to the limit, it collects the garbage. */
  hasRoomFor(bytes: number): boolean {
    const usedMax = FULL_WITH_GARBAGE * this.limit - bytes;
    if (platform.elapsed() < this.#nextCollection) return fromNode((node) => this.#measure(node).used < usedMax)!;
    const live = fromNode((node) => this.#collectAbove(node, usedMax));
    if (live === undefined || live + bytes < FULL * this.limit) return true;
    // Clear `nearlyFull`: the caller now drops the data that filled the heap, so the windows need not shrink.
    this.#stopRecording();
    this.#nearlyFull = undefined;
    return false;
  }

  #read(node: NodeJS.Process): HeapReading {
    const v8 = node.getBuiltinModule('node:v8');
    const { nearlyFull } = (this.#limits ??= readHeapLimits());
    const { used, overflow } = this.#measure(node);
    const recorded = this.#stopRecording();
    if (recorded !== undefined) this.#nearlyFull = { live: recorded + overflow };
    // Force a collection. V8 schedules its own by object sizes, so fragmentation can exhaust its pages first.
    if (used >= FULL_WITH_GARBAGE * this.limit && (this.#nearlyFull?.live ?? 0) < nearlyFull) {
      const live = this.#collectAbove(node, FULL_WITH_GARBAGE * this.limit);
      if (live !== undefined) this.#nearlyFull = { live };
    }
    if (Math.min(used, this.#nearlyFull?.live ?? 0) < nearlyFull) this.#nearlyFull = undefined;
    if (used >= RECORDED_FROM * nearlyFull) {
      this.#profiler = new v8.GCProfiler();
      this.#profiler.start();
      // Schedule another read, because the profiler's records grow until it is stopped.
      this.#cancelTimer = platform.after(READ_MS, this, (self) => self.read());
    }
    return { used, nearlyFull: this.#nearlyFull };
  }

  /** Returns the size of the heap after the last recorded full collection. */
  #stopRecording(): number | undefined {
    const after = this.#profiler?.stop().statistics.findLast(({ gcType }) => gcType === 'MarkSweepCompact')?.afterGC;
    this.#profiler = undefined;
    this.#cancelTimer?.();
    const old = after?.heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space');
    return after && after.heapStatistics.usedHeapSize + Math.round(this.#oldSpace.waste * (old?.spaceUsedSize ?? 0));
  }

  /** Collects garbage if at least `bytes` are in use. Returns the live size if that took a full collection. */
  #collectAbove(node: NodeJS.Process, bytes: number): number | undefined {
    if (this.#measure(node).used < bytes) return undefined;
    const gc = (this.#gc ??= fromNode(garbageCollector));
    gc?.({ type: 'minor' });
    if (gc === undefined || this.#measure(node).used < bytes) return undefined;
    const start = platform.elapsed();
    gc();
    const end = platform.elapsed();
    const { used } = this.#measure(node);
    const isFull = used >= FULL * this.limit;
    // Throttle only after two collections in a row leave the heap full, so a refused read can be retried smaller.
    if (isFull && this.#wasFull) this.#nextCollection = end + COLLECTION_GAP * (end - start);
    this.#wasFull = isFull;
    return used;
  }

  /** `used` includes `overflow`, the contents of typed arrays that do not fit beside a full heap. */
  #measure(node: NodeJS.Process): { readonly used: number; readonly overflow: number } {
    // On Bun, the limit applies to the whole process, and `heapUsed` changes only with a collection.
    if (isBun()) return { used: node.memoryUsage.rss(), overflow: 0 };
    const v8 = node.getBuiltinModule('node:v8');
    const statistics = v8.getHeapStatistics();
    const overflow = Math.max(0, statistics.external_memory - this.#limits!.external);
    const old = v8.getHeapSpaceStatistics().find((space) => space.space_name === 'old_space')!;
    const { space_size: size, space_used_size: used } = old;
    // Raise the waste estimate only if V8 has added pages. Gaps that a collection has left can still be reused.
    const hasGrown = size > this.#oldSpace.size && used > this.#oldSpace.used;
    const waste = Math.min((size - used) / Math.max(1, used), hasGrown ? WASTE_MAX : this.#oldSpace.waste);
    this.#oldSpace = { size, used, waste };
    return { used: statistics.used_heap_size + Math.round(waste * used) + overflow, overflow };
  }
}

/** The heap of this thread. */
export const heap: Pick<Heap, 'limit' | 'read' | 'collect' | 'hasRoomFor'> = /* @__PURE__ */ new Heap();

export function mebibytes(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}

/** The limit of the heap; undefined if the runtime does not report it. */
export function knownHeapLimit(): number | undefined {
  return isBun() || v8HeapLimit() !== undefined ? readHeapLimits().heap : undefined;
}

/** The largest share of the heap limit for the budget of default windows, and for each queue in a nearly full heap. */
export const HEAP_SHARE = 1 / 16;

/** The share of the heap that an optional copy of tables leaves free, so that no window must shrink because of it. */
const COPY_RESERVE = 0.15;

/** False if work that builds a second copy of tables must give up. */
export function hasRoomForCopy(): boolean {
  return heap.hasRoomFor(COPY_RESERVE * heap.limit);
}

/** True if a queue that takes this many bytes must stop growing. */
export function isTooMuchForHeap(bytes: number): boolean {
  return bytes > HEAP_SHARE * heap.limit && heap.read().nearlyFull !== undefined;
}
