import { MemoirError, show } from '../platform/errors.js';

/** The longest store name. Percent-encoded and with a wake-up time, it still fits a file name of 255 bytes. */
const NAME_BYTES_MAX = 80;

export function isStoreName(name: unknown): name is string {
  if (typeof name !== 'string' || name === '' || name.length > NAME_BYTES_MAX) return false;
  return name.isWellFormed() && !/\p{Cc}/u.test(name) && Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

/** Refuses what cannot be the name of a store. @throws `OptionInvalid` */
export function checkStoreName(name: unknown): void {
  if (isStoreName(name)) return;
  const rule = `must be a text of 1 to ${NAME_BYTES_MAX} bytes without control characters`;
  throw new MemoirError('OptionInvalid', `the name of a store ${rule}, got ${show(name)}`, { path: 'name' });
}

export function notFoundError(name: string): MemoirError {
  const message = `there is no store ${show(name)}: create it first, or pass { create: true }`;
  return new MemoirError('StoreNotFound', message, { reason: 'StoreNotFound' });
}

export function deletedError(name: string): MemoirError {
  const message = `the store ${show(name)} was deleted: choose another name, or bring it back with import`;
  return new MemoirError('StoreDeleted', message, { reason: 'StoreDeleted' });
}

export function beingDeletedError(name: string): MemoirError {
  const message = `the store ${show(name)} is being deleted: its data are removed when nobody uses it`;
  return new MemoirError('LogLocked', message);
}

export function beingReplacedError(name: string): MemoirError {
  const message = `the store ${show(name)} is being replaced: the imported copy takes its place when nobody uses it`;
  return new MemoirError('LogLocked', message);
}
