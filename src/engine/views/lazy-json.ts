import { MemoirError } from '../../platform/errors.js';

/** What `JSON.stringify` makes of a lazy read of rows or events. Before version 2 of the outcome rules, it is `{}`. */
export function lazyAsJson(items: Iterable<unknown>, rulesVersion = Infinity): object {
  return rulesVersion >= 2 ? [...items] : {};
}

/** A lazy read that `JSON.stringify` turns into its items. */
export class LazyItems<A> implements Iterable<A> {
  readonly #items: Iterable<A>;
  readonly #rulesVersion: number | undefined;

  constructor(items: Iterable<A>, rulesVersion?: number) {
    this.#items = items;
    this.#rulesVersion = rulesVersion;
  }

  [Symbol.iterator](): Iterator<A> {
    return this.#items[Symbol.iterator]();
  }

  toJSON(): object {
    return lazyAsJson(this.#items, this.#rulesVersion);
  }
}

/** The `toJSON` of an asynchronous read, which would otherwise silently become `{}`. @throws `LazyResult` */
export function refuseJson(): never {
  throw new MemoirError('LazyResult', 'this read is asynchronous: collect it with `await Array.fromAsync(…)`');
}
