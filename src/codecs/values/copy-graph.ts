import { isPlainObject } from './plain-data.js';
import { isDate } from './is-date.js';

/** Objects that a copy shares with the original. */
export interface SharedObjects {
  readonly has: (value: object) => boolean;
  /** An earlier copy of a similar value. The objects that it shares are recognised without `has`. */
  readonly earlier: unknown;
}

/**
 * Copies a value that has not been validated, such as options or the result of a query, at any depth and with cycles:
 * plain objects, arrays, Maps, Sets, Dates and bytes. Functions and instances of other classes stay as they are.
 */
export function copyGraph<A>(value: A, shared?: SharedObjects): A {
  return isReference(value) ? (new GraphCopier(shared?.has).copy(value, shared?.earlier) as A) : value;
}

type Container = unknown[] | Map<unknown, unknown> | Set<unknown> | Record<string, unknown>;

class GraphCopier {
  readonly #isShared: SharedObjects['has'] | undefined;
  /** Maps originals to copies. Allocated at the second container, because most values have only one. */
  #copies: Map<object, Container> | undefined;
  #root: readonly [original: object, copy: Container] | undefined;
  /** Shallow copies whose items are still the originals, each with its counterpart in the earlier copy. */
  readonly #pending: (readonly [Container, unknown])[] = [];

  constructor(isShared: SharedObjects['has'] | undefined) {
    this.#isShared = isShared;
  }

  copy(value: object, earlier: unknown): unknown {
    const copy = this.#begin(value, earlier);
    for (let next = this.#pending.pop(); next !== undefined; next = this.#pending.pop()) this.#copyItems(...next);
    return copy;
  }

  /** Returns the copy of a value, whose items may be filled in later. */
  #begin(value: unknown, earlier?: unknown): unknown {
    if (!isReference(value) || value === earlier) return value;
    if (isDate(value)) return new Date(value);
    if (value instanceof Uint8Array) return new Uint8Array(value);
    if (isPlainObject(value)) {
      if (this.#isShared?.(value) === true) return value;
      // Fast path: most objects are flat, and a flat object cannot be part of a cycle.
      if (isFlat(value)) return { ...value };
    }
    const known = this.#root?.[0] === value ? this.#root[1] : this.#copies?.get(value);
    if (known !== undefined) return known;
    const copy = shallowCopy(value);
    if (copy === undefined) return value;
    if (this.#root === undefined) this.#root = [value, copy];
    else {
      this.#copies ??= new Map();
      this.#copies.set(value, copy);
    }
    this.#pending.push([copy, earlier]);
    return copy;
  }

  #copyItems(copy: Container, earlier: unknown): void {
    if (Array.isArray(copy)) return this.#copyElements(copy, Array.isArray(earlier) ? earlier : []);
    if (copy instanceof Map || copy instanceof Set) {
      const entries = [...copy.entries()];
      copy.clear();
      for (const [key, item] of entries) {
        if (copy instanceof Set) copy.add(this.#begin(item));
        else copy.set(this.#begin(key), this.#begin(item));
      }
      return;
    }
    const before = isPlainObject(earlier) ? earlier : undefined;
    for (const name of Object.keys(copy)) copy[name] = this.#begin(copy[name], before?.[name]);
  }

  #copyElements(copy: unknown[], earlier: readonly unknown[]): void {
    for (let i = 0; i < copy.length; i++) {
      const item = copy[i];
      // Also check the neighbours in the earlier list, because an insertion or a deletion shifts rows by one.
      if (!isReference(item) || isAt(earlier, i, item) || isAt(earlier, i + 1, item) || isAt(earlier, i - 1, item))
        continue;
      copy[i] = this.#begin(item, earlier[i]);
    }
  }
}

function isReference(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** True if `list[i]` is `item`. Checks the bounds first, because out-of-bounds reads are slow in V8. */
function isAt(list: readonly unknown[], i: number, item: object): boolean {
  return i >= 0 && i < list.length && list[i] === item;
}

function isFlat(value: Readonly<Record<string, unknown>>): boolean {
  for (const name in value) if (isReference(value[name])) return false;
  return true;
}

/** Undefined for an instance of another class. */
function shallowCopy(value: object): Container | undefined {
  if (Array.isArray(value)) return value.slice() as unknown[];
  if (value instanceof Map) return new Map(value);
  if (value instanceof Set) return new Set(value);
  return isPlainObject(value) ? { ...value } : undefined;
}
