export { nodeHandler, type NodeHandler } from '../server/node/node-handler.js';
