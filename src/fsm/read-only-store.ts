import {
  COMPACT,
  HISTOGRAMS,
  internalsOf,
  PAST,
  SETUP,
  type MachineInternals,
  type ReadableStore,
  type Store,
} from '../store/facade.js';
import { INSPECT, type NoEvents, type Tables } from '../core/facade.js';
import type { CommandGuard } from './command-guard.js';

/** The methods of a `ReadableStore`. */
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
];

/** Methods that are safe in a command, because they give the same result on every node. */
const OF_STATE: ReadonlySet<string> = new Set(['now', 'read', 'lastBatch']);

/** Methods whose results differ even between nodes that have the whole history. */
const OF_NODE: ReadonlySet<string> = new Set(['holders', 'stats', 'batchOf']);

const ADVICE = 'A command must read through `tx`';

/**
 * An object with only the reading methods of a store, so that nothing can bypass the replicated log. A command that
 * reads history through it gets the same result as on a node with the full history, or halts the machine.
 */
export function readOnlyStore(store: Store<Tables, NoEvents, boolean>, guard: CommandGuard): ReadableStore<Tables> {
  const methods = store as unknown as Readonly<Record<string | symbol, (...args: readonly unknown[]) => unknown>>;
  const checkUse = (name: string): void => {
    if (!guard.isInCommand || OF_STATE.has(name) || (store.retainedFrom === 1 && !OF_NODE.has(name))) return;
    throw guard.halt(`uses store.${name}, which is different on each node`, ADVICE);
  };
  const checked =
    (name: string, read: (...args: readonly unknown[]) => unknown) =>
    (...args: readonly unknown[]): unknown => {
      checkUse(name);
      return read(...args);
    };
  const reads = Object.fromEntries(METHODS.map((name) => [name, checked(name, methods[name]!.bind(store))]));
  const internals: { [Key in keyof MachineInternals]: { value: MachineInternals[Key] } } = {
    [HISTOGRAMS]: { value: () => internalsOf(store)[HISTOGRAMS]!() },
    [PAST]: { value: checked('readAt', () => internalsOf(store)[PAST]!()) as MachineInternals[typeof PAST] },
    [SETUP]: { value: () => internalsOf(store)[SETUP]!() },
    [COMPACT]: { value: (before) => store.compact(before) },
  };
  return Object.defineProperties(reads, {
    ...internals,
    [INSPECT]: { value: methods[INSPECT]!.bind(store) },
    lineage: { get: () => store.lineage, enumerable: true },
    head: { get: () => store.head, enumerable: true },
    lastErasure: { get: () => store.lastErasure, enumerable: true },
    retainedFrom: { get: checked('retainedFrom', () => store.retainedFrom), enumerable: true },
  }) as unknown as ReadableStore<Tables>;
}
