// Replaces functions of the host, such as `Math.random`, by proxies, and puts them back. The purity guard does that for
// each entry of a state machine.

import { generate, numbered } from './generated-code.js';

export interface Swap {
  readonly replace: () => void;
  readonly restore: () => void;
}

/** A property whose function can be replaced by a proxy. */
export class SwappedProperty {
  readonly holder: Record<string, unknown>;
  readonly key: string;
  /** The function that was last replaced, and its proxy. Until then, a symbol that no property has as its value. */
  original: unknown = Symbol();
  proxy: unknown = this.original;
  readonly #traps: ProxyHandler<object>;

  constructor(holder: object, key: string, traps: ProxyHandler<object>) {
    this.holder = holder as Record<string, unknown>;
    this.key = key;
    this.#traps = traps;
  }

  /** Replaces the property, unless it is read-only. */
  replace(): void {
    const { holder, key } = this;
    const found = holder[key];
    if (found !== this.original) {
      if (typeof found !== 'function' || Reflect.getOwnPropertyDescriptor(holder, key)?.writable !== true) return;
      this.original = found;
      this.proxy = proxyFor(found, this.#traps);
    }
    holder[key] = this.proxy;
  }

  /** Keeps a value that was assigned meanwhile, e.g. by fake timers. */
  restore(): void {
    if (this.holder[this.key] === this.proxy) this.holder[this.key] = this.original;
  }
}

/**
 * Generates one function that replaces all the properties, and one that restores them. V8 assigns a global ten times as
 * fast by a constant name as by a variable one.
 */
export function swapOf(properties: readonly SwappedProperty[]): Swap {
  const forEach = (statement: (place: string, one: string) => string): string =>
    properties.map(({ key }, i) => statement(`holder${i}[${JSON.stringify(key)}]`, `property${i}`)).join('\n');
  const replace = forEach(
    (place, one) => `if (${place} === ${one}.original) ${place} = ${one}.proxy; else ${one}.replace();`,
  );
  const restore = forEach((place, one) => `if (${place} === ${one}.proxy) ${place} = ${one}.original;`);
  const holders = properties.map(({ holder }) => holder);
  const scope = { ...numbered('holder', holders), ...numbered('property', properties) };
  return (
    generate<Swap>(`{ replace() { ${replace} }, restore() { ${restore} } }`, scope) ?? {
      replace() {
        for (const one of properties) one.replace();
      },
      restore() {
        for (const one of properties) one.restore();
      },
    }
  );
}

const proxies = new WeakMap<object, object>();

/** Wraps a function in a proxy. Code may keep the proxy, so outside of a pure function it behaves like the original. */
export function proxyFor(original: object, traps: ProxyHandler<object>): object {
  let proxy = proxies.get(original);
  if (proxy === undefined) {
    proxy = new Proxy(original, traps);
    proxies.set(original, proxy);
  }
  return proxy;
}
