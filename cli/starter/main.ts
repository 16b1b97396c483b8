import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { MemoirError } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { nodeHandler } from 'memoir/server/node';

import { areSubscriptionsRunning, openApp } from './app.js';
import { describeStart, isBackedUp, logWithBackup } from './backup.js';
import { deployedConfig, developmentConfig } from './config.js';
import {
  isSupervised,
  reportFailedStart,
  standbyOptions,
  stopWithSupervisor,
  tellSupervisor,
  waitForTurn,
} from './deploy/child.js';
import './ignore-closed-output.js';
import './stop-early.mjs';

process.umask(0o077); // only this user can read the data
const config = process.argv.includes('--dev') ? developmentConfig() : deployedConfig();
const stopping = new AbortController();
const stopRequested = once(stopping.signal, 'abort');
const handleSignals = () => process.on('SIGINT', () => stopping.abort()).on('SIGTERM', () => stopping.abort());
if (isSupervised) stopWithSupervisor();

const log = await logWithBackup(config, stopping);
if (isSupervised) await waitForTurn(); // connect to other services above this line, where a hang blocks no restart
if (log) handleSignals(); // a server that has the claim must close its store, even if it is stopped while it starts
const { store, handler } = await openApp(config, log, standbyOptions(stopping.signal)).catch(async (error: unknown) => {
  if (error instanceof MemoirError && error.code === 'WaitAborted') process.exit();
  await reportFailedStart(error);
  throw error;
});
if (!log) handleSignals();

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
  const answer = (isOk: boolean) => response.writeHead(isOk ? 200 : 503).end();
  if (request.url === '/health') void isAlive().then(answer);
  else if (request.url === '/health/backup') answer(log !== undefined && isBackedUp(log));
  else if (request.url === '/health/effects') answer(store.stats().effects.every(({ state }) => state !== 'waiting'));
  else if (request.url === '/health/subscriptions') answer(areSubscriptionsRunning(store.stats()));
  else api(request, response);
});
if (isSupervised) {
  server.keepAliveTimeout = 0; // closing an idle connection could reset the supervisor's next request
  process.on('message', () => handler.close()); // it sends SIGTERM when all requests have an answer
}
try {
  console.log(describeStart(log, store.head));
  const control = log && (await openControlSocket(store, { dir: config.dir })); // for `npm run resume`
  await once(server.listen(config.port, config.host), 'listening');
  const { port } = server.address() as AddressInfo;
  if (isSupervised) await tellSupervisor({ kind: 'listening', port });
  else console.log(`Listening on http://${config.host}:${port} (${config.environment})`);

  await stopRequested;
  handler.close(); // ends HTTP streams, and answers further requests with 503
  setTimeout(() => server.closeAllConnections(), 5000).unref(); // for stalled clients
  // A supervisor closes its connections when it has read the answers. The next release need not wait for that.
  if (isSupervised) server.unref();
  else await new Promise((resolve) => server.close(resolve));
  await control?.close();
} finally {
  // Also after a failed start, so that the next server continues without a wait or paused effects.
  await store.close(); // with a backup, this uploads the rest and releases the claim, or fails with exit code 1
}
