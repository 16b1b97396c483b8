// Computes a decider's state from one that was kept, and the events after it.
// See src/log/README.md#counted-memory for the memory.
//
// Invariants:
// - A kept state is checked against the stream when it is used. It is used only if a fold from the start would succeed,
//   and would read the same events.
// - Only `evolve` sees a kept state. `decide` and the caller get a copy.
// - A state is kept no longer than its newest event is certain: see `Level`.

import { equalPlain } from '../../../codecs/values/equality.js';
import { ownText } from '../../../codecs/values/own-text.js';
import { cloneStored } from '../../../codecs/values/plain-data.js';
import type { AnyStreamEvent } from '../../../log/events/event-stream-types.js';
import { LoggedStream } from '../event-stream.js';
import { StateStream, type AnyStream } from '../stream-state/state-stream.js';
import { asTwin, evolve, initialStateOf, usesGlobals } from './evolve.js';
import { Entries, type Entry, type Evolver, type StateCache } from './state-cache.js';
import { copyState, type StateCopy } from './state-copy.js';

/** The estimated memory of an entry, without its state, in bytes. */
const ENTRY_BYTES = 200;

/** The groups of entries that each decider has in the cache. */
const GROUPS = { unkept: 0, logged: 1, pending: 2, count: 3 };

interface StreamEntry extends Entry {
  /** The first position of the stream. A truncated stream counts as a new one. */
  readonly start: number;
}

/** Marks a stream whose state could not be kept, until it has `retryAt` events. */
interface Unkept extends StreamEntry {
  readonly retryAt: number;
}

/** The state of a stream up to a position. No program has a reference to it. */
interface KeptState extends StreamEntry {
  /** That of its level, when it was kept. */
  reverts: number;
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
  readonly group: number;
  /** The number of reverts so far if a revert makes the states invalid, and otherwise 0. */
  readonly reverts: number;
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
  readonly #rulesVersion: number;
  /** The states that include events of this transaction. */
  readonly #own = new Entries();

  /** @param offset the offset that the transaction's events have */
  constructor(cache: StateCache, offset: number, rulesVersion: number) {
    this.#cache = cache;
    this.#offset = offset;
    this.#rulesVersion = rulesVersion;
  }

  /** A state is kept while it is small for the number of events. A larger one is tried again when that has doubled. */
  stateOf(source: FoldedStream, by: Evolver): unknown {
    const { stream, start } = source;
    const { name } = stream;
    const cache = this.#cache;
    const length = stream.head - start + 1;
    const bytesMax = cache.stateBytesMax(length, this.#rulesVersion);
    const id = bytesMax === 0 || cache.parts.retained.isErasing ? undefined : cache.idOf(by);
    if (id === undefined) return foldEvents(stream, by, initialStateOf(by));
    const groups = GROUPS.count * id;
    const unkept = cache.get(groups + GROUPS.unkept, name) as Unkept | undefined;
    if (unkept?.start === start && length < unkept.retryAt) return foldEvents(stream, by, initialStateOf(by));
    let base: KeptState | undefined;
    let copy: StateCopy | undefined;
    for (const level of this.#levels(groups)) {
      const { lastOffset, states, group } = level;
      const found = states.get(group, name) as KeptState | undefined;
      const isUsable = found !== undefined && found.offset >= (base?.offset ?? 0) && fits(found, level, source);
      // `evolve` may modify the state and then throw.
      states.delete(group, name);
      let kept!: KeptState;
      const isSuspect = usesGlobals(() => {
        kept = isUsable ? found : base === undefined ? withoutEvents(by, source) : fork(base, copy!);
        advance(kept, by, stream.read({ from: kept.position + 1 }), lastOffset);
      });
      const mayKeep = !isSuspect || equalPlain(kept.state, kept.twin);
      copy = mayKeep ? copyState(kept.state, kept.twin, bytesMax) : undefined;
      if (copy === undefined) {
        const mark: Unkept = { stream: kept.stream, start, bytes: ENTRY_BYTES + name.length, retryAt: 2 * length };
        cache.set(groups + GROUPS.unkept, mark);
        return foldEvents(stream, by, kept.state, kept.position + 1);
      }
      kept.bytes = ENTRY_BYTES + name.length + 2 * copy.bytes;
      kept.reverts = level.reverts;
      kept.storedOffset = storedOffset(stream, kept.position);
      if (kept.position >= start) states.set(group, kept);
      if (kept.position === stream.head) break;
      base = kept;
    }
    return copy!.state;
  }

  /**
   * Logged events are certain. Pending ones are until the next revert, and its own within the transaction.
   *
   * @param groups the first group of the decider
   */
  #levels(groups: number): readonly Level[] {
    const states = this.#cache;
    const { retained, committer } = states.parts;
    const before = this.#offset - 1;
    const logged = { lastOffset: Math.min(retained.head, before), states, group: groups + GROUPS.logged, reverts: 0 };
    const own = { lastOffset: Infinity, states: this.#own, group: groups, reverts: 0 };
    if (before <= retained.head) return [logged, own];
    return [logged, { lastOffset: before, states, group: groups + GROUPS.pending, reverts: committer.reverts }, own];
  }
}

function withoutEvents(by: Evolver, { stream, start }: FoldedStream): KeptState {
  return {
    stream: ownText(stream.name),
    start,
    bytes: 0,
    reverts: 0,
    state: initialStateOf(by),
    twin: asTwin(() => initialStateOf(by)),
    firstOffset: 1,
    position: start - 1,
    offset: 0,
    storedOffset: undefined,
  };
}

/** A state that continues from another, which stays as it is. */
function fork(base: KeptState, { state }: StateCopy): KeptState {
  return { ...base, state, twin: copyState(state, base.twin, Infinity)!.state };
}

function advance(kept: KeptState, by: Evolver, events: Iterable<AnyStreamEvent>, lastOffset: number): void {
  for (const event of events) {
    const { offset, position } = event;
    if (offset > lastOffset) return;
    kept.twin = asTwin(() => evolve(by, kept.twin, cloneStored(event)));
    kept.state = evolve(by, kept.state, event);
    if (kept.offset === 0) kept.firstOffset = offset;
    kept.position = position;
    kept.offset = offset;
  }
}

/** True if the stream still begins with the events of a state, and if they could be read again. */
function fits(kept: KeptState, { lastOffset, reverts }: Level, { stream, logged, start }: FoldedStream): boolean {
  if (kept.start !== start || kept.reverts !== reverts) return false;
  if (kept.offset > lastOffset || kept.position > stream.head) return false;
  // A stream that was forgotten can reach the same position again, but only in a later batch.
  if (kept.storedOffset !== storedOffset(stream, kept.position)) return false;
  const isLogged = LoggedStream.canReach(logged, kept.firstOffset);
  return stream instanceof StateStream ? StateStream.isComplete(stream, isLogged) : isLogged;
}

function storedOffset(stream: AnyStream, position: number): number | undefined {
  return stream instanceof StateStream ? StateStream.offsetOf(stream, position) : undefined;
}
