import { onTestFinished } from 'vitest';

import { RUN_SIZES } from '../../../src/storage/blocks/block-indexes/run-sizes.js';

/** Gives the index of a short shared log several runs, levels, pages and chunks, until the test ends. */
export function useSmallRuns(): void {
  const usual = { ...RUN_SIZES };
  Object.assign(RUN_SIZES, { entries: 8, blocks: 12, merged: 3, pagePostings: 4, chunkBytes: 200 });
  onTestFinished(() => void Object.assign(RUN_SIZES, usual));
}
