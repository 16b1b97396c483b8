// The sequence of store states that subscriptions move through. A commit only buffers its batch. A job of the feed
// later combines all buffered batches into one step, which leads to the next state.
//
// Invariants:
// - A state is readable from its creation until `keepFrom` gets a later one.
// - A step has one net change for each row that its batches wrote.

import type { HistoryStamp } from '../../../core/facade.js';
import {
  type AnyBatch,
  type AnyChange,
  type Position,
  type Steps,
  type Tables,
  type View,
} from '../../../core/facade.js';
import { each, idOfAll } from '../../../query/facade.js';
import type { ServerParts } from '../route.js';
import type { Scheduler } from '../resources/scheduler.js';
import type { StatePin } from '../resources/store-states.js';

/** The memory of a change without its rows, in bytes. */
const CHANGE_BYTES = 200;

/** The position of a state in the log, with the last erasure before it. */
export interface StampedPosition extends Position {
  readonly lastErasure: number;
  /** Not sent to clients. Detects a later erasure, after which the state must not be sent. */
  readonly stamp: HistoryStamp;
}

export interface State {
  readonly position: StampedPosition;
  readonly view: View<Tables>;
  /** The number of changes in all steps up to here. */
  readonly changeCount: number;
  next?: Step;
}

export interface Step {
  /** By table. */
  readonly changes: ReadonlyMap<string, readonly AnyChange[]>;
  readonly to: State;
}

export class Timeline {
  /** The state that all subscriptions are at, unless they lag. */
  newest: State;
  readonly #parts: ServerParts;
  /** The batches after the last step. */
  #batches: AnyBatch[] = [];
  #changeCount = 0;
  #oldest: State;
  #pin: StatePin;

  constructor(parts: ServerParts) {
    this.#parts = parts;
    this.newest = this.#oldest = this.#head();
    this.#pin = parts.reader.states.pin(this.newest.position.offset);
  }

  /** False while the store has a batch or an erasure that `newest` lacks. */
  get isCurrent(): boolean {
    const { offset, stamp } = this.newest.position;
    return offset === this.#parts.reader.states.head && !stamp.wasErased;
  }

  /** The memory that is held for the states from the oldest one on. */
  get bytes(): number {
    return this.#pin.bytes() + CHANGE_BYTES * (this.#changeCount - this.#oldest.changeCount);
  }

  add(batch: AnyBatch): void {
    this.#batches.push(batch);
    this.#changeCount += batch.changes.length + 1;
  }

  /** The step from `newest` to the head of the store. It is not linked yet. */
  *stepToHead(): Steps<Step> {
    const to = this.#head();
    const batches = this.#batches;
    const { scheduler } = this.#parts;
    this.#batches = [];
    const changes = new Map<string, AnyChange[]>();
    for (const batch of batches) {
      if (scheduler.isDue()) yield;
      yield* each(scheduler, batch.changes, (change) => {
        if (changes.get(change.table)?.push(change) === undefined) changes.set(change.table, [change]);
      });
    }
    if (batches.length > 1) for (const [table, all] of changes) changes.set(table, yield* netChanges(scheduler, [all]));
    return { changes, to };
  }

  append(step: Step): void {
    this.newest.next = step;
    this.newest = step.to;
  }

  keepFrom(state: State): void {
    if (state === this.#oldest) return;
    const old = this.#pin;
    this.#oldest = state;
    this.#pin = this.#parts.reader.states.pin(state.position.offset);
    old.release();
  }

  close(): void {
    this.#pin.release();
  }

  #head(): State {
    const { store, reader } = this.#parts;
    const offset = reader.states.head;
    const position = { lineage: store.lineage, offset, lastErasure: store.lastErasure, stamp: reader.stamp() };
    return { position, view: reader.states.viewAt(offset)!, changeCount: this.#changeCount };
  }
}

/** The changes of a table in each step between two states. */
export function changesBetween(from: State, to: State, table: string): (readonly AnyChange[])[] {
  const lists: (readonly AnyChange[])[] = [];
  for (let state = from; state !== to; state = state.next!.to) {
    const changes = state.next!.changes.get(table);
    if (changes !== undefined) lists.push(changes);
  }
  return lists;
}

/** One change for each row. @param lists of one table, in order */
export function* netChanges(scheduler: Scheduler, lists: readonly (readonly AnyChange[])[]): Steps<AnyChange[]> {
  const byKey = new Map<unknown, AnyChange>();
  for (const changes of lists) {
    yield* each(scheduler, changes, (change) => {
      const id = idOfAll([change.key].flat());
      const first = byKey.get(id);
      if (first === undefined) byKey.set(id, change);
      else if (first.before === undefined && change.after === undefined) byKey.delete(id);
      else byKey.set(id, { ...change, before: first.before });
    });
  }
  return [...byKey.values()];
}
