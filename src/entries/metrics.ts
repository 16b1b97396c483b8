export { metrics, type StoreMetrics } from '../tools/metrics/metrics.js';
export type { BatchObserver, Meter } from '../tools/metrics/meter.js';
export type { MeasuredNode, MeasuredStore, MeasuredStores } from '../tools/metrics/named-store.js';
export type { MeasuredBackup } from '../tools/metrics/backup-definitions.js';
