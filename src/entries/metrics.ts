export { metrics, type StoreMetrics } from '../tools/metrics/metrics.js';
export type { BatchObserver, Meter } from '../tools/metrics/meter.js';
export type { MeasuredStore, MeasuredStores } from '../tools/metrics/named-store.js';
