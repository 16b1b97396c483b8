import { MemoirError, type StoreStats } from '../entries/index.js';
import { LabelLimit } from './label-limit.js';

/** Any store: in memory, durable, shared or read-only, a projection, or the store of a replica or state machine. */
export interface MeasuredStore {
  stats(): StoreStats;
}

/** The listeners of a histogram get each duration in seconds. */
interface Histogram {
  readonly listeners: Set<(seconds: number) => void>;
}

/** A store and its name in the metrics. */
export interface NamedStore {
  readonly name: string;
  readonly store: MeasuredStore;
  readonly labels: LabelLimit;
  readonly histograms: { readonly durations?: Histogram; readonly syncs?: Histogram | undefined };
}

const HISTOGRAMS = Symbol.for('memoir.histograms');

/** @param given a store, or stores by name */
export function namedStores(given: MeasuredStore | Readonly<Record<string, MeasuredStore>>): readonly NamedStore[] {
  if (isStore(given)) return [named('default', given)];
  if (typeof given === 'object' && (given as unknown) !== null) {
    const entries = Object.entries(given);
    if (entries.length > 0 && entries.every(([, store]) => isStore(store)))
      return entries.map(([name, store]) => named(name, store));
  }
  throw new MemoirError('OptionInvalid', 'metrics needs a store, or stores by name, such as { orders, users }');
}

function isStore(given: unknown): given is MeasuredStore {
  return typeof (given as Partial<MeasuredStore> | null | undefined)?.stats === 'function';
}

function named(name: string, store: MeasuredStore): NamedStore {
  const { [HISTOGRAMS]: histograms } = store as { readonly [HISTOGRAMS]?: () => NamedStore['histograms'] };
  return { name: name.toWellFormed(), store, labels: new LabelLimit(), histograms: histograms?.call(store) ?? {} };
}
