export type {
  AnswerOf,
  CallInfo,
  Command,
  CommandAccessOptions,
  CommandOptions,
  CommandRecordingOptions,
  CommandResult,
  CommandRunOptions,
  Commands,
  CommandUndoOptions,
  EntryInfo,
  Handler,
  HandlerInfo,
  InputOf,
  RecordingOptions,
  RunMethod,
  UndoneCommand,
  Upcast,
} from '../features/commands/command-types.js';
export { commandOn, type DefineCommand, type DefineCommands } from '../features/commands/define-command.js';
export { Rejection } from '../features/commands/rejection.js';
export { sessionTables, type SessionTables } from '../features/commands/session-tables.js';
export type { Caller, TraceContext, User } from '../features/sessions/caller.js';
export { readStale } from '../txn/reads/read-stale.js';
