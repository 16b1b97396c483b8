/**
 * What grows with the history of a store, beside its state and its window.
 * src/log/README.md#counted-memory describes each.
 */
export type MemoryUse =
  | 'pastStates'
  | 'loadedStreams'
  | 'deciderStates'
  | 'logIndexes'
  | 'checkpoints'
  | 'transactionIds'
  | 'undoStacks'
  | 'metadata';

export interface MemoryHolder {
  /** An estimate. It must be cheap, since `stats` asks for it. */
  bytes(): number;
  /** Drops what can be read again. It can be called at any time, also during a read, and must change no answer. */
  release?(): void;
}

/** Every structure of a store whose size depends on the history registers here. */
export class MemoryUsage {
  readonly #holders = new Map<MemoryUse, MemoryHolder>();
  /** A read calls this before it adds to a cache, so that a process that only reads notices a full heap, too. */
  beforeCaching: () => void = () => undefined;

  /** Replaces the previous holder of this use. */
  register(use: MemoryUse, holder: MemoryHolder): void {
    this.#holders.set(use, holder);
  }

  bytes(): Partial<Record<MemoryUse, number>> {
    return Object.fromEntries(Array.from(this.#holders, ([use, holder]) => [use, holder.bytes()]));
  }

  release(): void {
    for (const holder of this.#holders.values()) holder.release?.();
  }
}
