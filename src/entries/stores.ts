export type { StoreLogs } from '../stores/catalog.js';
export type { ForEachOptions, ForEachProgress, ForEachResult, ImportedStore } from '../stores/fleet/fleet-types.js';
export { fileLogs, type FileLogsOptions } from '../stores/folders/file-logs.js';
export { openStores } from '../stores/open-stores.js';
export type { StoreHold, Stores, StoresOptions, StoresStats, UseOptions } from '../stores/stores-types.js';
