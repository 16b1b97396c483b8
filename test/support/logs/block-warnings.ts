import { expect, onTestFinished } from 'vitest';

import type { BlockStore } from '../../../src/storage/blocks/block-store.js';

/** Closes a store after the test, and collects the messages of its warnings. */
export function observed<S extends Required<Pick<BlockStore, 'onWarning' | 'close'>>>(store: S) {
  const warnings: string[] = [];
  store.onWarning(({ message }) => void warnings.push(message));
  onTestFinished(() => store.close());
  return { store, warnings };
}

/** Matches a `LogRefused`. */
export function refused(message: RegExp) {
  return { code: 'LogRefused', message: expect.stringMatching(message) };
}
