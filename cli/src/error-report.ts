import { messageOf, type MemoirError } from 'memoir';

import { EXIT, Failure, isMemoirError } from './failure.js';

/** Turns any error into an exit code and a sentence. */
export function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  if (!isMemoirError(error)) return new Failure(EXIT.failed, messageOf(error));
  // The error of `pg` for a missing password, in lib/crypto/sasl.js.
  if (error.message.includes('client password must be'))
    return new Failure(EXIT.failed, 'PostgreSQL asks for a password: set PGPASSWORD');
  if (error.reason === 'PastTooLarge') {
    const advice = 'read it in pages with "memoir log --from", or raise --max-old-space-size in NODE_OPTIONS';
    return new Failure(EXIT.failed, `this part of the past does not fit into the heap: ${advice}`);
  }
  switch (error.code) {
    case 'Damaged': {
      const advice = 'Run "memoir verify" for a report, and "memoir repair" to keep what is intact';
      return new Failure(EXIT.damaged, `${error.summary ?? error.message}. ${advice}`);
    }
    case 'LogLocked':
      return new Failure(EXIT.locked, error.message);
    case 'FormatUnknown':
      return new Failure(EXIT.unreadable, error.message);
    case 'SchemaIncompatible':
      return new Failure(EXIT.unreadable, withAdvice(error));
    // `undo` is refused if rows have changed since.
    case 'Conflict':
    case 'IdReused':
      return new Failure(EXIT.refused, error.message);
    case 'OffsetCompacted':
    case 'OffsetInFuture':
    case 'LogNotEmpty':
    case 'OptionInvalid':
    case 'ReadAfterWrite':
    case 'SourceBehind':
    case 'StoreNotFound':
    case 'StoreDeleted':
    case 'DefinitionInvalid':
      return new Failure(EXIT.usage, error.summary ?? error.message);
    default:
      return new Failure(EXIT.failed, error.message);
  }
}

function withAdvice({ message, summary, reason, path }: MemoirError): string {
  if (reason === 'ReleasesMissed') return message;
  if (reason === 'UpgradeMissed') return `${message}. The module of --definitions must export them`;
  if (path !== 'readOnly' || summary === undefined) return `${message}. Pass them with --definitions`;
  return `${summary}: let the program open it, or leave out --definitions to see it as it is stored`;
}
