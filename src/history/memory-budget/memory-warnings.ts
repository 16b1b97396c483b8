import { show } from '../../platform/errors.js';
import { heap, HEAP_SHARE, mebibytes } from '../../platform/runtime/heap.js';
import { memoryStats, rowBytes, tableBytes, totalBytes } from './memory-estimate.js';
import { windowKind, type BudgetParts } from './store-window.js';
import { heapSetting } from '../../platform/runtime/heap-limits.js';

/** The fraction of the heap limit that the `limits.bytes` suggested in the warning aims for. */
const ADVISED_SHARE = 0.6;

const TABLES_MAX = 3;

export function warnOfReducedWindow({ settings, log, retention, retained }: BudgetParts): void {
  const { windowStart: floor } = retention;
  settings.warn('WindowReduced', { path: 'keep', floor, head: log.head, limit: heap.limit }, () => {
    const owner = settings.isFollower === true ? 'a store from `project`' : 'this store';
    const older = retained.archive?.isSync === false ? 'must be read from the shared log' : 'are dropped';
    return (
      `the heap of ${mebibytes(heap.limit)} was nearly full, so ${owner} keeps only its last ` +
      `${log.head - floor + 1} batches in memory. Older ones ${older}, unless a reader holds them. Raise ` +
      `${heapSetting()}, or choose the window with \`keep: { bytes }\`` +
      (retained.archive?.isSync === false ? ' and the stored history with `retain`' : '')
    );
  });
}

/**
 * Warns of a nearly full heap through the largest store, unless shrinking the windows may free enough.
 *
 * @param live the bytes in use after a full collection
 */
export function warnOfFullHeap(stores: readonly BudgetParts[], live: number, hasReducedWindows: boolean): void {
  const sizes = stores.map((store) => ({ store, ...memoryStats(store) }));
  const [largest] = sizes.sort((a, b) => totalBytes(b) - totalBytes(a));
  const stateBytes = sizes.reduce((sum, one) => sum + one.stateBytes, 0);
  const { store } = largest!;
  const { limit } = heap;
  const allRows = stateBytes - sizes.reduce((sum, one) => sum + one.streamHeadBytes, 0);
  const ownRows = largest!.stateBytes - largest!.streamHeadBytes;
  const held = heldHistory(store);
  if (hasReducedWindows && held === undefined && stateBytes < ADVISED_SHARE * limit) return;
  store.settings.warn('HeapNearlyFull', { limit, actual: live }, () => {
    const others = sizes.length > 1 ? `The rows of all stores take about ${mebibytes(allRows)}.` : undefined;
    const isMostlyRows = allRows > live / (held === undefined ? 4 : 2);
    const sentences = [
      `the heap is nearly full: ${mebibytes(live)} are in use, and the process ends at ${mebibytes(limit)}.`,
      `The rows of this store take about ${mebibytes(ownRows)} (${largestTables(store) || 'no tables'}).`,
      streamHeads(store),
      others,
      held,
      isMostlyRows ? limitAdvice(store, (ADVISED_SHARE * limit) / live) : undefined,
      `For more room, raise ${heapSetting()}, and the memory of the container`,
    ];
    return sentences.filter((one) => one !== undefined).join(' ');
  });
}

/**
 * Warns through the largest store that the states would nearly fill the heap of the next process.
 *
 * @param bytes what a start would load into the heap
 */
export function warnOfFullRestart(largest: BudgetParts, bytes: number): void {
  const { limit } = heap;
  // The path keeps this warning from suppressing that of a heap which is full already.
  largest.settings.warn('HeapNearlyFull', { path: 'stateBytes', limit, actual: bytes }, () =>
    [
      `the heap would be nearly full after a restart: the stored rows would take about ${mebibytes(bytes)}, and the`,
      `process ends at ${mebibytes(limit)}. Rows that share a value each get a copy of it when they are loaded.`,
      `The largest tables of this store are ${largestTables(largest) || 'none'}.`,
      limitAdvice(largest, (ADVISED_SHARE * limit) / bytes),
      `Or raise ${heapSetting()}, and the memory of the container, before the next start`,
    ].join(' '),
  );
}

function largestTables({ engine }: BudgetParts): string {
  return Array.from(engine.tables, ([name, table]) => ({ name, bytes: tableBytes(table) }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, TABLES_MAX)
    .map(({ name, bytes }) => `${name} ${mebibytes(bytes)}`)
    .join(', ');
}

/** Describes the heads of event streams, if they take much memory. */
function streamHeads({ metadata: { streams, headBytes } }: BudgetParts): string | undefined {
  if (headBytes <= HEAP_SHARE * heap.limit) return undefined;
  return (
    `The heads of its ${streams.size} event streams take about ${mebibytes(headBytes)}: use fewer streams, or set ` +
    '`streamsAsState` and end finished ones with `forgetStream`.'
  );
}

/** Suggests a value for `limits.bytes`. @param factor the fraction of their size that the rows should shrink to */
function limitAdvice({ engine }: BudgetParts, factor: number): string {
  const bytes = [...engine.tables.values()].reduce((sum, table) => sum + rowBytes(table), 0);
  const advised = Number((bytes * Math.min(1, factor)).toPrecision(2));
  return `Delete rows, and set \`limits: { bytes: ${Math.ceil(advised)} }\` to refuse writes in time.`;
}

/** Describes the history that the budget cannot free, if that is much. */
function heldHistory(store: BudgetParts): string | undefined {
  const { retention, settings, log } = store;
  const much = HEAP_SHARE * heap.limit;
  const own = retention.windowBytes;
  // Ignore followers that are behind the window: they read a complete log from the disk, and hold no memory.
  const holder = retention
    .holders()
    .find(({ kind, offset }) => offset >= (kind === 'view' ? retention.versions.base : log.floor - 1));
  const held = holder === undefined ? 0 : retention.versions.memoryFrom(Math.min(holder.offset, log.head) + 1);
  if (holder !== undefined && held - own > much)
    return `The ${holder.kind} ${show(holder.label)} holds ${mebibytes(held)} of history.`;
  if (windowKind(store) !== 'fixed' || own <= much) return undefined;
  const byDefault =
    settings.keep === 'all' ? 'since it has no `keep`' : 'which commands may read: use `streamsAsState`';
  const advice = settings.hasDefaultKeep ? byDefault : 'as `keep` asks';
  return `Its history takes up to ${mebibytes(own)}, ${advice}.`;
}
