import type { ConsumerStats } from '../../store/facade.js';
import type { LabelLimit } from './label-limit.js';
import type { MeasuredStats } from './measured-stats.js';
import type { Sample } from './sample.js';

/** One sample for each name. Many stores can have the same name, and the names beyond the limit share one. */
function byName(valueOf: (consumer: ConsumerStats) => number, combine: (a: number, b: number) => number) {
  return ({ consumers = [] }: MeasuredStats, labels: LabelLimit): readonly Sample[] => {
    const values = new Map<string, number>();
    for (const consumer of consumers) {
      const name = labels.limited(consumer.name.toWellFormed());
      const known = values.get(name);
      values.set(name, known === undefined ? valueOf(consumer) : combine(known, valueOf(consumer)));
    }
    return Array.from(values, ([consumer, value]) => ({ value, labels: { consumer } }));
  };
}

const offsets = byName(({ offset }) => offset, Math.min);

export const OF_CONSUMERS = [
  {
    prometheus: 'memoir_consumer_offset',
    openTelemetry: 'memoir.consumer.offset',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Offset up to which a named consumer has acknowledged all batches.',
    read: (stats: MeasuredStats, labels: LabelLimit) => (stats.head === undefined ? [] : offsets(stats, labels)),
  },
  {
    prometheus: 'memoir_consumer_lag_batches',
    openTelemetry: 'memoir.consumer.lag',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Batches that a named consumer has yet to acknowledge.',
    read: byName(
      ({ lag }) => lag,
      (a, b) => a + b,
    ),
  },
  {
    prometheus: 'memoir_consumer_age_seconds',
    openTelemetry: 'memoir.consumer.age',
    kind: 'gauge',
    unit: 's',
    help: 'Age of the oldest batch that a named consumer has yet to acknowledge.',
    read: byName(({ ageMs }) => ageMs / 1000, Math.max),
  },
] as const;
