import { MemoirError } from '../../core/facade.js';
import { NODE } from '../../fsm/host/node-internals.js';
import type { NodeStatus } from '../../fsm/host/node-types.js';
import { HISTOGRAMS, internalsOf, type Histograms, type StoreStats } from '../../store/facade.js';
import type { StoresStats } from '../../tenants/stores-types.js';
import { HOSTING } from '../../tenants/hosting.js';
import { LabelLimit } from './label-limit.js';
import type { MeasuredStats } from './measured-stats.js';
import { SummedStores, type ManyStores } from './summed-stores.js';

/** Any store: in memory, durable, shared or read-only, a projection, or the store of a replica or state machine. */
export interface MeasuredStore {
  stats(): StoreStats;
}

/** The result of `openStores`. Its stores are added up. */
export interface MeasuredStores {
  stats(): StoresStats;
}

/** A node of a cluster, from `openNode`. */
export interface MeasuredNode {
  readonly store: MeasuredStore;
  status(): NodeStatus;
}

export type Measured = MeasuredStore | MeasuredStores | MeasuredNode;

/** A store and its name in the metrics. */
export interface NamedStore {
  readonly name: string;
  readonly store: { stats(): MeasuredStats };
  readonly labels: LabelLimit;
  readonly histograms: Histograms;
}

/** @param given a store, or stores by name */
export function namedStores(given: Measured | Readonly<Record<string, Measured>>): readonly NamedStore[] {
  if (isMeasured(given)) return [named('default', given)];
  if (typeof given === 'object' && (given as unknown) !== null) {
    const entries = Object.entries(given);
    if (entries.length > 0 && entries.every(([, store]) => isMeasured(store)))
      return entries.map(([name, store]) => named(name, store));
  }
  throw new MemoirError('OptionInvalid', 'metrics needs a store, or stores by name, such as { orders, users }');
}

function isMeasured(given: unknown): given is Measured {
  return isNode(given) || typeof (given as Partial<MeasuredStore> | null | undefined)?.stats === 'function';
}

function isNode(given: unknown): given is MeasuredNode {
  return typeof given === 'object' && given !== null && NODE in given;
}

function named(name: string, given: Measured): NamedStore {
  if (isNode(given))
    return { ...named(name, given.store), store: { stats: () => ({ ...given.store.stats(), node: given.status() }) } };
  const store = HOSTING in given ? SummedStores.of(given as ManyStores) : (given as MeasuredStore);
  const histograms = store instanceof SummedStores ? store.histograms : (internalsOf(store)[HISTOGRAMS]?.() ?? {});
  return { name: name.toWellFormed(), store, labels: new LabelLimit(), histograms };
}
