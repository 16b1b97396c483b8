import { OF_BACKUPS } from './backup-definitions.js';
import { NUMBERS, type NumberMetric } from './definitions.js';
import type { MetricSources } from './named-store.js';
import type { Sample } from './sample.js';

export type DescribedNumber = Omit<NumberMetric, 'read'>;

/** Reads each source once. Returns the `stats` of the stores, and the samples of each metric with the label `store`. */
export function readSources({ stores, backups }: MetricSources) {
  const all = stores.map(({ name, store, labels }) => ({ name, stats: store.stats(), labels }));
  const statuses = backups.map(({ name, backup }) => ({ name, status: backup.status() }));
  const numbers = new Map<DescribedNumber, readonly Required<Sample>[]>();
  for (const metric of NUMBERS) {
    const samples = all.flatMap(({ name, stats, labels }) => metric.read(stats, labels).map((one) => of(name, one)));
    numbers.set(metric, samples);
  }
  for (const metric of OF_BACKUPS) {
    const samples = statuses.map(({ name, status }) => of(name, { value: metric.read(status) }));
    numbers.set(metric, samples);
  }
  return { stores: all, numbers };
}

function of(store: string, { value, labels }: Sample): Required<Sample> {
  return { value, labels: { store, ...labels } };
}
