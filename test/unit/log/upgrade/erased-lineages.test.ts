import { expect, it } from 'vitest';

import { lineageAfterCrash } from '../../../../src/log/lineage.js';
import { ErasedLineages } from '../../../../src/log/upgrade/erased-lineages.js';
import { recoverySequences } from '../../../../src/log/system-catalog/recoveries.js';

const FIRST = 'jobs.example';
const lineageOf = (digit: number) => lineageAfterCrash(FIRST, String(digit).repeat(32));

/** A recovery at offset 5, an erasure after 10, a recovery at 20, and an erasure after 30. */
const settings = new Map(
  Object.entries({
    [`memoir.setting.erased-lineage.${lineageOf(4)}.${lineageOf(3)}`]: 30,
    ...recoverySequences(lineageOf(2), 20),
    [`memoir.setting.erased-lineage.${lineageOf(2)}.${FIRST}`]: 10,
    ...recoverySequences(lineageOf(1), 5),
  }),
);
const erasedIn = (lineage: string) => new ErasedLineages({ log: { lineage }, metadata: { settings } });

it('accepts the positions of an erased lineage up to the next recovery, and none of a recovered one', () => {
  const erased = erasedIn(lineageOf(4));
  expect([10, 20, 21].map((offset) => erased.has({ lineage: FIRST, offset }))).toEqual([true, true, false]);
  expect([1, 2, 3].map((digit) => erased.has({ lineage: lineageOf(digit), offset: 1 }))).toEqual([false, false, true]);
});

it('gives a batch the first erased lineage that had it', () => {
  const lineages = [1, 10, 11, 30, 31].map((offset) => erasedIn(lineageOf(4)).idLineageOf(offset));
  expect(lineages).toEqual([FIRST, FIRST, lineageOf(3), lineageOf(3), undefined]);
});

it('ignores the records that a restored backup has inherited', () => {
  const restored = erasedIn('c0b1ed00'.repeat(4));
  expect([restored.has({ lineage: FIRST, offset: 1 }), restored.idLineageOf(1)]).toEqual([false, undefined]);
});
