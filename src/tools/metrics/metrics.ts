import { MemoirError } from '../../core/facade.js';
import { addInstruments, type Meter } from './meter.js';
import { metricSources, type Measured } from './named-store.js';
import { prometheusText } from './prometheus-text.js';

/** The metrics of one or several stores. */
export interface StoreMetrics {
  /** The `Content-Type` of `text()`. */
  readonly contentType: string;
  /** The present values in the text format of Prometheus. It costs as much as `store.stats()`. */
  text(): string;
  /**
   * Registers the same metrics with OpenTelemetry, which reads them whenever it exports. Labels begin with `memoir.`,
   * except `error.type`. While no delivery is due, `memoir.effect.oldest` is the present time.
   *
   * OpenTelemetry cannot end a time series, so the series of a removed pin, subscriber or index reports 0.
   *
   * @param meter from `metrics.getMeter('memoir')` of `@opentelemetry/api`, after the program has set up its SDK
   * @returns a function that stops the reporting; the next export then sets all series but the counters to 0
   */
  addTo(meter: Meter): () => void;
}

/**
 * Measures stores for Prometheus and OpenTelemetry: transactions and their errors, durations, sizes, history, and the
 * lag of subscribers.
 *
 * The first 100 values of the label named `label` get their own time series, and later values are reported as `other`.
 *
 * For the result of `openStores`, call `metrics` when the program starts. A node reports on members only while it
 * is `running` and has a leader. Give a backup a name of its own. The age of a backup also grows while the folder has
 * no batches, and after the backup has ended.
 *
 * @param stores a store, or several by name; the name is the label `store`, and `default` for a single one. The
 *   result of `openStores` counts as one store, and each reading calls `stats()` of all its open stores. Read-only
 *   stores, projections, and the `store` of a replica or state machine work too. A node from `openNode` adds its own
 *   state and that of the members. Its counters restart when it replaces its state machine, as for a new release.
 *   A backup from `memoir/s3` can take the place of a store.
 * @throws `OptionInvalid` if `stores` is neither a store nor an object of stores
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { metrics } from 'memoir/metrics';
 *
 * const tasks = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tasks } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 *
 * const measured = metrics({ shop: store });
 * const line = measured.text().split('\n').find((one) => one.startsWith('memoir_table_rows'));
 * console.log(line); // memoir_table_rows{store="shop",table="tasks"} 1
 * ```
 */
export function metrics(stores: Measured | Readonly<Record<string, Measured>>): StoreMetrics {
  const named = metricSources(stores);
  return {
    contentType: 'text/plain; version=0.0.4; charset=utf-8',
    text: () => prometheusText(named),
    addTo: (meter) => {
      if (typeof (meter as Partial<Meter> | undefined)?.addBatchObservableCallback !== 'function')
        throw new MemoirError('OptionInvalid', "addTo needs a meter of OpenTelemetry: metrics.getMeter('memoir')");
      return addInstruments(meter, named);
    },
  };
}
