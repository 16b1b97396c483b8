export { sessionTables, type SessionTables } from '../commands/session-tables.js';
export type { CommandOutcome, CommandsRequest, CommandsResponse, Refusal, WireCommand } from '../protocol/commands.js';
export type { WireTable } from '../protocol/definitions.js';
export type { HistoryChange, HistoryRequest, HistoryResponse } from '../protocol/history.js';
export type { Problem, ProblemReason } from '../protocol/problem.js';
export type {
  SyncError,
  SyncHeartbeat,
  SyncMessage,
  SyncRequest,
  SyncResume,
  SyncStart,
  SyncUpdate,
} from '../protocol/sync.js';
export type { UndoResult } from '../protocol/undo.js';
export type { AccessOptions, AccessRule, AccessRules, EventRules } from '../server/access/access-options.js';
export type { RequestHead } from '../server/http/exchange.js';
export type { ServerLimits } from '../server/limits.js';
export type { Authenticate, Login } from '../server/login.js';
export type { CommandRetention, Forward, Propose, RecordingOptions, ServeOptions } from '../server/options.js';
export { serve, type ServerHandler, type StoreHandler } from '../server/serve.js';
export type { ServeStoresOptions, StoreRequest } from '../server/stores/stores-options.js';
