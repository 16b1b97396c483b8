/**
 * Flattens an async sequence of lists into their items. It is not an async generator, which would create three promises
 * per item, at a higher cost than reading a small item.
 */
export function flatten<A>(lists: AsyncGenerator<readonly A[], void, undefined>): AsyncIterableIterator<A, undefined> {
  return new FlatIterator(lists);
}

class FlatIterator<A> implements AsyncIterableIterator<A, undefined> {
  readonly #lists: AsyncGenerator<readonly A[], void, undefined>;
  #list: readonly A[] = [];
  #at = 0;
  /** The newest call that has to wait. Later calls wait for it, so that all are answered in order. */
  #waiting: Promise<unknown> | undefined;

  constructor(lists: AsyncGenerator<readonly A[], void, undefined>) {
    this.#lists = lists;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<IteratorResult<A, undefined>> {
    if (this.#waiting !== undefined || this.#at === this.#list.length) return this.#inTurn(() => this.#read());
    return Promise.resolve({ done: false, value: this.#list[this.#at++]! });
  }

  return(): Promise<IteratorResult<A, undefined>> {
    return this.#inTurn(async () => {
      this.#begin([]);
      await this.#lists.return();
      return { done: true, value: undefined };
    });
  }

  async #read(): Promise<IteratorResult<A, undefined>> {
    while (this.#at === this.#list.length) {
      const { done, value } = await this.#lists.next();
      this.#begin(done === true ? [] : value);
      if (done === true) return { done, value: undefined };
    }
    return { done: false, value: this.#list[this.#at++]! };
  }

  #begin(list: readonly A[]): void {
    this.#list = list;
    this.#at = 0;
  }

  #inTurn<B>(work: () => Promise<B>): Promise<B> {
    const turn = (this.#waiting?.then(work, work) ?? work()).finally(() => {
      if (this.#waiting === turn) this.#waiting = undefined;
    });
    this.#waiting = turn;
    return turn;
  }
}
