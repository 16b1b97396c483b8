import type { ReadableStore, Store } from '../store/facade.js';
import type { Tables } from '../core/facade.js';
import type { CommandGuard } from './command-guard.js';

const METHODS = [
  'now',
  'asOf',
  'read',
  'batch',
  'batchOf',
  'lastBatch',
  'diff',
  'history',
  'snapshotThenFollow',
  'stream',
  'changes',
  'follow',
  'consume',
  'live',
  'waitFor',
  'holders',
  'stats',
  'snapshot',
  'stateHash',
  'check',
  'steps',
  'firstWhere',
  'project',
  'fork',
  'asOfAsync',
  'diffAsync',
  'stepsAsync',
  'firstWhereAsync',
  'historyAsync',
  'streamAsync',
];

/** For `memoir/metrics`. */
const HISTOGRAMS = Symbol.for('memoir.histograms');

/** For `memoir/mirror`. */
const SETUP = Symbol.for('memoir.setup');

/** For `memoir/testing`: drops the history before an offset. */
export const COMPACT = Symbol.for('memoir.compact');

/** The key of the method that tells `console.log` what to show. */
export const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/** What a command can use of the store on any node. */
const OF_STATE: ReadonlySet<string> = new Set(['now', 'read', 'lastBatch']);

/** What differs even between nodes that have the whole history. */
const OF_NODE: ReadonlySet<string> = new Set(['holders', 'stats', 'batchOf']);

const ADVICE = 'A command must read through `tx`';

/**
 * An object with only the reading methods of a store, so that nothing can write past the replicated log. A command that
 * reads history through it gets what a node with the whole history gives, or halts the machine.
 */
export function readOnlyStore(store: Store<Tables>, guard: CommandGuard): ReadableStore<Tables> {
  const methods = store as unknown as Readonly<Record<string | symbol, (...args: readonly unknown[]) => unknown>>;
  const checkUse = (name: string): void => {
    if (!guard.isInCommand || OF_STATE.has(name) || (store.floor === 1 && !OF_NODE.has(name))) return;
    throw guard.halt(`uses store.${name}, which is different on each node`, ADVICE);
  };
  const checked =
    (name: string, read: (...args: readonly unknown[]) => unknown) =>
    (...args: readonly unknown[]): unknown => {
      checkUse(name);
      return read(...args);
    };
  const reads = Object.fromEntries(METHODS.map((name) => [name, checked(name, methods[name]!.bind(store))]));
  return Object.defineProperties(reads, {
    [HISTOGRAMS]: { value: methods[HISTOGRAMS]!.bind(store) },
    [SETUP]: { value: methods[SETUP]!.bind(store) },
    [INSPECT]: { value: methods[INSPECT]!.bind(store) },
    [COMPACT]: { value: store.compact.bind(store) },
    lineage: { get: () => store.lineage, enumerable: true },
    head: { get: () => store.head, enumerable: true },
    lastErasure: { get: () => store.lastErasure, enumerable: true },
    floor: { get: checked('floor', () => store.floor), enumerable: true },
    retainedFrom: { get: checked('retainedFrom', () => store.retainedFrom), enumerable: true },
  }) as unknown as ReadableStore<Tables>;
}
