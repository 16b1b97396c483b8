export { sessionTables, type SessionTables } from '../commands/session-tables.js';
export type { CommandOutcome, CommandsRequest, CommandsResponse, WireCommand } from '../web/protocol/commands.js';
export type { ProblemReason, Refusal } from '../commands/sessions/outcomes.js';
export type { WireTable } from '../web/protocol/definitions.js';
export type { HistoryChange, HistoryRequest, HistoryResponse, RowHistoryOptions } from '../web/protocol/history.js';
export type { Problem } from '../web/protocol/problem.js';
export type {
  SyncError,
  SyncHeartbeat,
  SyncMessage,
  SyncRequest,
  SyncResume,
  SyncStart,
  SyncUpdate,
} from '../web/protocol/sync.js';
export type { UndoResult } from '../web/protocol/undo.js';
export type { AccessOptions, AccessRule, AccessRules, EventRules } from '../web/server/access/access-options.js';
export type { ServeNodeOptions } from '../web/server/cluster/node-options.js';
export type {
  DrainableHandler,
  ReadAsOptions,
  RunOptions,
  ServedHandler,
  ServerHandler,
  StoreHandler,
} from '../web/server/handler-types.js';
export type { RequestHead } from '../web/server/http/exchange.js';
export type { ServerLimits } from '../web/server/limits.js';
export type { Authenticate, Login } from '../web/server/login.js';
export type { RecordingOptions } from '../commands/command-types.js';
export type { CommandRetention } from '../commands/remembered-outcomes.js';
export type { Forward, Propose, ServeOptions } from '../web/server/options.js';
export { serve } from '../web/server/serve.js';
export type { ServeStoresOptions, StoreRequest } from '../web/server/tenants/stores-options.js';
