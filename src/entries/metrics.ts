export { metrics, type StoreMetrics } from '../metrics/metrics.js';
export type { BatchObserver, Meter } from '../metrics/meter.js';
export type { MeasuredStore, MeasuredStores } from '../metrics/named-store.js';
