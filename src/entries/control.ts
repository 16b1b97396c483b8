export { askProgram } from '../control/ask-program.js';
export {
  openControlSocket,
  performRequest,
  type ControlledStore,
  type ControlSocket,
} from '../control/control-socket.js';
export type { ControlAnswer, ControlRequest, KeyedRow } from '../control/messages.js';
