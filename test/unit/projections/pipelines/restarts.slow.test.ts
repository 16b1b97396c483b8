// Hidden state across the restarts of a store.
import { openStore, type Projection } from 'memoir';
import { pipeline } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { events, keyed, seeded, tables, totalsOf, unseeded, users } from '../../../support/stores/payment-pipelines.js';
import { unverified } from '../../../support/projections/verification.js';

const failed = { code: 'ProjectionFailed', reason: 'HiddenState' };

function inFolder() {
  const dir = testFolder();
  return () => fileLog({ dir, fsync: 'never', segmentBytes: 512 });
}

function inBlocks() {
  const medium = new BlockMedium();
  return () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test' });
}

function opener(log: () => unknown) {
  return async (totals: Projection, more: object = {}) => {
    const options = { tables: { users }, events, retain: 'all', onError() {}, ...more } as const;
    const store = await openStore({
      ...options,
      projections: [totals as ReturnType<typeof totalsOf>],
      log: log() as ReturnType<typeof fileLog>,
    });
    const pay = (sum: number) => store.transact((tx) => tx.emit('Paid', { user: 'ada', sum }));
    const sum = () => store.now().totals.get('ada')?.sum;
    return { store, pay, sum, [Symbol.asyncDispose]: () => store.close() };
  };
}

describe.each([
  ['a folder', inFolder],
  ['a shared log', inBlocks],
])('on %s', (_, newLog) => {
  it('the first transaction after a restart fails for hidden state, and the right rows stay readable', async () => {
    const open = opener(newLog());
    for (const sum of [3, 4, 4]) {
      await using one = await open(totalsOf(unseeded));
      if (sum === 3) await one.pay(sum);
      else await expect(one.pay(sum)).rejects.toMatchObject(failed);
      expect(one.sum()).toBe(3);
    }
  });

  it('a pipeline that caches its rows passes after each restart', async () => {
    const open = opener(newLog());
    for (const expected of [3, 6, 9]) {
      await using one = await open(totalsOf(seeded));
      for (const sum of [1, 2]) await one.pay(sum);
      expect(one.sum()).toBe(expected);
    }
  });

  /** Commits the wrong total 4, and finds the state in a transaction, after which no other one commits. */
  async function withFinding() {
    const open = opener(newLog());
    for (const sum of [3, 4]) {
      await using one = await unverified(() => open(totalsOf(unseeded)));
      await one.pay(sum);
      if (sum === 4) await expect(one.pay(5)).rejects.toMatchObject(failed);
    }
    return open;
  }

  it('a store does not open with rows that hidden state has spoiled', async () => {
    const open = await withFinding();
    await expect(open(totalsOf(unseeded))).rejects.toMatchObject(failed);
  });

  it.each([
    ['a corrected pipeline', totalsOf(keyed)],
    ['a new version', pipeline({ name: 'totals', version: 2, sources: { users }, events, tables, pipe: keyed })],
  ])('%s corrects the wrong rows', async (_case, corrected) => {
    const open = await withFinding();
    for (const expected of [8, 9]) {
      await using one = await open(corrected);
      await one.pay(1);
      expect(one.sum()).toBe(expected);
    }
  });
});
