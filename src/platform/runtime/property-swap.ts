// Replaces functions of the host, such as `Math.random`, by stand-ins, and puts them back. The purity guard does that
// for each fold and each command.

import { generate, numbered } from './generated-code.js';

export type HostFunction = (this: unknown, ...args: unknown[]) => unknown;

/** Creates the stand-in for a function. */
export type Wrap = (original: HostFunction) => HostFunction;

export interface Swap {
  readonly replace: () => void;
  readonly restore: () => void;
}

/** A property whose function can be replaced by a stand-in. */
export class SwappedProperty {
  readonly holder: Record<string, unknown>;
  readonly key: string;
  /** The function that was last replaced, and its stand-in. Until then, a symbol that no property has. */
  original: unknown = Symbol();
  standIn: unknown = this.original;
  readonly #wrap: Wrap;

  constructor(holder: object, key: string, wrap: Wrap) {
    this.holder = holder as Record<string, unknown>;
    this.key = key;
    this.#wrap = wrap;
  }

  /** Replaces the property, unless it is read-only. */
  replace(): void {
    const { holder, key } = this;
    const found = holder[key];
    if (found !== this.original) {
      if (typeof found !== 'function' || Reflect.getOwnPropertyDescriptor(holder, key)?.writable !== true) return;
      this.original = found;
      this.standIn = standInFor(found as HostFunction, this.#wrap);
    }
    holder[key] = this.standIn;
  }

  /** Keeps a value that was assigned meanwhile, e.g. by fake timers. */
  restore(): void {
    if (this.holder[this.key] === this.standIn) this.holder[this.key] = this.original;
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
    (place, one) => `if (${place} === ${one}.original) ${place} = ${one}.standIn; else ${one}.replace();`,
  );
  const restore = forEach((place, one) => `if (${place} === ${one}.standIn) ${place} = ${one}.original;`);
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

/** By original, and by itself: a program may put a stand-in that it has kept into the place of the original. */
const standIns = new WeakMap<HostFunction, HostFunction>();

/** Two properties with the same function get the same stand-in, so that `date.constructor === Date` holds. */
export function standInFor(original: HostFunction, wrap: Wrap): HostFunction {
  const standIn = standIns.get(original) ?? wrap(original);
  standIns.set(original, standIn).set(standIn, standIn);
  return standIn;
}
