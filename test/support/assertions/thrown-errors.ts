import { expect } from 'vitest';

import { MemoirError } from '../../../src/platform/errors.js';

/** The MemoirError that a call throws. Any other error is rethrown. */
export function errorOf(call: () => unknown): MemoirError {
  try {
    call();
  } catch (error) {
    if (error instanceof MemoirError) return error;
    throw error;
  }
  throw new Error('expected a MemoirError, but nothing was thrown');
}

/** The MemoirError that a promise rejects with. Any other error is rethrown. */
export async function rejectionOf(promise: Promise<unknown>): Promise<MemoirError> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof MemoirError) return error;
    throw error;
  }
  throw new Error('expected a MemoirError, but the promise was fulfilled');
}

/** Matches any error with this code, as an argument of `toThrow`. */
export function withCode(code: string): Error {
  return expect.objectContaining({ code }) as Error;
}
