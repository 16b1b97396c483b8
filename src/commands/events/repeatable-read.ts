/**
 * A read that begins again each time it is iterated. An object literal would do the same, but V8 defines a function
 * under a computed key in its runtime, which takes as long as reading an event.
 */
export class RepeatableRead<A> implements Iterable<A> {
  readonly #begin: () => Iterator<A>;

  constructor(begin: () => Iterator<A>) {
    this.#begin = begin;
  }

  [Symbol.iterator](): Iterator<A> {
    return this.#begin();
  }
}
