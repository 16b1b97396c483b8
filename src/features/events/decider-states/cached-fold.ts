// Computes a decider's state from one that was kept, and the events after it.
// See src/log/README.md#counted-memory for the memory.
//
// Invariants:
// - A kept state is checked against the stream when it is used. It is used only if a fold from the start would succeed,
//   and would read the same events.
// - Only `evolve` sees a kept state. `decide` and the caller get a copy.
// - A state is kept no longer than its newest event is certain: see `Level`.

import { cloneStored } from '../../../codecs/values/plain-data.js';
import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import { LoggedStream } from '../event-stream.js';
import { StateStream, type AnyStream } from '../stream-state/state-stream.js';
import { evolve, initialStateOf } from './evolve.js';
import type { Entry, Evolver, StateCache } from './state-cache.js';
import { copyState, type StateCopy } from './state-copy.js';

/** The estimated memory of an entry, without its state, in bytes. */
const ENTRY_BYTES = 200;

/** Marks a stream whose state could not be kept, until it has `retryAt` events. */
type Unkept = Entry & { readonly retryAt: number };

/** The state of a stream up to a position. No program has a reference to it. */
interface KeptState extends Entry {
  state: unknown;
  /** The same state, from a fold of its own; see `copyState`. */
  twin: unknown;
  /** The log must have the batches from this one on, for a fold from the start to succeed. */
  firstOffset: number;
  /** The position and the offset of the last event in the state. */
  position: number;
  offset: number;
  /** The offset of that event in the tables of `streamsAsState`; undefined if it is not there. */
  storedOffset: number | undefined;
}

/** A stream as a transaction sees it. */
export interface FoldedStream {
  readonly stream: AnyStream;
  /** The same stream, read from the log. */
  readonly logged: LoggedStream;
  readonly start: number;
}

/** Where the states of the events up to an offset are kept. */
interface Level {
  readonly lastOffset: number;
  readonly states: Pick<StateCache, 'get' | 'set' | 'delete'>;
  readonly prefix: string;
}

export interface Readable {
  read(range: { readonly from?: number }): Iterable<unknown>;
}

/** Folds the events from a position on, without a cache. */
export function foldEvents(stream: Readable, by: Evolver, initial: unknown, from?: number): unknown {
  let state = initial;
  for (const event of stream.read(from === undefined ? {} : { from }))
    state = evolve(by, state, event as AnyStreamEvent);
  return state;
}

/** The folds of one transaction. */
export class CachedFolds {
  readonly #cache: StateCache;
  readonly #offset: number;
  /** The states that include events of this transaction. */
  readonly #own = new Map<string, Entry>();

  /** @param offset the offset that the transaction's events have */
  constructor(cache: StateCache, offset: number) {
    this.#cache = cache;
    this.#offset = offset;
  }

  /** A state is kept while it is small for the number of events. A larger one is tried again when that has doubled. */
  stateOf(source: FoldedStream, by: Evolver): unknown {
    const { stream, start } = source;
    const length = stream.head - start + 1;
    const bytesMax = this.#cache.stateBytesMax(length);
    const id = bytesMax === 0 || this.#cache.parts.retained.isErasing ? undefined : this.#cache.idOf(by);
    // A truncated stream counts as a new one.
    const name = `${id} ${start} ${stream.name}`;
    if (id === undefined || length < ((this.#cache.get(name) as Unkept | undefined)?.retryAt ?? 0))
      return foldEvents(stream, by, initialStateOf(by));
    let base: KeptState | undefined;
    let copy: StateCopy | undefined;
    for (const { lastOffset, states, prefix } of this.#levels()) {
      const key = `${prefix} ${name}`;
      let kept = states.get(key) as KeptState | undefined;
      if (kept === undefined || kept.offset > lastOffset || kept.offset < (base?.offset ?? 0) || !fits(kept, source))
        kept = base === undefined ? withoutEvents(by, start) : fork(base, copy!);
      const events = stream.read({ from: kept.position + 1 });
      // `evolve` may modify the state and then throw.
      states.delete(key);
      advance(kept, by, events, lastOffset);
      copy = copyState(kept.state, kept.twin, bytesMax);
      if (copy === undefined) {
        this.#cache.set(name, { bytes: ENTRY_BYTES + name.length, retryAt: 2 * length } as Unkept);
        return foldEvents(stream, by, kept.state, kept.position + 1);
      }
      kept.bytes = ENTRY_BYTES + key.length + 2 * copy.bytes;
      kept.storedOffset = storedOffset(stream, kept.position);
      if (kept.position >= start) states.set(key, kept);
      if (kept.position === stream.head) break;
      base = kept;
    }
    return copy!.state;
  }

  /** Logged events are certain. Pending ones are until the next revert, and its own within the transaction. */
  #levels(): readonly Level[] {
    const { retained, committer } = this.#cache.parts;
    const before = this.#offset - 1;
    const logged = { lastOffset: Math.min(retained.head, before), states: this.#cache, prefix: 'logged' };
    const own = { lastOffset: Infinity, states: this.#own, prefix: 'own' };
    if (before <= retained.head) return [logged, own];
    return [logged, { lastOffset: before, states: this.#cache, prefix: `pending-${committer.reverts}` }, own];
  }
}

function withoutEvents(by: Evolver, start: number): KeptState {
  const positions = { firstOffset: 1, position: start - 1, offset: 0, storedOffset: undefined };
  return { state: initialStateOf(by), twin: initialStateOf(by), bytes: 0, ...positions };
}

/** A state that continues from another, which stays as it is. */
function fork(base: KeptState, { state }: StateCopy): KeptState {
  return { ...base, state, twin: copyState(state, base.twin, Infinity)!.state };
}

function advance(kept: KeptState, by: Evolver, events: Iterable<AnyStreamEvent>, lastOffset: number): void {
  for (const event of events) {
    const { offset, position } = event;
    if (offset > lastOffset) return;
    kept.twin = evolve(by, kept.twin, cloneStored(event));
    kept.state = evolve(by, kept.state, event);
    if (kept.offset === 0) kept.firstOffset = offset;
    kept.position = position;
    kept.offset = offset;
  }
}

/** True if the stream still begins with the events of a state, and if they could be read again. */
function fits(kept: KeptState, { stream, logged }: FoldedStream): boolean {
  if (kept.position > stream.head) return false;
  // A stream that was forgotten can reach the same position again, but only in a later batch.
  if (kept.storedOffset !== storedOffset(stream, kept.position)) return false;
  const isLogged = LoggedStream.canReach(logged, kept.firstOffset);
  return stream instanceof StateStream ? StateStream.isComplete(stream, isLogged) : isLogged;
}

function storedOffset(stream: AnyStream, position: number): number | undefined {
  return stream instanceof StateStream ? StateStream.offsetOf(stream, position) : undefined;
}
