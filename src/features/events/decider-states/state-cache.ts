import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { RetainedLog } from '../../../log/history/retained-log.js';
import { detached } from '../../../platform/async/async-context.js';
import { heap, HEAP_SHARE } from '../../../platform/runtime/heap.js';
import type { Committer } from '../../../txn/commit/committer.js';

/** What computes the state of a stream. */
export interface Evolver {
  readonly initialState: () => unknown;
  readonly evolve: (state: never, event: never) => unknown;
}

export interface Entry {
  bytes: number;
}

interface CacheParts {
  readonly retained: RetainedLog;
  readonly committer: Committer;
  readonly settings: { readonly releases: { readonly version: number } | undefined };
}

/** A shorter stream is folded about as fast as its state is found. */
const EVENTS_MIN = 64;
/** Copying this many bytes of a state takes about a tenth as long as reading an event. */
const BYTES_PER_EVENT = 4;
/** A program may create its decider for each call. After this many, states are kept from a decider's second call on. */
const NEW_DECIDERS_MAX = 100;
/** The number of deciders that are remembered for one `evolve`. */
const VARIANTS_MAX = 16;
/** The heap is checked whenever the cache has grown by this many bytes. */
const CHECK_BYTES = 2 ** 17;

const generationBytes = (): number => Math.min(2 ** 25, (HEAP_SHARE * heap.limit) / 2);

/**
 * The recent states of a store's deciders, in two generations. An entry that is used moves to the young one. When that
 * is full, it replaces the old one.
 */
export class StateCache {
  readonly parts: CacheParts;
  readonly #deciders = new WeakMap<object, { readonly id: number; readonly parts: readonly unknown[] }[]>();
  #deciderCount = 0;
  #young = new Generation();
  #old = new Generation();
  #isCurrent: (() => boolean) | undefined;

  constructor(parts: CacheParts) {
    this.parts = parts;
    parts.retained.usage.register('deciderStates', {
      bytes: () => this.#young.bytes + this.#old.bytes,
      release: () => this.clear(),
    });
  }

  /** The size of the largest state that is worth keeping for a stream with this number of events. */
  stateBytesMax(length: number): number {
    return length < EVENTS_MIN ? 0 : Math.min(BYTES_PER_EVENT * length, generationBytes() / 2);
  }

  /** Returns a function that is true until a restore, an erasure or a release may have changed the logged events. */
  watchHistory(): () => boolean {
    const { retained, settings } = this.parts;
    const stamp = retained.stamp();
    const version = settings.releases?.version;
    return () => stamp.isValid && settings.releases?.version === version;
  }

  /**
   * Deciders have the same id if only `decide` differs. Their other fields count, since `evolve` may read `this`.
   * Undefined if the decider's states should not be kept yet.
   */
  idOf(by: Evolver): number | undefined {
    const parts: unknown[] = [by.evolve, by.initialState];
    for (const [name, value] of Object.entries(by)) if (name !== 'decide') parts.push(name, value);
    const variants = this.#deciders.getOrInsertComputed(isPlainObject(by) ? by.evolve : by, () => []);
    const known = variants.find(
      (one) => one.parts.length === parts.length && one.parts.every((part, i) => Object.is(part, parts[i])),
    );
    if (known !== undefined) return known.id;
    const id = ++this.#deciderCount;
    if (variants.unshift({ id, parts }) > VARIANTS_MAX) variants.pop();
    return id <= NEW_DECIDERS_MAX ? id : undefined;
  }

  get(key: string): Entry | undefined {
    if (this.#isCurrent?.() !== true) {
      this.clear();
      this.#isCurrent = this.watchHistory();
    }
    const old = this.#old.get(key);
    if (old !== undefined) this.set(key, old);
    return this.#young.get(key);
  }

  set(key: string, entry: Entry): void {
    this.delete(key);
    if (this.#young.bytes + entry.bytes > generationBytes()) {
      this.#old = this.#young;
      this.#young = new Generation();
    }
    this.#young.set(key, entry);
    this.#young.bytes += entry.bytes;
    if (this.#young.bytes < this.#young.checkedBytes + CHECK_BYTES) return;
    this.#young.checkedBytes = this.#young.bytes;
    // After the transaction: the check may start a timer, which the purity guard would blame on the command.
    void detached(() => Promise.resolve().then(this.parts.retained.usage.beforeCaching));
  }

  delete(key: string): void {
    for (const generation of [this.#young, this.#old]) {
      generation.bytes -= generation.get(key)?.bytes ?? 0;
      generation.delete(key);
    }
  }

  clear(): void {
    this.#young = new Generation();
    this.#old = new Generation();
  }
}

class Generation extends Map<string, Entry> {
  bytes = 0;
  checkedBytes = -Infinity;
}
