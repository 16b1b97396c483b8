// A process can hold several copies of memoir: Next.js, for example, bundles one for pages and one for route handlers.
// Each copy has its own classes and module state. They find each other's by registered symbols.

/**
 * Makes `instanceof` of a class true for the instances that another copy of memoir has created, too. For a subclass,
 * `instanceof` still follows the prototype chain.
 *
 * @param name the same in all copies, unlike the name of the class, which a minifier changes
 */
export function recognizeAcrossCopies(base: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`memoir.${name}`);
  function hasInstance(this: unknown, value: unknown): boolean {
    if (this !== base) return Function.prototype[Symbol.hasInstance].call(this, value);
    return typeof value === 'object' && value !== null && brand in (Reflect.getPrototypeOf(value) ?? {});
  }
  Object.defineProperty(base.prototype, brand, { value: true });
  Object.defineProperty(base, Symbol.hasInstance, { value: hasInstance });
}

/** The `WeakMap` that all copies of memoir have under this name. */
export function sharedWeakMap<K extends object, V>(name: string): WeakMap<K, V> {
  const maps = globalThis as Record<symbol, WeakMap<K, V> | undefined>;
  return (maps[Symbol.for(`memoir.${name}`)] ??= new WeakMap());
}
