export { indexedDbLog, type IndexedDbLogOptions } from '../storage/indexeddb/indexeddb-log.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../storage/blocks/shared-log.js';
