import { MemoirError } from '../errors.js';

/** True for promises and other objects that `await` waits for. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  const holder = (typeof value === 'object' && value !== null) || typeof value === 'function';
  return holder && typeof (value as { then?: unknown }).then === 'function';
}

/** Prevents an unhandled-rejection error for a promise that nobody awaits. */
export function ignoreRejection(promise: PromiseLike<unknown>): void {
  promise.then(
    () => undefined,
    () => undefined,
  );
}

/** Refuses a promise as the result of a predicate: it would count as true. @throws `OptionInvalid` */
export function refusePromise(name: string, result: unknown): void {
  if (!isThenable(result)) return;
  ignoreRejection(result);
  throw new MemoirError('OptionInvalid', `${name} returned a promise, but must return true or false`);
}
