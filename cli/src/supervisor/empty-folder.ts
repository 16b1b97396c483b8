// If its volume is missing, DATA_DIR is an empty folder. A server may still open it, since only the server knows
// whether it has a backup to download. A store that it creates there stays under the mount point, and can reappear.
// So once the folder has been empty, only the recorded store, a copy or a download is served.
import { existsSync, readdirSync } from 'node:fs';

import { hasLogFiles, isCopiedLog, isSameLog, SHUTDOWN_MARKER } from 'memoir/internal';

import type { DeployFolder } from './deploy-folder.js';
import type { ReleaseProcess } from './release-process.js';
import { lineageOf } from './replaced-data.js';

/** Records that the folder has no store, although one was served. Call it before each `whyNotToServe`. */
export function noteIfEmpty(folder: DeployFolder, dataDir: string): void {
  if (folder.lineage() !== undefined && !hasStore(dataDir)) folder.noteEmpty();
}

/**
 * Why no release may serve the folder, if its store may have been created while the recorded one was missing. Call it
 * before a server opens the folder, and again when that server listens.
 */
export async function whyNotToServe(
  folder: DeployFolder,
  dataDir: string,
  server?: ReleaseProcess,
): Promise<string | undefined> {
  const served = folder.lineage();
  if (served === undefined || !hasStore(dataDir)) return undefined;
  if (!folder.wasEmpty() || server?.isDownloaded === true) return undefined;
  const found = server?.lineage ?? (await lineageOf(dataDir));
  if (found === '' || isSameLog(served, found) || isCopiedLog(found)) return undefined;
  return (
    `${dataDir} was once empty, and has a different store from the one that was served. ` +
    'Mount its volume, and restart the supervisor. If the data are lost, empty the folder, and restore a backup, ' +
    'or restart so that the server downloads its own. ' +
    'To serve this store, delete the file "lineage" in DEPLOY_DIR, and restart.'
  );
}

/** A store without batches has only the marker, which holds its lineage. */
function hasStore(dir: string): boolean {
  const names = existsSync(dir) ? readdirSync(dir) : [];
  return names.includes(SHUTDOWN_MARKER) || hasLogFiles(names);
}
