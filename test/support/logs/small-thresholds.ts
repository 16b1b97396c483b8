import { onTestFinished } from 'vitest';

import { THRESHOLDS } from '../../../src/features/past-states/partial/thresholds.js';

/** Makes reads of a short past use snapshots, cached tables and the index of the log, until the test ends. */
export function useSmallThresholds(): void {
  const usual = { ...THRESHOLDS };
  Object.assign(THRESHOLDS, { cheap: 1, sample: 2, scannedMax: 1, searchedMax: 6 });
  onTestFinished(() => void Object.assign(THRESHOLDS, usual));
}
