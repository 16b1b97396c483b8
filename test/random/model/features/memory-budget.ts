// The budget evicts nearly all batches of a folder's default window, and empties the caches of any store, after writes
// and in the middle of reads. No answer may change.
import { shared } from '../../../../src/history/memory-budget/memory-budget-feature.js';
import { MemoryBudget } from '../../../../src/history/memory-budget/memory-budget.js';
import { shrinkWindow, windowKind } from '../../../../src/history/memory-budget/store-window.js';
import { feature } from '../harness/feature.js';
import { ON_A_LOG } from '../harness/kinds.js';

const usual = { ...shared };

export const memoryBudget = feature({
  name: 'memory budget',
  kinds: ON_A_LOG,
  settings: (random) => random.pick([0, 2000]),
  start(_, tookEffect, bytes) {
    const budget = new MemoryBudget();
    let calls = 0;
    // Not at each call, so that reads also find what others have cached.
    budget.beforeCaching = (usage) => {
      if (++calls % 3 !== 0) return;
      const before = JSON.stringify(usage.bytes());
      usage.release();
      if (JSON.stringify(usage.bytes()) !== before) tookEffect();
    };
    budget.charge = (store) => {
      budget.beforeCaching(store.retained.usage);
      if (windowKind(store) === 'cache' && shrinkWindow(store, bytes)) tookEffect();
      // It is spared, which counts as crossing the feature that has set `keep`.
      if (windowKind(store) === 'fixed') tookEffect();
    };
    return {
      options() {
        Object.assign(shared, { budget, stepBytes: 1 });
        return {};
      },
      onClosed: () => void Object.assign(shared, usual),
    };
  },
});
