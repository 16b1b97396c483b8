/** An insertion-ordered set with fast access to the item with the lowest offset. Offsets must not change. */
export class OffsetHeap<A extends { readonly offset: number }> {
  /** A binary heap, and the position of each item in it. */
  readonly #heap: A[] = [];
  readonly #positions = new Map<A, number>();

  get oldest(): A | undefined {
    return this.#heap[0];
  }

  [Symbol.iterator](): IterableIterator<A> {
    return this.#positions.keys();
  }

  add(item: A): void {
    this.#place(item, this.#heap.length);
  }

  delete(item: A): void {
    const position = this.#positions.get(item);
    if (position === undefined) return;
    this.#positions.delete(item);
    const last = this.#heap.pop()!;
    if (last !== item) this.#place(last, position);
  }

  clear(): void {
    this.#heap.length = 0;
    this.#positions.clear();
  }

  /** Places an item in the vacant position `free`, and sifts it up or down to restore the heap order. */
  #place(item: A, free: number): void {
    const heap = this.#heap;
    let at = free;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (heap[parent]!.offset <= item.offset) break;
      this.#put(heap[parent]!, at);
      at = parent;
    }
    // Sift down only if the item has not moved up.
    while (at >= free && 2 * at + 1 < heap.length) {
      let child = 2 * at + 1;
      if (child + 1 < heap.length && heap[child + 1]!.offset < heap[child]!.offset) child++;
      if (heap[child]!.offset >= item.offset) break;
      this.#put(heap[child]!, at);
      at = child;
    }
    this.#put(item, at);
  }

  #put(item: A, at: number): void {
    this.#heap[at] = item;
    this.#positions.set(item, at);
  }
}
