/** The memory of the entry of a stream, in bytes. */
const STREAM_BYTES = 270;

/** Tracks the events that were skipped while reading the log, because this release does not define their types. */
export class SkippedEvents {
  /** The position of the last skipped event, by stream and by the id of the event type. */
  readonly #streams = new Map<string, Map<string, number>>();
  readonly #inherited: SkippedEvents | undefined;

  /** @param inherited the skipped events of the store through which this store reads old batches */
  constructor(inherited?: SkippedEvents) {
    this.#inherited = inherited;
  }

  get bytes(): number {
    return STREAM_BYTES * this.#streams.size;
  }

  add(stream: string, position: number, id: string): void {
    const types = this.#streams.get(stream) ?? new Map<string, number>();
    this.#streams.set(stream, types.set(id, Math.max(position, types.get(id) ?? 0)));
  }

  /** The type ids of a stream's skipped events at or after the position `from`. */
  typesIn(stream: string, from: number): readonly string[] {
    const own = [...(this.#streams.get(stream) ?? [])].filter(([, last]) => last >= from).map(([id]) => id);
    return [...own, ...(this.#inherited?.typesIn(stream, from) ?? [])];
  }

  /** Forgets streams that were erased or replaced. */
  forget(isGone: (stream: string) => boolean): void {
    for (const stream of this.#streams.keys()) if (isGone(stream)) this.#streams.delete(stream);
  }
}
