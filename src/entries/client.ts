export { connect } from '../web/client/connect.js';
export type {
  Client,
  ClientStatus,
  ConnectOptions,
  RefusedCommand,
  ServerQueryOptions,
  Synced,
  SyncedHistory,
  WaitingCommand,
} from '../web/client/client-types.js';
export { growingList, type GrowingList, type ListSource } from '../web/client/growing-list.js';
export { ServerError } from '../web/client/network/transport.js';
export type { UniqueViolationData } from '../web/protocol/commands.js';
export type { HistoryChange, RowHistoryOptions } from '../web/protocol/history.js';
export type { UndoResult } from '../web/protocol/undo.js';
export type { Problem } from '../web/protocol/problem.js';
export type { ProblemReason } from '../commands/sessions/outcomes.js';
