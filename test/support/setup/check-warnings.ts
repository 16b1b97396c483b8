import { beforeEach, expect } from 'vitest';

import { platform } from '../../../src/platform/platform.js';
import { isWarning } from '../../../src/platform/warnings.js';

// A correct program gets no warning, so one that no `onError` takes fails the test. See also `allowWarnings`.
beforeEach(() => {
  const { onError } = platform;
  const warnings: string[] = [];
  Object.assign(platform, {
    onError: (error: unknown) => (isWarning(error) ? void warnings.push(error.message) : onError(error)),
  });
  return () => {
    Object.assign(platform, { onError });
    expect(warnings, 'Assert the warning, or call allowWarnings.').toEqual([]);
  };
});
