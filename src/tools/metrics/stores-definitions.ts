import type { StoresStats } from '../../tenants/stores-types.js';
import type { MeasuredStats } from './measured-stats.js';

function field(name: Exclude<keyof StoresStats, 'largest'>) {
  return ({ stores }: MeasuredStats) => (stores === undefined ? [] : [{ value: stores[name] }]);
}

/** The metrics that only the result of `openStores` has. */
export const OF_STORES = [
  {
    prometheus: 'memoir_stores_open',
    openTelemetry: 'memoir.stores.open.count',
    kind: 'sum',
    unit: '{store}',
    help: 'Open stores.',
    read: field('open'),
  },
  {
    prometheus: 'memoir_stores_memory_bytes',
    openTelemetry: 'memoir.stores.memory.usage',
    kind: 'sum',
    unit: 'By',
    help: 'Estimated memory of the open stores.',
    read: field('memoryBytes'),
  },
  {
    prometheus: 'memoir_stores_memory_limit_bytes',
    openTelemetry: 'memoir.stores.memory.limit',
    kind: 'sum',
    unit: 'By',
    help: 'Memory above which stores close.',
    read: field('memoryBytesMax'),
  },
  {
    prometheus: 'memoir_stores_opened_total',
    openTelemetry: 'memoir.stores.opened',
    kind: 'counter',
    unit: '{store}',
    help: 'How often a store was opened.',
    read: field('opened'),
  },
  {
    prometheus: 'memoir_stores_woken_total',
    openTelemetry: 'memoir.stores.woken',
    kind: 'counter',
    unit: '{store}',
    help: 'How often a store was opened for its due work.',
    read: field('woken'),
  },
  {
    prometheus: 'memoir_stores_failed_total',
    openTelemetry: 'memoir.stores.failed',
    kind: 'counter',
    unit: '{store}',
    help: 'How often a store failed to open.',
    read: field('failed'),
  },
  {
    prometheus: 'memoir_stores_evicted_total',
    openTelemetry: 'memoir.stores.evicted',
    kind: 'counter',
    unit: '{store}',
    help: 'How often a store was closed to make room.',
    read: field('evicted'),
  },
  {
    prometheus: 'memoir_stores_largest_bytes',
    openTelemetry: 'memoir.stores.largest',
    kind: 'gauge',
    unit: 'By',
    help: 'Estimated memory of the ten largest open stores.',
    read: ({ stores }: MeasuredStats) =>
      (stores?.largest ?? []).map(({ name, memoryBytes }) => ({ value: memoryBytes, labels: { name } })),
  },
] as const;
