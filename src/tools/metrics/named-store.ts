import { MemoirError } from '../../core/facade.js';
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

type Measured = MeasuredStore | MeasuredStores;

/** A store and its name in the metrics. */
export interface NamedStore {
  readonly name: string;
  readonly store: { stats(): MeasuredStats };
  readonly labels: LabelLimit;
  readonly histograms: Histograms;
}

/** @param given a store, or stores by name */
export function namedStores(given: Measured | Readonly<Record<string, Measured>>): readonly NamedStore[] {
  if (isStore(given)) return [named('default', given)];
  if (typeof given === 'object' && (given as unknown) !== null) {
    const entries = Object.entries(given);
    if (entries.length > 0 && entries.every(([, store]) => isStore(store)))
      return entries.map(([name, store]) => named(name, store));
  }
  throw new MemoirError('OptionInvalid', 'metrics needs a store, or stores by name, such as { orders, users }');
}

function isStore(given: unknown): given is Measured {
  return typeof (given as Partial<MeasuredStore> | null | undefined)?.stats === 'function';
}

function named(name: string, given: Measured): NamedStore {
  const store = HOSTING in given ? SummedStores.of(given as ManyStores) : (given as MeasuredStore);
  const histograms = store instanceof SummedStores ? store.histograms : (internalsOf(store)[HISTOGRAMS]?.() ?? {});
  return { name: name.toWellFormed(), store, labels: new LabelLimit(), histograms };
}
