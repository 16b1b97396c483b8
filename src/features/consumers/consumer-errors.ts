import type { ConsumerPosition } from '../../log/byte-log.js';
import type { ReadOnlyLog } from '../../log/log.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';

export function noConsumerError(name: string): MemoirError {
  return new MemoirError('OptionInvalid', `there is no consumer ${show(name)}`);
}

export function removedError(name: string): MemoirError {
  const message = `the consumer ${show(name)} was removed: follow or subscribe again to create it`;
  return new MemoirError('OptionInvalid', message, { holder: name });
}

export function unsavedChangeError(name: string, cause: unknown): MemoirError {
  const message = `the consumer ${show(name)} was changed, but a restart may undo that: ${messageOf(cause)}`;
  return new MemoirError(cause instanceof MemoirError ? cause.code : 'LogRefused', message, { holder: name, cause });
}

export function followingError(name: string, where: 'already' | 'in another process' = 'already'): MemoirError {
  return new MemoirError(
    'OptionInvalid',
    `the consumer ${show(name)} is following ${where}: end its iteration or subscription first`,
  );
}

/** Rewrites the advice of a position error: the usual fix, another `from`, does not move a named consumer. */
export function explainPosition(error: unknown, { name: holder, offset }: ConsumerPosition, log: ReadOnlyLog): unknown {
  if (!(error instanceof MemoirError)) return error;
  const name = show(holder);
  const advice =
    `To start again, call \`await store.removeConsumer(${name})\`, read the current state with ` +
    '`snapshotThenFollow`, and follow from there';
  const { code, requested = offset + 1, floor = log.floor, head = log.head } = error;
  if (code === 'OffsetCompacted') {
    const reason = `the consumer ${name} needs batch ${requested}, but the oldest readable batch is ${floor}`;
    const message = `${reason}. ${advice}; a larger \`holdLimit\` keeps more batches for it`;
    return new MemoirError(code, message, { requested, floor, head, holder });
  }
  if (code !== 'LineageChanged' || error.reason === 'EnvironmentDiffers') return error;
  const message = `the consumer ${name} has read a history that was replaced, as by a restore. ${advice}`;
  return new MemoirError(code, message, { requested, lineage: log.lineage, holder });
}
