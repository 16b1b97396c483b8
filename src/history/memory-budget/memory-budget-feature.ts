import { MemoryBudget } from './memory-budget.js';
import { pastStateBytes, stateBytesOf } from './memory-estimate.js';
import type { BudgetParts } from './store-window.js';

/** A store is charged in steps of `stepBytes`, so that small ones cost nothing. Tests replace both. */
export const shared = { budget: /* @__PURE__ */ new MemoryBudget(), stepBytes: 2 ** 17 };

/** A store that opens with this many bytes of state joins the budget before it is written to. */
const LOADED_BYTES_MIN = 2 ** 20;

/** Charges the batches of a store to the budget. */
export function addMemoryBudget(parts: BudgetParts): void {
  const { retention, feed } = parts;
  const { budget, stepBytes } = shared;
  const { versions } = retention;
  const { usage } = parts.retained;
  registerUses(parts);
  usage.beforeCaching = () => budget.beforeCaching(usage);
  let charged = versions.totalMemory;
  retention.onTrim.add(() => {
    const bytes = versions.totalMemory - charged;
    if (bytes < stepBytes || feed.closed) return;
    charged += bytes;
    budget.charge(parts, bytes);
  });
  const onLoaded = (): void => {
    charged = versions.totalMemory;
    const stateBytes = stateBytesOf(parts);
    if (stateBytes >= LOADED_BYTES_MIN) budget.charge(parts, stateBytes);
  };
  feed.add({ reset: onLoaded, end: () => budget.stores.delete(parts) });
}

function registerUses({ retained: { usage }, reconstruction, metadata, settings }: BudgetParts): void {
  usage.register('pastStates', {
    bytes: () => pastStateBytes(reconstruction),
    release: () => reconstruction.dropCaches(),
  });
  usage.register('checkpoints', { bytes: () => reconstruction.checkpoints.bytes });
  usage.register('transactionIds', { bytes: () => metadata.idBytes });
  usage.register('metadata', { bytes: () => metadata.otherBytes + settings.skippedEvents.bytes });
}
