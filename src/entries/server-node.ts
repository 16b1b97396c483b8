export { nodeHandler, type NodeHandler } from '../web/server/node/node-handler.js';
