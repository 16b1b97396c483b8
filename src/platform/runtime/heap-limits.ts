// How large the JavaScript heap may grow. See src/v8.md#measuring-the-heap.

const MIB = 2 ** 20;

/** The limit that is assumed in a runtime without `node:v8`, such as a browser. */
const ASSUMED_BYTES = 2 ** 31;

/** The share of a container's memory that the heap may use. The rest is for code, stacks and the young generation. */
const CONTAINER_SHARE = 0.8;

/** Below the 80 % at which V8 aborts a process that mostly runs GC (`IsIneffectiveMarkCompact`, src/heap/heap.cc). */
const NEARLY_FULL = 0.75;

/** The largest default of the young generation, that of Node 24: in bytes, and as a share of the whole heap. */
const YOUNG_BYTES_MAX = 192 * MIB;
const YOUNG_SHARE_MAX = 3 / 35;

/** The memory limits, in bytes. */
export interface HeapLimits {
  readonly heap: number;
  readonly nearlyFull: number;
  /** The memory that is left beside a full heap, for the contents of typed arrays. */
  readonly external: number;
}

/** Calls `read` with Node's `process`. Returns undefined if the runtime lacks the API, or the permission for it. */
export function fromNode<A>(read: (node: NodeJS.Process) => A): A | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  try {
    return process?.getBuiltinModule === undefined ? undefined : read(process as NodeJS.Process);
  } catch {
    return undefined;
  }
}

/**
 * Bun has no heap limit. Its `getHeapStatistics` counts all objects, and reports ten times the peak memory so far as
 * `heap_size_limit` (src/js/node/v8.ts in Bun). On Bun, the memory budget compares the size of the process with 80 % of
 * the memory of its container or machine.
 */
export function isBun(): boolean {
  return fromNode((node) => node.versions['bun']) !== undefined;
}

/** The setting that a user must raise to get a larger heap. */
export function heapSetting(): string {
  return isBun() ? 'the memory of the machine' : '--max-old-space-size';
}

/** The limit of the old and the young generation together, in bytes. */
export function v8HeapLimit(): number | undefined {
  return fromNode((node) => node.getBuiltinModule('node:v8').getHeapStatistics().heap_size_limit) || undefined;
}

/** Reads a numeric flag; NaN if unset. The last one wins (https://nodejs.org/api/cli.html#node_optionsoptions). */
function flagValue(node: NodeJS.Process, name: string): number {
  const flags = [node.env['NODE_OPTIONS'], ...node.execArgv].join(' ').replaceAll('_', '-');
  return Number([...flags.matchAll(new RegExp(`-${name}[= "]+([\\d.]+)`, 'g'))].at(-1)?.[1]);
}

/**
 * Infers the old generation's limit, at which V8 aborts the process, but which it does not report. A setting is trusted
 * only if it fits `total`: a program can change `NODE_OPTIONS` after it starts, and flags that a worker does not see
 * override its `resourceLimits`.
 */
function oldGenerationLimit(node: NodeJS.Process, total: number, memory: number): number {
  const worker = node.getBuiltinModule('node:worker_threads').resourceLimits;
  const semiSpaceMib = flagValue(node, 'max-semi-space-size') || (worker.maxYoungGenerationSizeMb ?? 0) / 3;
  // The young generation has three spaces, whose size V8 rounds up to a power of two.
  const young = 3 * MIB * 2 ** Math.ceil(Math.log2(semiSpaceMib));
  const candidates = [
    MIB * Math.round((flagValue(node, 'max-old-space-size-percentage') / 100) * (memory / MIB)),
    MIB * flagValue(node, 'max-old-space-size'),
    total - young,
    // The defaults (`HeapSizeFromPhysicalMemory` in src/heap/heap.cc).
    4096 * MIB,
    2048 * MIB,
    memory / 2,
  ];
  // Allow 1 MiB of slack, because Node may round a percentage differently.
  const youngMax = Math.max(young, YOUNG_BYTES_MAX) + MIB;
  const found = candidates.find((old) => old > 0 && old < total && total - old <= youngMax);
  return Math.floor(found ?? total - Math.min(YOUNG_BYTES_MAX, YOUNG_SHARE_MAX * total));
}

export function readHeapLimits(): HeapLimits {
  // Without a constraint, this is 0 or about 2^64, depending on the version of Node.
  const constrained = fromNode((node) => node.constrainedMemory()) || Infinity;
  const installed = fromNode((node) => node.getBuiltinModule('node:os').totalmem()) || Infinity;
  const memory = Math.min(constrained, installed);
  const usable = Math.floor(CONTAINER_SHARE * memory);
  if (isBun()) return { heap: usable, nearlyFull: NEARLY_FULL * usable, external: 0 };
  const total = v8HeapLimit() ?? ASSUMED_BYTES;
  const old = fromNode((node) => oldGenerationLimit(node, total, memory)) ?? total;
  const limit = Math.min(old, usable);
  // One collection can move two of the young generation's three spaces into the old one.
  const beforePromotion = Math.max(old / 2, old - (2 / 3) * (total - old));
  return { heap: limit, nearlyFull: Math.min(NEARLY_FULL * limit, beforePromotion), external: usable - limit };
}
