import { MemoirError } from '../../core/facade.js';
import { NODE } from '../../fsm/node/node-internals.js';
import type { NodeStatus } from '../../fsm/node/status-types.js';
import { HISTOGRAMS, internalsOf, type Histograms, type StoreStats } from '../../store/facade.js';
import type { StoresStats } from '../../tenants/stores-types.js';
import { HOSTING } from '../../tenants/hosting.js';
import type { MeasuredBackup } from './backup-definitions.js';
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

export type Measured = MeasuredStore | MeasuredStores | MeasuredNode | MeasuredBackup;

/** A store and its name in the metrics. */
export interface NamedStore {
  readonly name: string;
  readonly store: { stats(): MeasuredStats };
  readonly labels: LabelLimit;
  readonly histograms: Histograms;
}

export interface MetricSources {
  readonly stores: readonly NamedStore[];
  readonly backups: readonly { readonly name: string; readonly backup: MeasuredBackup }[];
}

/** @param given a store or a backup, or several by name */
export function metricSources(given: Measured | Readonly<Record<string, Measured>>): MetricSources {
  const entries = Object.entries(isMeasured(given) ? { default: given } : { ...given });
  if (entries.length === 0 || !entries.every(([, one]) => isMeasured(one)))
    throw new MemoirError('OptionInvalid', 'metrics needs a store, or stores by name, such as { orders, users }');
  return {
    stores: entries.flatMap(([name, one]) => (isBackup(one) ? [] : named(name, one))),
    backups: entries.flatMap(([name, one]) => (isBackup(one) ? { name: name.toWellFormed(), backup: one } : [])),
  };
}

function isMeasured(given: unknown): given is Measured {
  if (isNode(given) || isBackup(given)) return true;
  return typeof (given as Partial<MeasuredStore> | null | undefined)?.stats === 'function';
}

function isBackup(given: unknown): given is MeasuredBackup {
  const { url, status, stats } = (given ?? {}) as Readonly<Record<string, unknown>>;
  return typeof url === 'string' && typeof status === 'function' && stats === undefined && !isNode(given);
}

function isNode(given: unknown): given is MeasuredNode {
  return typeof given === 'object' && given !== null && NODE in given;
}

function named(name: string, given: Exclude<Measured, MeasuredBackup>): NamedStore {
  if (isNode(given))
    return { ...named(name, given.store), store: { stats: () => ({ ...given.store.stats(), node: given.status() }) } };
  const store = HOSTING in given ? SummedStores.of(given as ManyStores) : (given as MeasuredStore);
  const histograms = store instanceof SummedStores ? store.histograms : (internalsOf(store)[HISTOGRAMS]?.() ?? {});
  return { name: name.toWellFormed(), store, labels: new LabelLimit(), histograms };
}
