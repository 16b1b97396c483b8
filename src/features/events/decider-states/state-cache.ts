import { isPlainObject } from '../../../codecs/values/plain-data.js';
import type { RetainedLog } from '../../../log/history/retained-log.js';
import { detached } from '../../../platform/async/async-context.js';
import { getOrInsert } from '../../../platform/collections/maps.js';
import { heap, HEAP_SHARE } from '../../../platform/runtime/heap.js';
import type { Committer } from '../../../txn/commit/committer.js';

/** What computes the state of a stream. */
export interface Evolver {
  readonly initialState: () => unknown;
  readonly evolve: (state: never, event: never) => unknown;
}

/** The deciders that compute the same states. */
interface KnownDecider {
  readonly id: number;
  readonly parts: readonly unknown[];
}

export const NOT_COPYABLE = /* @__PURE__ */ Symbol('not copyable');

/** The state of a stream up to a position. No program has a reference to it. */
export interface KeptState {
  /** `NOT_COPYABLE` marks a stream whose last state could not be kept. */
  state: unknown;
  /** The same state, from a fold of its own; see `copyState`. */
  twin: unknown;
  bytes: number;
  /** The stream's first position that was not truncated. */
  readonly start: number;
  /** The log must have the batches from this one on, for a fold from the start to succeed. */
  firstOffset: number;
  /** The position and the offset of the last event in the state. */
  position: number;
  offset: number;
  /** The offset of that event in the tables of `streamsAsState`; undefined if it is not there. */
  storedOffset: number | undefined;
}

interface CacheParts {
  readonly retained: RetainedLog;
  readonly committer: Committer;
  readonly settings: { readonly releases: { readonly version: number } | undefined };
}

/** A program may create its decider for each call. After this many, states are kept from a decider's second call on. */
const NEW_DECIDERS_MAX = 100;
/** The number of deciders that are remembered for one `evolve`. */
const VARIANTS_MAX = 16;
/** The heap is checked whenever the cache has grown by this many bytes. */
const CHECK_BYTES = 2 ** 17;

/**
 * The recent states of a store's deciders, in two generations. A state that is used moves to the young one. When that
 * is full, it replaces the old one.
 */
export class StateCache {
  readonly parts: CacheParts;
  readonly #deciders = new WeakMap<object, KnownDecider[]>();
  #deciderCount = 0;
  #young = new Generation();
  #old = new Generation();
  #checkedBytes = -Infinity;
  #isCurrent: (() => boolean) | undefined;

  constructor(parts: CacheParts) {
    this.parts = parts;
    parts.retained.usage.register('deciderStates', {
      bytes: () => this.#young.bytes + this.#old.bytes,
      release: () => this.clear(),
    });
  }

  /** The size of a generation. */
  get bytesMax(): number {
    return Math.min(2 ** 25, (HEAP_SHARE * heap.limit) / 2);
  }

  /** Returns a function that is true until a restore, an erasure or a release may have changed the logged events. */
  watchHistory(): () => boolean {
    const { retained, settings } = this.parts;
    const stamp = retained.stamp();
    const version = settings.releases?.version;
    return () => stamp.isValid && settings.releases?.version === version;
  }

  /**
   * The id of a decider; undefined if its state should not be kept. Deciders are the same if only `decide` differs.
   * Their other fields count, since `evolve` may read `this`.
   */
  idOf(by: Evolver): number | undefined {
    const parts: unknown[] = [by.evolve, by.initialState];
    for (const [name, value] of Object.entries(by)) if (name !== 'decide') parts.push(name, value);
    const variants = getOrInsert(this.#deciders, isPlainObject(by) ? by.evolve : by, () => []);
    const known = variants.find(
      (one) => one.parts.length === parts.length && one.parts.every((part, i) => Object.is(part, parts[i])),
    );
    if (known !== undefined) return known.id;
    const id = ++this.#deciderCount;
    if (variants.unshift({ id, parts }) > VARIANTS_MAX) variants.pop();
    return id <= NEW_DECIDERS_MAX ? id : undefined;
  }

  get(key: string): KeptState | undefined {
    if (this.#isCurrent?.() !== true) {
      this.clear();
      this.#isCurrent = this.watchHistory();
    }
    return this.#young.states.get(key) ?? this.#old.states.get(key);
  }

  set(key: string, kept: KeptState): void {
    this.delete(key);
    if (this.#young.bytes + kept.bytes > this.bytesMax) {
      this.#old = this.#young;
      this.#young = new Generation();
      this.#checkedBytes = -Infinity;
    }
    this.#young.add(key, kept);
    if (this.#young.bytes < this.#checkedBytes + CHECK_BYTES) return;
    this.#checkedBytes = this.#young.bytes;
    // After the transaction: the check may use the clock, which the purity guard would blame on the command.
    void detached(() => Promise.resolve().then(this.parts.retained.usage.beforeCaching));
  }

  delete(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  clear(): void {
    this.#young = new Generation();
    this.#old = new Generation();
    this.#checkedBytes = -Infinity;
  }
}

class Generation {
  readonly states = new Map<string, KeptState>();
  bytes = 0;

  add(key: string, kept: KeptState): void {
    this.states.set(key, kept);
    this.bytes += kept.bytes;
  }

  delete(key: string): void {
    this.bytes -= this.states.get(key)?.bytes ?? 0;
    this.states.delete(key);
  }
}
