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
  /** The name of its stream. */
  readonly stream: string;
  bytes: number;
}

interface CacheParts {
  readonly retained: RetainedLog;
  readonly committer: Committer;
  readonly settings: { readonly releases: { readonly version: number } | undefined };
}

/** A shorter stream is folded about as fast as its state is found. */
const EVENTS_MIN = 4;
/** A state of this size is copied faster than the shortest stream is folded. */
const SMALL_STATE_BYTES = 2 ** 10;
/** Copying this many bytes of a state takes about a tenth as long as reading an event. */
const BYTES_PER_EVENT = 4;
/** Before rules version 3, no state of a shorter stream was kept, and small states had no allowance. */
const OLDER_EVENTS_MIN = 64;
/** A program may create its decider for each call. After this many, states are kept from a decider's second call on. */
const NEW_DECIDERS_MAX = 100;
/** The number of deciders that are remembered for one `evolve`. */
const VARIANTS_MAX = 16;
/** The estimated memory of an empty group of entries, in bytes. */
const GROUP_BYTES = 250;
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
  #young = new Entries();
  #old = new Entries();
  /** The size of the young generation when the heap was last checked. */
  #checkedBytes = -Infinity;
  #isCurrent: (() => boolean) | undefined;

  constructor(parts: CacheParts) {
    this.parts = parts;
    parts.retained.usage.register('deciderStates', {
      bytes: () => this.#young.bytes + this.#old.bytes,
      release: () => this.clear(),
    });
  }

  /**
   * The size of the largest state that is worth keeping for a stream with this number of events. The old entries of a
   * state machine keep their limits, because the outcome of an `evolve` that is not pure depends on them.
   */
  stateBytesMax(length: number, rulesVersion: number): number {
    const bytes = BYTES_PER_EVENT * length;
    if (rulesVersion < 3) return length < OLDER_EVENTS_MIN ? 0 : Math.min(bytes, generationBytes() / 2);
    return length < EVENTS_MIN ? 0 : Math.min(Math.max(SMALL_STATE_BYTES, bytes), generationBytes() / 2);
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
    for (const name of Object.keys(by)) if (name !== 'decide') parts.push(name, by[name as keyof Evolver]);
    const variants = this.#deciders.getOrInsertComputed(isPlainObject(by) ? by.evolve : by, () => []);
    const known = variants.find(
      (one) => one.parts.length === parts.length && one.parts.every((part, i) => Object.is(part, parts[i])),
    );
    if (known !== undefined) return known.id;
    const id = ++this.#deciderCount;
    if (variants.unshift({ id, parts }) > VARIANTS_MAX) variants.pop();
    return id <= NEW_DECIDERS_MAX ? id : undefined;
  }

  get(group: number, stream: string): Entry | undefined {
    if (this.#isCurrent?.() !== true) {
      this.clear();
      this.#isCurrent = this.watchHistory();
    }
    const young = this.#young.get(group, stream);
    if (young !== undefined) return young;
    const old = this.#old.get(group, stream);
    if (old !== undefined) this.set(group, old);
    return old;
  }

  set(group: number, entry: Entry): void {
    this.delete(group, entry.stream);
    if (this.#young.bytes + GROUP_BYTES + entry.bytes > generationBytes()) this.#beginGeneration(this.#young);
    this.#young.set(group, entry);
    if (this.#young.bytes < this.#checkedBytes + CHECK_BYTES) return;
    this.#checkedBytes = this.#young.bytes;
    // After the transaction: the check may start a timer, which the purity guard would blame on the command.
    void detached(() => Promise.resolve().then(this.parts.retained.usage.beforeCaching));
  }

  delete(group: number, stream: string): void {
    this.#young.delete(group, stream);
    this.#old.delete(group, stream);
  }

  clear(): void {
    this.#beginGeneration(new Entries());
  }

  #beginGeneration(old: Entries): void {
    this.#old = old;
    this.#young = new Entries();
    this.#checkedBytes = -Infinity;
  }
}

/** Entries by a group and a stream. A key that joined both would have to be built and hashed for each decision. */
export class Entries {
  bytes = 0;
  readonly #groups = new Map<number, Map<string, Entry>>();

  get(group: number, stream: string): Entry | undefined {
    return this.#groups.get(group)?.get(stream);
  }

  /** Call `delete` first, so that the size of an earlier entry no longer counts. */
  set(group: number, entry: Entry): void {
    let entries = this.#groups.get(group);
    if (entries === undefined) {
      this.#groups.set(group, (entries = new Map()));
      this.bytes += GROUP_BYTES;
    }
    entries.set(entry.stream, entry);
    this.bytes += entry.bytes;
  }

  delete(group: number, stream: string): void {
    const entries = this.#groups.get(group);
    this.bytes -= entries?.get(stream)?.bytes ?? 0;
    entries?.delete(stream);
  }
}
