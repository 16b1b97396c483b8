// The budget evicts nearly all batches of a folder's default window. No answer may change.
import { shared } from '../../../src/features/memory-budget/memory-budget-feature.js';
import { MemoryBudget } from '../../../src/features/memory-budget/memory-budget.js';
import { shrinkWindow, windowKind } from '../../../src/features/memory-budget/store-window.js';
import { feature } from '../harness/feature.js';
import { IN_FILES } from '../harness/kinds.js';

const usual = { ...shared };

export const memoryBudget = feature({
  name: 'memory budget',
  kinds: IN_FILES,
  settings: (random) => random.pick([0, 2000]),
  start(_, tookEffect, bytes) {
    const budget = new MemoryBudget();
    budget.charge = (store) => {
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
