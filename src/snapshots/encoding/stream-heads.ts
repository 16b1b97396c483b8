// The last position of each event stream. A store can have millions of streams, so it has only one map of them all.

/** V8's memory overhead for a map entry and its name, without the characters, in bytes. */
const HEAD_BYTES = 64;

/** Entries of batches that have become durable are not removed before there are this many entries. */
const TRIMMED_MIN = 1024;

/** The last position of each event stream, counting only committed batches. */
export class CommittedHeads {
  #positions: ReadonlyMap<string, number> = new Map();
  /** The same map as `#positions`. Undefined while that map is shared, and must be copied before a write. */
  #writable: Map<string, number> | undefined;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** Valid until the next change. */
  get all(): ReadonlyMap<string, number> {
    return this.#positions;
  }

  get(stream: string): number | undefined {
    return this.#positions.get(stream);
  }

  /** @param position undefined to forget the stream */
  set(stream: string, position: number | undefined): void {
    const positions = (this.#writable ??= new Map(this.#positions));
    const { size } = positions;
    if (position === undefined) positions.delete(stream);
    else positions.set(stream, position);
    this.#positions = positions;
    this.#bytes += (positions.size - size) * (HEAD_BYTES + stream.length);
  }

  /** @param positions must not change any more */
  reset(positions: ReadonlyMap<string, number>): void {
    this.#positions = positions;
    this.#writable = undefined;
    this.#bytes = 0;
    for (const stream of positions.keys()) this.#bytes += HEAD_BYTES + stream.length;
  }

  /** Returns a copy-on-write snapshot of the stream positions. */
  capture(): ReadonlyMap<string, number> {
    this.#writable = undefined;
    return this.#positions;
  }
}

/** The heads that transactions see: what pending batches have changed, laid over the committed heads. */
export class PendingHeads {
  readonly #committed: CommittedHeads;
  readonly #committedOffset: () => number;
  readonly #changed = new Map<string, { readonly position: number | undefined; readonly offset: number }>();
  #trimAt = TRIMMED_MIN;

  constructor(committed: CommittedHeads, committedOffset: () => number) {
    this.#committed = committed;
    this.#committedOffset = committedOffset;
  }

  get(stream: string): number | undefined {
    const change = this.#changed.get(stream);
    const isPending = change !== undefined && change.offset > this.#committedOffset();
    return isPending ? change.position : this.#committed.get(stream);
  }

  /** @param position undefined if the batch at the offset forgets the stream */
  set(stream: string, position: number | undefined, offset: number): void {
    this.#changed.set(stream, { position, offset });
    if (this.#changed.size >= this.#trimAt) this.trim();
  }

  /** Removes the changes that are committed by now. */
  trim(): void {
    const committed = this.#committedOffset();
    for (const [stream, { offset }] of this.#changed) if (offset <= committed) this.#changed.delete(stream);
    this.#trimAt = 2 * this.#changed.size + TRIMMED_MIN;
  }

  reset(): void {
    this.#changed.clear();
    this.#trimAt = TRIMMED_MIN;
  }
}
