import { expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/platform/errors.js';
import { SeededRandom } from '../../../../src/tools/testing/cluster/seeded-random.js';
import { blockStoreContract, blocksOf, bytesOf, fill, textOf } from '../../../support/logs/block-store-contract.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';

blockStoreContract('memory', () => {
  const media = new Map<string, BlockMedium>();
  return Promise.resolve({
    open(log) {
      if (!media.has(log)) media.set(log, new BlockMedium());
      return Promise.resolve(media.get(log)!.open());
    },
  });
});

it('keeps what several writers append, with faults from a seed', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = new SeededRandom(seed);
    const medium = new BlockMedium();
    const faults = { random: () => random.next(), lostAnswers: 0.2, lateAppends: 0.2, staleRanges: 0.5, delayMs: 0.5 };
    let unknown = 0;
    const write = async (writer: number): Promise<void> => {
      const store = medium.open(faults);
      for (let index = 1, count = 0; count < 10;) {
        const own = `${writer}: ${count}`;
        try {
          const stored = await store.append(index, bytesOf(own));
          if (stored === undefined || textOf(stored) === own) count++;
          index++;
        } catch (error) {
          expect((error as MemoirError).code).toBe('OutcomeUnknown');
          unknown++;
        }
      }
    };
    await Promise.all([1, 2, 3].map(write));
    const all = await blocksOf(medium.open().read(1, 30));
    for (const writer of [1, 2, 3])
      expect(all.filter((block) => block.startsWith(`${writer}`))).toEqual(
        Array.from({ length: 10 }, (_, count) => `${writer}: ${count}`),
      );
    expect(medium.last).toBe(30);
    expect(unknown).toBeGreaterThan(0);
  }
});

it('misses the newest blocks in stale ranges, and refuses blocks when it is full', async () => {
  const medium = new BlockMedium();
  const store = medium.open({ random: () => 0.5, staleRanges: 1 });
  await fill(store, 9);
  expect(store.isLinearizable).toBe(false);
  expect(await store.range()).toEqual({ first: 1, last: 7 });
  medium.isFull = true;
  await expect(store.append(10, bytesOf('one more'))).rejects.toMatchObject({ code: 'LogRefused' });
  await expect(store.put('a', bytesOf('value'))).rejects.toMatchObject({ code: 'LogRefused' });
});
