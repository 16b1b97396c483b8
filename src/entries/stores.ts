export type { StoreLogs } from '../tenants/catalog.js';
export type {
  ForEachOptions,
  ForEachProgress,
  ForEachResult,
  ImportedStore,
  ImportStoreOptions,
} from '../tenants/fleet/fleet-types.js';
export { fileLogs, type FileLogsOptions } from '../tenants/folders/file-logs.js';
export { openStores } from '../tenants/open-stores.js';
export type {
  ReadOnlyStores,
  ReadOnlyStoresOptions,
  StoreHold,
  Stores,
  StoresOptions,
  StoresStats,
  UseOptions,
} from '../tenants/stores-types.js';
