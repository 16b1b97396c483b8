export { indexedDbLog, type IndexedDbLogOptions } from '../log/indexeddb/indexeddb-log.js';
export type { SharedLogOptions, SharedLogPlan, Writers } from '../log/blocks/shared-log.js';
