import { beforeEach, vi } from 'vitest';

import type { WarningReason } from '../../../src/platform/errors.js';
import { platform } from '../../../src/platform/platform.js';
import { isWarning } from '../../../src/platform/warnings.js';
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

/** For a file whose tests make these mistakes on purpose, in stores without `onError`. */
export function allowWarnings(...reasons: WarningReason[]): void {
  beforeEach(() => {
    const { onError } = platform;
    const spy = vi.spyOn(platform, 'onError').mockImplementation((error) => {
      if (!isWarning(error) || !reasons.includes(error.reason as WarningReason)) onError(error);
    });
    return () => spy.mockRestore();
  });
}
