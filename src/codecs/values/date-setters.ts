import { fieldMap } from '../../platform/collections/field-map.js';
import { platform } from '../../platform/platform.js';

/** Giving a Date its setters takes about 10 µs, so this limits the cost to a few percent of a busy process. */
const ROWS_PER_PERIOD = 256;
const PERIOD_MS = 100;

let period = 0;
let count = 0;

const listeners = /* @__PURE__ */ fieldMap<Date, () => void>();

/** Not enumerable, so that comparisons and copies do not see them. */
let setters: PropertyDescriptorMap | undefined;

/** Calls a function after each setter of this Date. The first listener stays. */
export function afterSetters(date: Date, listener: () => void): void {
  if (listeners.get(date) !== undefined || !Object.isExtensible(date)) return;
  listeners.set(date, listener);
  setters ??= Object.fromEntries(
    Object.getOwnPropertyNames(Date.prototype)
      .filter((name) => name.startsWith('set'))
      .map((name) => [name, { value: reporting(name), writable: true, configurable: true }]),
  );
  Object.defineProperties(date, setters);
}

/** Counts a row whose Dates are to get setters. False if too many just did. */
export function isWithinLimit(): boolean {
  const now = Math.floor(platform.elapsed() / PERIOD_MS);
  if (now !== period) count = 0;
  period = now;
  return count++ < ROWS_PER_PERIOD;
}

function reporting(name: string): (this: Date, ...values: number[]) => number {
  return function (...values) {
    const time = Date.prototype[name as 'setTime'].apply(this, values as [number]);
    listeners.get(this)?.();
    return time;
  };
}
