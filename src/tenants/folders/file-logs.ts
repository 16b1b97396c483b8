import { withoutUndefined } from '../../platform/collections/without-undefined.js';
import { resolve } from 'node:path';
import { fileLog, type FileLogOptions } from '../../storage/file/file-log.js';
import { checkOptions } from '../../platform/errors.js';
import type { StoreLogs } from '../catalog.js';
import { FolderCatalog } from './folder-catalog.js';
import { folderReader, type RootFolder } from './folder-reader.js';

const OPTIONS = ['dir', 'fsync', 'blockingWrites', 'segmentBytes', 'codec', 'keep', 'snapshotEvery', 'isCopy'];

/** Options of `fileLogs`: the root folder, and those of `fileLog` for each store. */
export interface FileLogsOptions extends Omit<FileLogOptions, 'takeOver' | 'onRead' | 'host'> {
  /** The folder for all stores, created if it does not exist. One process at a time can use it. */
  readonly dir: string;
  /** As in `fileLog`. Default: false, so that no store waits while another one writes. */
  readonly blockingWrites?: boolean;
  /**
   * As in `fileLog`. It applies each time a store opens, so use `true` only for one `forEach` over all stores. Default:
   * detected.
   *
   * After a move, keep `false` until `forEach` has visited all stores.
   */
  readonly isCopy?: boolean;
}

/**
 * Keeps each of many stores in a folder of its own, for the option `logs` of `openStores`.
 *
 * @throws `OptionInvalid`
 * @example
 * ```ts
 * import { fileLogs } from 'memoir/stores';
 *
 * export const logs = fileLogs({ dir: 'data/teams' });
 * ```
 */
export function fileLogs(options: FileLogsOptions): StoreLogs<false> {
  checkOptions('fileLogs', options, OPTIONS);
  const ofLog = { blockingWrites: false, ...withoutUndefined(options) };
  // `fileLog` checks the values.
  const { dir: given, keep } = fileLog(ofLog);
  const folder: RootFolder = {
    root: resolve(given),
    logIn: (dir, takeOver = false) => fileLog({ ...ofLog, dir, takeOver }),
  };
  return {
    isShared: false,
    ...(keep !== undefined && { keep }),
    open: () => FolderCatalog.open(folder),
    read: () => folderReader(folder),
  };
}
