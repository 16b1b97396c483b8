// Starts a server, puts the load of one part on it, and prints the measurements.
import { measureClient } from './client.js';
import { startServer } from './remote.js';
import { measureBroadcast, measureUsers } from './streams.js';
import { measureTransfers } from './transfers.js';
import type { NetworkOrder } from './workload.js';

const PARTS = { transfers: measureTransfers, broadcast: measureBroadcast, users: measureUsers, client: measureClient };
const TIMEOUT_MS = 120_000;

const order = JSON.parse(process.argv[2]!) as NetworkOrder;
setTimeout(() => {
  throw new Error(`${order.part} has not ended within ${TIMEOUT_MS} ms`);
}, TIMEOUT_MS);
const server = await startServer(order);
const measured = await PARTS[order.part](server, order);
await server.stop();
console.log(JSON.stringify(measured));
process.exit(0);
