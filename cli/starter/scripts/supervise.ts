// Runs the server as a child process, which `npm run deploy` replaces without a failed request.
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { deployedConfig } from '../config.js';
import { DeployFolder } from '../deploy/deploy-folder.js';
import { listenForDeploys } from '../deploy/deploy-socket.js';
import { createProxy } from '../deploy/proxy.js';
import { Supervisor } from '../deploy/supervisor.js';
import '../ignore-closed-output.js';

process.umask(0o077); // only this user can deploy
const config = deployedConfig();
const folder = new DeployFolder();
const supervisor = new Supervisor(folder, config.dir);
const stopRequested = new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));

const deploys = await listenForDeploys(folder.socket, supervisor, config.dir);
const proxy = createProxy(supervisor);
await once(proxy.listen(config.port, config.host), 'listening');
console.log(`The supervisor listens on http://${config.host}:${(proxy.address() as AddressInfo).port}`);
if (folder.current() === undefined) folder.settle(join(import.meta.dirname, '../..'));
supervisor.keepServing();

await stopRequested;
deploys.close();
proxy.close();
await supervisor.stop();
proxy.closeIdleConnections();
setTimeout(() => process.exit(), 5000).unref(); // for stalled clients
