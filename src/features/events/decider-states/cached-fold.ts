// Computes a decider's state from one that was kept, and the events after it. See ADR 092 for the memory.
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
import { NOT_COPYABLE, type Evolver, type KeptState, type StateCache } from './state-cache.js';
import { copyState, type StateCopy } from './state-copy.js';

/** The estimated memory of a kept state, without the state itself, in bytes. */
const ENTRY_BYTES = 200;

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
    state = by.evolve(state as never, event as never);
  return state;
}

/** The folds of one transaction. */
export class CachedFolds {
  readonly #cache: StateCache;
  readonly #offset: number;
  /** The states that include events of this transaction. */
  readonly #own = new Map<string, KeptState>();

  /** @param offset the offset that the transaction's events have */
  constructor(cache: StateCache, offset: number) {
    this.#cache = cache;
    this.#offset = offset;
  }

  stateOf(source: FoldedStream, by: Evolver): unknown {
    const { stream, start } = source;
    const id = start > stream.head || this.#cache.parts.retained.isErasing ? undefined : this.#cache.idOf(by);
    if (id === undefined) return foldEvents(stream, by, by.initialState());
    let base: KeptState | undefined;
    let copy: StateCopy | undefined;
    for (const { lastOffset, states, prefix } of this.#levels()) {
      const key = `${prefix} ${id} ${stream.name}`;
      let kept = states.get(key);
      if (kept?.state === NOT_COPYABLE) {
        const state = foldEvents(stream, by, by.initialState());
        if (this.#copy(state, undefined) !== undefined) states.delete(key);
        return state;
      }
      if (kept === undefined || kept.offset > lastOffset || kept.offset < (base?.offset ?? 0) || !fits(kept, source))
        kept = base === undefined ? withoutEvents(by, start) : fork(base, copy!);
      const events = stream.read({ from: kept.position + 1 });
      // `evolve` may modify the state and then throw.
      states.delete(key);
      advance(kept, by, events, lastOffset);
      copy = this.#copy(kept.state, kept.twin);
      kept.bytes = ENTRY_BYTES + key.length + 2 * (copy?.bytes ?? 0);
      if (copy === undefined) {
        states.set(key, { ...kept, state: NOT_COPYABLE, twin: undefined });
        return foldEvents(stream, by, kept.state, kept.position + 1);
      }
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

  #copy(state: unknown, twin: unknown): StateCopy | undefined {
    return copyState(state, twin, this.#cache.bytesMax / 2);
  }
}

function withoutEvents(by: Evolver, start: number): KeptState {
  const positions = { start, firstOffset: 1, position: start - 1, offset: 0, storedOffset: undefined };
  return { state: by.initialState(), twin: by.initialState(), bytes: 0, ...positions };
}

/** A state that continues from another, which stays as it is. */
function fork(base: KeptState, { state }: StateCopy): KeptState {
  return { ...base, state, twin: copyState(state, base.twin, Infinity)!.state };
}

function advance(kept: KeptState, by: Evolver, events: Iterable<AnyStreamEvent>, lastOffset: number): void {
  for (const event of events) {
    const { offset, position } = event;
    if (offset > lastOffset) return;
    kept.twin = by.evolve(kept.twin as never, cloneStored(event) as never);
    kept.state = by.evolve(kept.state as never, event as never);
    if (position === kept.start) kept.firstOffset = offset;
    kept.position = position;
    kept.offset = offset;
  }
}

/** True if the stream still begins with the events of a state, and if they could be read again. */
function fits(kept: KeptState, { stream, logged, start }: FoldedStream): boolean {
  if (kept.start !== start || kept.position > stream.head) return false;
  // A stream that was forgotten can reach the same position again, but only in a later batch.
  if (kept.storedOffset !== storedOffset(stream, kept.position)) return false;
  const isLogged = LoggedStream.canReach(logged, kept.firstOffset);
  return stream instanceof StateStream ? StateStream.isComplete(stream, isLogged) : isLogged;
}

function storedOffset(stream: AnyStream, position: number): number | undefined {
  return stream instanceof StateStream ? StateStream.offsetOf(stream, position) : undefined;
}
