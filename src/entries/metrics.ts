export { metrics, type StoreMetrics } from '../metrics/metrics.js';
export type { BatchObserver, Meter } from '../metrics/meter.js';
export type { MeasuredStore } from '../metrics/named-store.js';
