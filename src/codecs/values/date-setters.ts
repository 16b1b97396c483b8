import { fieldMap } from '../../platform/collections/field-map.js';
import { platform } from '../../platform/platform.js';

/** Rate-limits the hooking of Date setters, at about 10 µs per Date, to a few percent of a busy process. */
const ROWS_PER_PERIOD = 256;
const PERIOD_MS = 100;

let period = 0;
let count = 0;

const listeners = /* @__PURE__ */ fieldMap<Date, () => void>();

/** The hooked setters. They are not enumerable, so that comparisons and copies ignore them. */
let setters: PropertyDescriptorMap | undefined;

/** Hooks a Date's setters to call `listener` afterwards. Does nothing if the Date already has a listener. */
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

/** Counts a row against the rate limit for hooking Date setters. Returns false if the limit is exceeded. */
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
