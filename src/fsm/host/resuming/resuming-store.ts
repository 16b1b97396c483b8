import { concatWith, defer, EMPTY, ignoreElements } from 'rxjs';

import { INSPECT, MemoirError, type Position, type Relay, RELAY, type Tables, warnOnce } from '../../../core/facade.js';
import {
  COMPACT,
  HISTOGRAMS,
  internalsOf,
  PAST,
  SETUP,
  type Histograms,
  type PastReads,
  type ReadableStore,
  type StoreSetup,
} from '../../../store/facade.js';
import { METHODS } from '../../read-only-store.js';
import type { WaitOptions } from '../../types.js';
import { ResumingFollower } from './follower.js';
import { resumingChanges, resumingLive, type OnError } from './observables.js';
import { type Generation, isInterrupted, type StoreSwitch } from './store-switch.js';

const GETTERS = ['lineage', 'head', 'lastErasure', 'retainedFrom'];

type Members = Readonly<Record<string | symbol, (...args: readonly unknown[]) => unknown>>;

/**
 * A facade that forwards to the current store. Its streams continue when that store is replaced.
 *
 * @param own members that extend or override the forwarded ones
 */
export function resumingStore(stores: StoreSwitch, own: object): ReadableStore<Tables> {
  const setup = resumingSetup(stores);
  const histograms = resumingHistograms(stores);
  const present = (): Members => stores.current.store as unknown as Members;
  const forward =
    (key: string | symbol) =>
    (...args: readonly unknown[]): unknown =>
      present()[key]!(...args);
  const methods = Object.fromEntries(METHODS.map((name) => [name, forward(name)]));
  return Object.defineProperties(
    { ...methods, ...streamMethods(stores, setup().onError as OnError) },
    {
      ...Object.fromEntries(GETTERS.map((name) => [name, { get: () => present()[name], enumerable: true }])),
      ...Object.fromEntries([COMPACT, INSPECT].map((key) => [key, { value: forward(key) }])),
      [PAST]: { value: () => pastReads(stores) },
      [SETUP]: { value: setup },
      [HISTOGRAMS]: { value: () => histograms },
      ...Object.getOwnPropertyDescriptors(own),
    },
  ) as unknown as ReadableStore<Tables>;
}

function streamMethods(stores: StoreSwitch, onError: OnError): object {
  const warn = warnOnce(onError).warn;
  const forEachStore = (options: object = {}): (() => object) => {
    const given: { readonly from?: unknown } = { ...options };
    return () => (given.from === undefined ? given : { ...given, from: stores.adopt(given.from) });
  };
  return {
    changes: (options?: object) => resumingChanges(stores, onError, forEachStore(options)),
    live: (query: () => unknown, options?: object) => resumingLive(stores, onError, query, options),
    follow: (options?: object) => new ResumingFollower(stores, warn, forEachStore(options)),
    consume: (handler: () => unknown, options?: object) =>
      new ResumingConsumer(stores, onError, handler, forEachStore(options)),
    waitFor: (point: number | Position, options?: WaitOptions) => waitFor(stores, point, options),
  };
}

async function waitFor(stores: StoreSwitch, point: number | Position, options: WaitOptions = {}): Promise<void> {
  // An offset is tied to the current lineage, because it may identify a different batch in a later store.
  const position = typeof point === 'number' ? { lineage: stores.current.store.lineage, offset: point } : point;
  for (;;) {
    const generation = stores.current;
    try {
      return await generation.store.waitFor(stores.adopt(position), options);
    } catch (error) {
      if (!isInterrupted(generation, error)) throw error;
      await stores.settled(options.signal);
      if (options.signal?.aborted === true)
        throw new MemoirError('WaitAborted', `the wait for offset ${position.offset} was aborted`, {
          offset: position.offset,
        });
      if (stores.current === generation) throw stores.failure ?? error;
    }
  }
}

/** A timeline fails when the store is replaced, because the next store may read past states differently. */
function pastReads(stores: StoreSwitch): PastReads {
  const { store, retired } = stores.current;
  const past = internalsOf(store)[PAST]!();
  const failIfReplaced = defer(async () => {
    await stores.settled();
    if (stores.current.store === store) return;
    throw new MemoirError(
      'StoreClosed',
      'the node has replaced its state machine, as for a new release: ask for the timeline again',
    );
  }).pipe(ignoreElements());
  const end = defer(() => (retired.aborted ? failIfReplaced : EMPTY));
  return { ...past, timeline: (query, options) => past.timeline(query, options).pipe(concatWith(end)) };
}

/** A closed store has no setup, so the last known setup is used until the next store opens. */
function resumingSetup(stores: StoreSwitch): () => StoreSetup {
  let last: StoreSetup;
  const setup = (): StoreSetup => {
    if (stores.isBetween) return last;
    const { store } = stores.current;
    return (last = { ...internalsOf(store)[SETUP]!(), isReplaced: () => stores.current.store !== store });
  };
  stores.forEach(setup);
  return setup;
}

/** Histograms that forward the durations of each successive store to the same listeners. */
function resumingHistograms(stores: StoreSwitch): Histograms {
  const all = {
    durations: { listeners: new Set<(seconds: number) => void>() },
    syncs: { listeners: new Set<(seconds: number) => void>() },
  };
  stores.forEach(({ store }) => {
    const histograms = internalsOf(store)[HISTOGRAMS]!();
    for (const name of ['durations', 'syncs'] as const)
      histograms[name]?.listeners.add((seconds) => all[name].listeners.forEach((record) => record(seconds)));
  });
  return all;
}

/** Implements `consume` across store replacements. It drains a closed store before it switches to the current one. */
class ResumingConsumer {
  closed = false;
  readonly #stores: StoreSwitch;
  readonly #onError: OnError;
  readonly #handler: (item: unknown) => unknown;
  readonly #options: () => object;
  #relay: Relay = {};
  #consumer: { close(): void } | undefined;
  #stopWaiting: (() => void) | undefined;

  constructor(stores: StoreSwitch, onError: OnError, handler: (item: unknown) => unknown, options: () => object) {
    this.#stores = stores;
    this.#onError = onError;
    // The handler can close the consumer while history is replayed, before `consume` has returned.
    this.#handler = typeof handler === 'function' ? (item) => (this.closed ? undefined : handler(item)) : handler;
    this.#options = options;
    if (stores.isBetween) this.#continue(undefined);
    else this.#run(stores.current);
  }

  close(): void {
    this.closed = true;
    this.#stopWaiting?.();
    this.#consumer?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #run(generation: Generation): void {
    const onEnd = (error: unknown): void => {
      if (this.closed) return;
      if (isInterrupted(generation, error)) this.#continue(error);
      else this.#end(error);
    };
    this.#relay = { ...this.#relay, onEnd };
    this.#consumer = generation.store.consume(this.#handler, { ...this.#options(), [RELAY]: this.#relay } as never);
    if (this.closed) this.#consumer.close();
  }

  /**
   * Resumes the consumer on the store that replaces the node's previous one.
   *
   * @param interruption the error to report if there is no new store, and the node has no failure of its own
   */
  #continue(interruption: unknown): void {
    this.#stopWaiting = this.#stores.whenSettled((generation) => {
      if (generation.retired.aborted) return this.#end(this.#stores.failure ?? interruption);
      try {
        this.#run(generation);
      } catch (error) {
        this.#end(error);
      }
    });
  }

  #end(error: unknown): void {
    this.close();
    if (error !== undefined) this.#onError(error);
  }
}
