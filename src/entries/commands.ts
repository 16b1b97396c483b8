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
} from '../commands/command-types.js';
export { commandOn, type DefineCommand, type DefineCommands } from '../commands/define-command.js';
export { Rejection } from '../commands/rejection.js';
export { sessionTables, type SessionTables } from '../commands/session-tables.js';
export type { Caller, TraceContext, User } from '../commands/sessions/caller.js';
export { readStale } from '../txn/reads/read-stale.js';
