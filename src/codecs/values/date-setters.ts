const listeners = new WeakMap<Date, () => void>();

/** Not enumerable, so that comparisons and copies do not see them. */
let setters: PropertyDescriptorMap | undefined;

/** Calls a function whenever a setter of this Date has been called. A Date keeps its first listener. */
export function afterSetters(date: Date, listener: () => void): void {
  if (listeners.has(date) || !Object.isExtensible(date)) return;
  listeners.set(date, listener);
  setters ??= Object.fromEntries(
    Object.getOwnPropertyNames(Date.prototype)
      .filter((name) => name.startsWith('set'))
      .map((name) => [name, { value: reporting(name), writable: true, configurable: true }]),
  );
  Object.defineProperties(date, setters);
}

function reporting(name: string): (this: Date, ...values: number[]) => number {
  return function (...values) {
    const time = Date.prototype[name as 'setTime'].apply(this, values as [number]);
    listeners.get(this)?.();
    return time;
  };
}
