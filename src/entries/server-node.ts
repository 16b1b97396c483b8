export { nodeHandler, type NodeHandler } from '../web/server/node/node-handler.js';
export { deployedCodeVersion, type DeployedCodeOptions } from '../tools/lifecycle/deployed-code-version.js';
export { runServer } from '../tools/lifecycle/run-server.js';
export type {
  RunServerOptions,
  ServerApp,
  ServerBackup,
  ServerContext,
  ServerRoutes,
} from '../tools/lifecycle/server-types.js';
