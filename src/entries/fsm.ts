export { bisect, type Divergence } from '../fsm/bisect.js';
export { commandOn, type DefineCommand, type DefineCommands } from '../fsm/define-command.js';
export type {
  Answer,
  AnswerOf,
  CallAnswer,
  CallInfo,
  Command,
  CommandOptions,
  Commands,
  Driven,
  Entry,
  EntryInfo,
  Fsm,
  FsmSnapshot,
  Handler,
  InputOf,
  StateMachine,
  Upcast,
  Watched,
  WaitOptions,
  WatchOptions,
} from '../fsm/types.js';
export { createFsm, type FsmOptions } from '../fsm/create-fsm.js';
export type { OnInvalid } from '../fsm/entry-applier.js';
export { Rejection } from '../fsm/rejection.js';
export type { Caller, User } from '../protocol/caller.js';
