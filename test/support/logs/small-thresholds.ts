import { onTestFinished } from 'vitest';

import { THRESHOLDS } from '../../../src/history/loader/thresholds.js';
import { MERGE_THRESHOLD } from '../../../src/snapshots/merge/net-rows.js';
import { PACKED_BYTES_MIN } from '../../../src/storage/file/updates/find-updates.js';

/** Makes a short log use snapshots, cached tables, merges and its index like a long one, until the test ends. */
export function useSmallThresholds(): void {
  const usual = { ...THRESHOLDS };
  Object.assign(THRESHOLDS, { cheap: 1, sample: 2, scannedMax: 1, searchedMax: 6 });
  onTestFinished(() => void Object.assign(THRESHOLDS, usual));
  mergeAbove(1);
  packAllUpdates();
}

/** Makes a folder store even the updates of small rows as edits, until the test ends. */
export function packAllUpdates(): void {
  Object.assign(PACKED_BYTES_MIN, { body: 0, row: 0, base: 0 });
  onTestFinished(() => void Object.assign(PACKED_BYTES_MIN, USUAL_PACKING));
}

const USUAL_PACKING = { ...PACKED_BYTES_MIN };

/** Makes loads merge if they have more than this many batches, until the next call or the end of the test. */
export function mergeAbove(batches: number): void {
  MERGE_THRESHOLD.batches = batches;
  onTestFinished(() => void (MERGE_THRESHOLD.batches = USUAL_BATCHES));
}

const USUAL_BATCHES = MERGE_THRESHOLD.batches;
