// How large the JavaScript heap may grow, and how much of it is in use. See ADR 076.

import type { GCProfiler } from 'node:v8';

import { platform } from '../platform.js';

const MIB = 2 ** 20;

/** The limit that is assumed in a runtime without `node:v8`, such as a browser. */
const ASSUMED_BYTES = 2 ** 31;

/** The rest of a container's memory is left for code, stacks and the young generation. */
const CONTAINER_SHARE = 0.8;

/** From 80 % on, V8 ends a process that mostly collects garbage (`IsIneffectiveMarkCompact` in src/heap/heap.cc). */
const NEARLY_FULL = 0.75;

/** Collections are recorded from this share of a nearly full heap on, and read at least at this interval, in ms. */
const RECORDED_FROM = 2 / 3;
const READ_MS = 1000;

/** In bytes. */
interface Limits {
  readonly heap: number;
  readonly nearlyFull: number;
  /** What fits beside a full heap, for the contents of typed arrays. */
  readonly external: number;
}

/** Undefined if the runtime lacks the function, or a permission for it. */
function fromNode<A>(read: (node: NodeJS.Process) => A): A | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  try {
    return process?.getBuiltinModule === undefined ? undefined : read(process as NodeJS.Process);
  } catch {
    return undefined;
  }
}

/** The limit of the old and the young generation together, in bytes. */
export function v8HeapLimit(): number | undefined {
  return fromNode((node) => node.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit) || undefined;
}

/** V8 does not report this limit, which ends the process. The last flag counts (https://nodejs.org/api/cli.html). */
function oldGenerationLimit(node: NodeJS.Process): number {
  const flags = [node.env['NODE_OPTIONS'], ...node.execArgv].join(' ');
  const flag = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1];
  return MIB * Number(flag ?? node.getBuiltinModule('node:worker_threads').resourceLimits.maxOldGenerationSizeMb);
}

function readLimits(): Limits {
  const total = v8HeapLimit() ?? ASSUMED_BYTES;
  const old = Math.min(total, fromNode(oldGenerationLimit) || Infinity);
  // Without a constraint, this is 0 or about 2^64, depending on the version of Node.
  const constrained = fromNode((node) => node.constrainedMemory()) || Infinity;
  const installed = fromNode((node) => node.getBuiltinModule('node:os').totalmem()) || Infinity;
  const memory = Math.floor(CONTAINER_SHARE * Math.min(constrained, installed));
  const limit = Math.min(old, memory);
  // One collection can move two of the young generation's three spaces into the old one.
  const beforePromotion = Math.max(old / 2, old - (2 / 3) * (total - old));
  return { heap: limit, nearlyFull: Math.min(NEARLY_FULL * limit, beforePromotion), external: memory - limit };
}

/** What a reading of the heap has found. Sizes are in bytes. */
export interface HeapReading {
  /** Includes garbage. */
  readonly used: number;
  /** Set if the heap was nearly full after the last full collection. Each collection gives a new object. */
  readonly nearlyFull?: { readonly live: number } | undefined;
}

/** Only the size after a full collection tells live data from garbage. `GCProfiler` has it without a wait. */
class Heap {
  #limits: Limits | undefined;
  #profiler: GCProfiler | undefined;
  #cancelTimer: (() => void) | undefined;
  #nearlyFull: HeapReading['nearlyFull'];

  /** The limit of the heap, or the usable part of the container's if that is lower, in bytes. */
  get limit(): number {
    return (this.#limits ??= readLimits()).heap;
  }

  /** Takes a few microseconds. Where the heap cannot be measured, it is never nearly full. */
  read(): HeapReading {
    return fromNode((node) => this.#read(node)) ?? { used: 0 };
  }

  #read(node: NodeJS.Process): HeapReading {
    const v8 = node.getBuiltinModule('node:v8');
    const { nearlyFull, external } = (this.#limits ??= readLimits());
    const statistics = v8.getHeapStatistics();
    const overflow = Math.max(0, statistics.external_memory - external);
    const used = statistics.used_heap_size + overflow;
    const collection = this.#profiler?.stop().statistics.findLast(({ gcType }) => gcType === 'MarkSweepCompact');
    this.#profiler = undefined;
    this.#cancelTimer?.();
    if (collection !== undefined)
      this.#nearlyFull = { live: collection.afterGC.heapStatistics.usedHeapSize + overflow };
    if (Math.min(used, this.#nearlyFull?.live ?? 0) < nearlyFull) this.#nearlyFull = undefined;
    if (used >= RECORDED_FROM * nearlyFull) {
      this.#profiler = new v8.GCProfiler();
      this.#profiler.start();
      // Its records grow until it is stopped.
      this.#cancelTimer = platform.after(READ_MS, this, (self) => self.read());
    }
    return { used, nearlyFull: this.#nearlyFull };
  }
}

/** The heap of this thread. */
export const heap: Pick<Heap, 'limit' | 'read'> = /* @__PURE__ */ new Heap();

/** The share of the limit for the default windows together, and for each queue while the heap is nearly full. */
export const HEAP_SHARE = 1 / 16;

/** True if a queue or a read that takes this many bytes must stop growing. */
export function isTooMuchForHeap(bytes: number): boolean {
  return bytes > HEAP_SHARE * heap.limit && heap.read().nearlyFull !== undefined;
}
