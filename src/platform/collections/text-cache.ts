/**
 * A process-wide LRU cache for the results of a pure function, keyed by a string that encodes its whole input. Values
 * must never change, and must not refer to a store or to rows.
 * See src/tenants/README.md#shared-definitions.
 */
export class TextCache<V extends object> {
  /** The least recently used one first. */
  readonly #values = new Map<string, V>();
  readonly #lengthMax: number;
  #length = 0;

  /** @param lengthMax the limit on the total length of the keys, which is a proxy for the size of the values */
  constructor(lengthMax = 1 << 20) {
    this.#lengthMax = lengthMax;
  }

  /** The value of a key, which is created if it is missing. The newest value is kept even if it exceeds the limit. */
  get(key: string, create: () => V): V {
    const value = this.#values.get(key) ?? create();
    if (!this.#values.delete(key)) this.#length += key.length;
    for (const oldest of this.#values.keys()) {
      if (this.#length <= this.#lengthMax) break;
      this.#values.delete(oldest);
      this.#length -= oldest.length;
    }
    this.#values.set(key, value);
    return value;
  }
}
