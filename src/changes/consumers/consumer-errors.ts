import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show } from '../../platform/errors.js';

export function noConsumerError(name: string): MemoirError {
  return new MemoirError('OptionInvalid', `there is no consumer ${show(name)}`);
}

export function removedError(name: string): MemoirError {
  const message = `the consumer ${show(name)} was removed: subscribe again to create it`;
  return new MemoirError('OptionInvalid', message, { holder: name });
}

export function unsavedChangeError(name: string, cause: unknown): MemoirError {
  const message = `the consumer ${show(name)} was changed, but a restart may undo that: ${messageOf(cause)}`;
  return new MemoirError(cause instanceof MemoirError ? cause.code : 'LogRefused', message, { holder: name, cause });
}

export function followingError(name: string, where: 'already' | 'in another process' = 'already'): MemoirError {
  return new MemoirError(
    'OptionInvalid',
    `the consumer ${show(name)} is following ${where}: end its subscription first`,
  );
}

/** @param name undefined for a subscription without a name */
export function noStartError(name: string | undefined): MemoirError {
  const what = name === undefined ? 'a subscription without a `name`' : `the new subscription ${show(name)}`;
  const message =
    `${what} must say where it starts: pass \`from: 1\` for the whole log, \`from: 'now'\` to skip the batches so ` +
    'far, or `initial: true` for a copy of the rows, if it selects tables';
  return new MemoirError('OptionInvalid', message, { path: 'from', ...(name !== undefined && { holder: name }) });
}
