import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';

import { openControlSocket } from 'memoir/control';
import { metrics } from 'memoir/metrics';
import { nodeHandler } from 'memoir/server/node';

import './ignore-closed-output.ts';
import '../stop-early.mjs';
import { withCodeVersion } from '../code-version.ts';
import { adminHandler } from './admin.ts';
import { openApp } from './app.ts';
import { backUpNode } from './backup.ts';
import { nodeConfig } from './node-config.ts';
import { raftOf, watchCertificates } from './raft.ts';
import { startSubscriptions } from './subscriptions.ts';

process.umask(0o077); // only this user can read the data
const config = withCodeVersion(nodeConfig(process.argv.includes('--dev')));
const { node, handler } = await openApp(config, raftOf(config));
const stopRequested = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
const control = await openControlSocket(node, { dir: join(config.dir, 'state') }); // for `memoir cluster`
if (config.tlsDir) watchCertificates(node.consensus, config.tlsDir);
const backup = await backUpNode(config);
startSubscriptions(node);

// A load balancer must close an idle connection before the server does, and many do so after a minute.
const httpOptions = { keepAliveTimeout: 120_000 };
const servers = [
  createServer(httpOptions, nodeHandler(handler)).listen(config.port, config.host),
  createServer(httpOptions, adminHandler(node, metrics({ tasks: node, ...(backup && { backup }) }))).listen(
    config.adminPort,
    config.host,
  ),
];
await Promise.all(servers.map((server) => once(server, 'listening')));
console.log(`${config.id} listens on http://${config.host}:${config.port} (process ${process.pid})`);

await stopRequested;
handler.close(); // ends HTTP streams, so that their clients move to another node
await Promise.all([...servers.map(drain), control.close()]);
await node.close(); // a leader hands over first
await backup?.stop();

async function drain(server: Server): Promise<void> {
  setTimeout(() => server.closeAllConnections(), 5000).unref(); // for stalled clients
  await once(server.close(), 'close');
}
