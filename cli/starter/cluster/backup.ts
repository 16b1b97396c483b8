import { join } from 'node:path';

import { onError } from './app.ts';
import type { NodeConfig } from './node-config.ts';

/** With BACKUP_URL, uploads the node's folder every second. A node never restores it: its peers send what it lacks. */
export async function backUpNode({ isDeployed, id, dir, environment }: NodeConfig) {
  const url = process.env['BACKUP_URL'];
  if (!isDeployed || !url) return undefined;
  const { startBackup } = await import('memoir/s3');
  return startBackup({ dir: join(dir, 'state'), url: `${url}/${id}`, environment, onError });
}
