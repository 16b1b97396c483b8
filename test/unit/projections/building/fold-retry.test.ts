import { expect, it } from 'vitest';

import { MemoirError } from '../../../../src/platform/errors.js';
import { retry } from '../../../../src/projections/building/fold-retry.js';

const failure = new MemoirError('ProjectionFailed', 'not yet');

it.each([
  [100, 12, [100, 200, 400, 800, 1600, 3200, 6400, 12_800, 25_600, 51_200, 60_000, 60_000]],
  [90_000, 3, [90_000, 90_000, 90_000]],
  [0, 2, [0, 0]],
])('doubles a first delay of %d ms up to a minute', (firstMs, times, delays) => {
  const policy = { times, firstMs, parkedMax: 1, onError: () => undefined };
  const fold = (): never => {
    throw failure;
  };
  expect([...retry(policy, failure, fold)]).toEqual(delays);
});
