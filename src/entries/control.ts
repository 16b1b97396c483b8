export { askProgram } from '../tools/control/ask-program.js';
export {
  openControlSocket,
  performRequest,
  type ControlledStore,
  type ControlSocket,
} from '../tools/control/control-socket.js';
export type { ControlledNode } from '../tools/control/cluster.js';
export type {
  ClusterAction,
  ClusterStatus,
  ControlAnswer,
  ControlRequest,
  KeyedRow,
} from '../tools/control/messages.js';
export { changeConsumer, listConsumers } from '../tools/control/consumers.js';
export type { ConsumerChange, ConsumerChangeReport } from '../changes/consumers/consumer-types.js';
