import type { MemoirError } from '../../../src/entries/index.js';

/** An `onError`, and a function that waits for the warnings that it gets. */
export function collectWarnings() {
  const errors: MemoirError[] = [];
  return {
    onError: (error: unknown): void => void errors.push(error as MemoirError),
    async warnings(): Promise<readonly MemoirError[]> {
      await new Promise((resolve) => setTimeout(resolve));
      return errors;
    },
  };
}
