import type { IndexStats, TableStats } from '../../store/facade.js';
import { OF_PROJECTIONS } from './projection-definitions.js';
import { OF_CONSUMERS } from './consumer-definitions.js';
import type { LabelLimit } from './label-limit.js';
import type { MeasuredStats } from './measured-stats.js';
import { OF_NODES } from './node-definitions.js';
import type { Sample } from './sample.js';
import { OF_STORES } from './stores-definitions.js';

/**
 * A metric, under the name that the conventions of each system give it.
 *
 * - Prometheus: the base unit and, for counters, `_total` at the end (https://prometheus.io/docs/practices/naming/).
 *   Only histograms may end in `_count`.
 * - OpenTelemetry: units in UCUM instead of the name, and `count` instead of a plural for what goes up and down
 *   (https://opentelemetry.io/docs/specs/semconv/general/naming/#metrics).
 */
export interface MetricDefinition {
  readonly prometheus: string;
  readonly openTelemetry: string;
  readonly unit: string;
  readonly help: string;
}

export interface NumberMetric extends MetricDefinition {
  /** `sum`: can go down, and can be added up over its labels; `gauge`: cannot be added up. */
  readonly kind: 'counter' | 'sum' | 'gauge';
  /** True for a Unix time, whose age is of interest. */
  readonly isTimestamp?: boolean;
  readonly read: (stats: MeasuredStats, labels: LabelLimit) => readonly Sample[];
}

export interface HistogramMetric extends MetricDefinition {
  readonly source: 'durations' | 'syncs';
}

/** The metrics of a store as a whole. One that reads undefined does not apply to the store. */
const TOTALS: readonly (Omit<NumberMetric, 'read'> & {
  readonly read: (stats: MeasuredStats) => number | undefined;
})[] = [
  {
    prometheus: 'memoir_transactions_total',
    openTelemetry: 'memoir.transactions',
    kind: 'counter',
    unit: '{transaction}',
    help: 'Committed transactions.',
    read: ({ writes }) => writes.batches,
  },
  {
    prometheus: 'memoir_changes_total',
    openTelemetry: 'memoir.changes',
    kind: 'counter',
    unit: '{change}',
    help: 'Rows inserted, updated and deleted.',
    read: ({ writes }) => writes.changes,
  },
  {
    prometheus: 'memoir_log_written_bytes_total',
    openTelemetry: 'memoir.log.written',
    kind: 'counter',
    unit: 'By',
    help: 'Bytes written to the log; estimated for a log in memory.',
    read: ({ writes }) => writes.bytes,
  },
  {
    prometheus: 'memoir_log_pending_bytes',
    openTelemetry: 'memoir.log.pending',
    kind: 'sum',
    unit: 'By',
    help: 'Bytes that wait for the log.',
    read: ({ writes }) => writes.pendingBytes,
  },
  {
    prometheus: 'memoir_log_head',
    openTelemetry: 'memoir.log.head',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Offset of the newest batch.',
    read: ({ head }) => head,
  },
  {
    prometheus: 'memoir_log_floor',
    openTelemetry: 'memoir.log.floor',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Offset of the oldest readable batch.',
    read: ({ retainedFrom }) => retainedFrom,
  },
  {
    prometheus: 'memoir_log_size_bytes',
    openTelemetry: 'memoir.log.size',
    kind: 'sum',
    unit: 'By',
    help: 'Size of the batches in the folder.',
    read: ({ stored }) => stored?.bytes,
  },
  {
    prometheus: 'memoir_log_disk_free_bytes',
    openTelemetry: 'memoir.log.disk.free',
    kind: 'gauge',
    unit: 'By',
    help: 'Free space on the disk of the folder.',
    read: ({ stored }) => stored?.disk?.free,
  },
  {
    prometheus: 'memoir_memory_state_bytes',
    openTelemetry: 'memoir.memory.state',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of the current rows, their indexes and the heads of streams.',
    read: ({ memory }) => memory?.stateBytes,
  },
  {
    prometheus: 'memoir_memory_stream_heads_bytes',
    openTelemetry: 'memoir.memory.stream_heads',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of the heads of event streams, which is part of the state.',
    read: ({ memory }) => memory?.streamHeadBytes,
  },
  {
    prometheus: 'memoir_memory_window_bytes',
    openTelemetry: 'memoir.memory.window',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of batches and old row versions, including pinned ones.',
    read: ({ memory }) => memory?.windowBytes,
  },
  {
    prometheus: 'memoir_memory_limit_bytes',
    openTelemetry: 'memoir.memory.limit',
    kind: 'gauge',
    unit: 'By',
    help: 'Memory that the heap of the process may take.',
    read: ({ memory }) => memory?.limitBytes,
  },
  {
    prometheus: 'memoir_history_size_bytes',
    openTelemetry: 'memoir.history.size',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated size of the batches in memory.',
    read: ({ log }) => log.bytes,
  },
  {
    prometheus: 'memoir_history_checkpoint_size_bytes',
    openTelemetry: 'memoir.history.checkpoint.size',
    kind: 'sum',
    unit: 'By',
    help: 'Memory of checkpoints, from which old states are reconstructed.',
    read: ({ history }) => history.checkpointBytes,
  },
  {
    prometheus: 'memoir_history_pinned_bytes',
    openTelemetry: 'memoir.history.pinned',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of batches that are kept only for pins.',
    read: ({ pinnedBytes }) => pinnedBytes,
  },
  {
    prometheus: 'memoir_live_queries',
    openTelemetry: 'memoir.live_query.count',
    kind: 'sum',
    unit: '{query}',
    help: 'Live queries with subscribers.',
    read: ({ liveQueries }) => liveQueries.open,
  },
  {
    prometheus: 'memoir_live_query_runs_total',
    openTelemetry: 'memoir.live_query.runs',
    kind: 'counter',
    unit: '{run}',
    help: 'How often live queries have run.',
    read: ({ liveQueries }) => liveQueries.runs,
  },
];

type TableRead = (table: TableStats) => number;

const TABLES: readonly (Omit<NumberMetric, 'read'> & { readonly read: TableRead })[] = [
  {
    prometheus: 'memoir_table_rows',
    openTelemetry: 'memoir.table.row.count',
    kind: 'sum',
    unit: '{row}',
    help: 'Rows of the newest state.',
    read: ({ rows }) => rows,
  },
  {
    prometheus: 'memoir_table_old_rows',
    openTelemetry: 'memoir.table.old_row.count',
    kind: 'sum',
    unit: '{row}',
    help: 'Overwritten and deleted rows, kept for views of older states.',
    read: ({ past }) => past,
  },
  {
    prometheus: 'memoir_table_size_bytes',
    openTelemetry: 'memoir.table.size',
    kind: 'sum',
    unit: 'By',
    help: 'Memory that locates rows and their versions, without the rows themselves.',
    read: ({ bytes }) => bytes,
  },
];

type IndexRead = (index: IndexStats) => number;

const INDEXES: readonly (Omit<NumberMetric, 'read'> & { readonly read: IndexRead })[] = [
  {
    prometheus: 'memoir_index_entries',
    openTelemetry: 'memoir.index.entry.count',
    kind: 'sum',
    unit: '{entry}',
    help: 'Index entries of the newest state.',
    read: ({ entries }) => entries,
  },
  {
    prometheus: 'memoir_index_size_bytes',
    openTelemetry: 'memoir.index.size',
    kind: 'sum',
    unit: 'By',
    help: 'Memory of indexes, old entries included.',
    read: ({ bytes, pastBytes }) => bytes + pastBytes,
  },
];

/** Metrics whose labels the program chooses. */
const LABELLED: readonly NumberMetric[] = [
  {
    prometheus: 'memoir_memory_other_bytes',
    openTelemetry: 'memoir.memory.other',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of caches, and of what else grows with the history.',
    read: ({ memory }) => Object.entries(memory?.otherBytes ?? {}).map(([use, value]) => ({ value, labels: { use } })),
  },
  {
    prometheus: 'memoir_transaction_errors_total',
    openTelemetry: 'memoir.transaction.errors',
    kind: 'counter',
    unit: '{error}',
    help: 'Failed transactions, by the code of the error.',
    read: ({ writes }) => Object.entries(writes.refused).map(([code, value]) => ({ value, labels: { code } })),
  },
  {
    prometheus: 'memoir_limit_utilization_ratio',
    openTelemetry: 'memoir.limit.utilization',
    kind: 'gauge',
    unit: '1',
    help: 'Used part of the limits of tables and the store, from 0 to 1.',
    read: ({ limits }) =>
      limits.map(({ table, unit, limit, actual }) => ({
        value: limit === 0 ? 1 : actual / limit,
        labels: { ...(table !== undefined && { table }), unit },
      })),
  },
  {
    prometheus: 'memoir_pins',
    openTelemetry: 'memoir.pin.count',
    kind: 'sum',
    unit: '{pin}',
    help: 'Readers that prevent history from being reclaimed.',
    read: ({ pins }, labels) => labels.group(pins, () => 1, sum),
  },
  {
    prometheus: 'memoir_pin_age_seconds',
    openTelemetry: 'memoir.pin.age',
    kind: 'gauge',
    unit: 's',
    help: 'Age of the oldest reader that prevents history from being reclaimed.',
    read: ({ pins }, labels) => labels.group(pins, ({ ageMs }) => ageMs / 1000, Math.max),
  },
  {
    prometheus: 'memoir_subscribers',
    openTelemetry: 'memoir.subscriber.count',
    kind: 'sum',
    unit: '{subscriber}',
    help: 'Streams, consumers, live queries and projections.',
    read: ({ subscribers }, labels) => labels.group(subscribers, () => 1, sum),
  },
  {
    prometheus: 'memoir_subscriber_lag_batches',
    openTelemetry: 'memoir.subscriber.lag',
    kind: 'gauge',
    unit: '{batch}',
    help: 'Batches that the slowest subscriber has yet to receive.',
    read: ({ subscribers }, labels) => labels.group(subscribers, ({ lag }) => lag, Math.max),
  },
  {
    prometheus: 'memoir_timers',
    openTelemetry: 'memoir.timer.count',
    kind: 'sum',
    unit: '{timer}',
    help: 'Timers that wait for their time, or are parked.',
    read: ({ timers }) =>
      timers === undefined
        ? []
        : (['waiting', 'parked'] as const).map((state) => ({ value: timers[state], labels: { state } })),
  },
  {
    prometheus: 'memoir_timer_overdue_seconds',
    openTelemetry: 'memoir.timer.overdue',
    kind: 'gauge',
    unit: 's',
    help: 'How long the first waiting timer has been due.',
    read: ({ timers }) => (timers === undefined ? [] : [{ value: timers.overdueMs / 1000 }]),
  },
  {
    prometheus: 'memoir_effect_deliveries',
    openTelemetry: 'memoir.effect.delivery.count',
    kind: 'sum',
    unit: '{delivery}',
    help: 'Events that an effect has yet to handle, or has given up.',
    read: ({ effects }) =>
      effects.flatMap(({ name: effect, due, parked }) => [
        { value: due, labels: { effect, state: 'due' } },
        { value: parked, labels: { effect, state: 'parked' } },
      ]),
  },
  {
    prometheus: 'memoir_effect_oldest_timestamp_seconds',
    openTelemetry: 'memoir.effect.oldest',
    kind: 'gauge',
    unit: 's',
    help: 'Unix time of the oldest event that an effect has yet to handle.',
    isTimestamp: true,
    read: ({ effects }) =>
      effects.flatMap(({ name: effect, oldest }) =>
        oldest === undefined ? [] : [{ value: oldest / 1000, labels: { effect } }],
      ),
  },
  {
    prometheus: 'memoir_effect_error_timestamp_seconds',
    openTelemetry: 'memoir.effect.last_error',
    kind: 'gauge',
    unit: 's',
    help: 'Unix time of the last failed attempt of an effect.',
    read: ({ effects }) =>
      effects.flatMap(({ name: effect, lastError }) =>
        lastError === undefined ? [] : [{ value: lastError.at / 1000, labels: { effect } }],
      ),
  },
];

function sum(a: number, b: number): number {
  return a + b;
}

export const NUMBERS: readonly NumberMetric[] = [
  ...TOTALS.map((metric) => ({
    ...metric,
    read(stats: MeasuredStats) {
      const value = metric.read(stats);
      return value === undefined ? [] : [{ value }];
    },
  })),
  ...TABLES.map((metric) => ({
    ...metric,
    read: ({ tables }: MeasuredStats) =>
      Object.entries(tables).map(([table, one]) => ({ value: metric.read(one), labels: { table } })),
  })),
  ...INDEXES.map((metric) => ({
    ...metric,
    read: ({ tables }: MeasuredStats) =>
      Object.entries(tables).flatMap(([table, { indexes }]) =>
        Object.entries(indexes).map(([index, one]) => ({ value: metric.read(one), labels: { table, index } })),
      ),
  })),
  // Consumers come first, so that other readers do not use up the limited number of labels.
  ...OF_CONSUMERS,
  ...OF_PROJECTIONS,
  ...LABELLED,
  ...OF_STORES,
  ...OF_NODES,
];

export const HISTOGRAMS: readonly HistogramMetric[] = [
  {
    prometheus: 'memoir_transaction_duration_seconds',
    openTelemetry: 'memoir.transaction.duration',
    unit: 's',
    help: 'Time until the log had the batch of a transaction. In memory, one transaction in 127 is measured.',
    source: 'durations',
  },
  {
    prometheus: 'memoir_log_sync_duration_seconds',
    openTelemetry: 'memoir.log.sync.duration',
    unit: 's',
    help: 'Time that the log took to make batches durable.',
    source: 'syncs',
  },
];
