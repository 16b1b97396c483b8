import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { MemoirError } from 'memoir';
import { nodeHandler } from 'memoir/server/node';

import { onError, openApp } from './app.js';
import { restoreIfEmpty, startBackup } from './backup.js';
import { deployedConfig, developmentConfig } from './config.js';
import './stop-early.mjs';

process.umask(0o077); // only this user can read the data
const config = process.argv.includes('--dev') ? developmentConfig() : deployedConfig();
const backupUrl = config.mode === 'production' ? process.env['BACKUP_URL'] : undefined;
if (backupUrl) await restoreIfEmpty(backupUrl, config);
const { store, handler } = await openApp(config);
const stopRequested = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
const backup = backupUrl ? startBackup(backupUrl, config, store) : undefined;

/** After a disk failure, the store refuses writes until it restarts. An empty transaction detects that. */
async function isAlive(): Promise<boolean> {
  try {
    await store.transact(() => undefined);
    return true;
  } catch (error) {
    return !(error instanceof MemoirError && error.code === 'LogRefused');
  }
}

const api = nodeHandler(handler);
const server = createServer((request, response) => {
  if (request.url === '/health') void isAlive().then((alive) => response.writeHead(alive ? 200 : 503).end());
  else if (request.url === '/health/backup') response.writeHead(backup && !backup.isLate() ? 200 : 503).end();
  else api(request, response);
});
await once(server.listen(config.port, config.host), 'listening');
console.log(`Listening on http://${config.host}:${(server.address() as AddressInfo).port} (${config.environment})`);

const cause = await new Promise((resolve) => {
  void stopRequested.then(resolve);
  void backup?.ended.then(() => resolve('backup'));
});
if (cause === 'backup') {
  onError(new Error('The backup has ended, so the server stops.'));
  process.exitCode = 1;
}
handler.close(); // ends HTTP streams, and answers further requests with 503
setTimeout(() => server.closeAllConnections(), 5000).unref(); // for stalled clients
await new Promise((resolve) => server.close(resolve));
await store.close();
await backup?.stop();
