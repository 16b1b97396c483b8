/**
 * Serves many stores until SIGTERM: `node stores-process DIR MODE [DATABASE_URL]`. Its first line is its URL. In the
 * mode `hold`, stores stay open, and deliveries never end.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

import { nodeHandler } from '../../../src/entries/server-node.js';
import { serve } from '../../../src/entries/server.js';
import { postgresLogs } from '../../../src/entries/stores-postgres.js';
import { fileLogs, openStores, type StoreLogs } from '../../../src/entries/stores.js';
import { commands, definitions, TAKEOVER_MS } from '../stores/tenant-workload.js';

const [dir, mode, connectionString] = process.argv.slice(2) as [string, string, string?];
const print = (line: string) => new Promise((resolve) => process.stdout.write(`${line}\n`, resolve));
const onError = (error: unknown) => void print(`error ${String(error)}`);

async function deliver(line: string): Promise<void> {
  await print(`delivered ${line}`);
  if (mode === 'hold') await new Promise(() => undefined);
}

const server = createServer({ keepAliveTimeout: 120_000 });
await once(server.listen(0, '127.0.0.1'), 'listening');
const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const logs: StoreLogs =
  connectionString === undefined
    ? fileLogs({ dir })
    : postgresLogs({ connectionString, address, takeoverMs: TAKEOVER_MS });
const stores = await openStores({ ...definitions(deliver), logs, idleMs: mode === 'hold' ? 600_000 : 1000, onError });
const handler = serve(stores, {
  // The users of all stores have the same id, so only the store keeps them apart.
  authenticate: ({ headers }) => ({ user: { id: 'ada', team: headers.get('team')! } }),
  storeOf: (_, user) => user.team,
  userIds: 'perStore',
  createStore: true,
  commands,
  access: { notes: { read: true } },
  onError,
});
server.on('request', nodeHandler(handler));
await print(address);

await once(process, 'SIGTERM');
await stores.close();
handler.close();
server.close();
await print('stopped');
