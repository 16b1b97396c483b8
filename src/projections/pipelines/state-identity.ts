// A stored state is read as a copy, but operators compare the states of `scan` with `===`. Two rules give them the
// results of RxJS, and neither depends on what the process has seen before the current input:
//
// - A state that is still the seed is recorded as such, and is passed on as the seed itself.
// - An object that the accumulator has taken over from its state, or a constant that it returns, is the same object as
//   an equal previous value.

import { equalPlain } from '../../codecs/values/equality.js';
import { type DurableRun, sortedCopy } from './durable-state.js';

/** A value that an operator stores. It is wrapped, because an undefined state would mean that there is none. */
export interface Kept<A> {
  readonly value: A;
  /** The name of the scan whose seed the value is. */
  readonly seedOf?: string | undefined;
}

/** Tracks which objects are the same, for the operators of one subscription. */
export class StateIdentity {
  readonly #run: DurableRun;
  /** By the name of the scan. */
  readonly #seeds = new Map<string, object>();
  /** The objects of the states that scans have read for one input. */
  #read = { inputId: -1, objects: [] as (readonly unknown[])[] };

  constructor(run: DurableRun) {
    this.#run = run;
  }

  addSeed(name: string, seed: unknown): void {
    if (typeof seed === 'object' && seed !== null) this.#seeds.set(name, seed);
  }

  /** Call with the objects of a state before an accumulator gets it. */
  addRead(objects: readonly unknown[]): void {
    const inputId = this.#run.inputId();
    if (this.#read.inputId !== inputId) this.#read = { inputId, objects: [] };
    this.#read.objects.push(objects);
  }

  /** The name of the scan whose seed a value is. */
  seedOf(value: unknown): string | undefined {
    for (const [name, seed] of this.#seeds) if (seed === value && this.#run.keepsIdentity()) return name;
    return undefined;
  }

  keep<A>(value: A): Kept<A> {
    return { value, seedOf: this.seedOf(value) };
  }

  /** A stored value. It is a copy if the program now has another seed. */
  restore<A>({ value, seedOf }: Kept<A>): A {
    const seed = seedOf === undefined ? undefined : this.#seeds.get(seedOf);
    return seed !== undefined && equalPlain(sortedCopy(seed), value) ? (seed as A) : value;
  }

  /** A stored value and the one that follows it, each as it would be read after a restart. */
  pair<A>(last: Kept<A>, value: A): [A, A] {
    const previous = this.restore(last);
    if (this.seedOf(value) !== undefined) return [previous, value];
    const copy = sortedCopy(value);
    return this.#wasRead(value) && equalPlain(last.value, copy) ? [previous, previous] : [previous, copy];
  }

  #wasRead(value: unknown): boolean {
    const { inputId, objects } = this.#read;
    const isRead = inputId === this.#run.inputId() && objects.some((ofState) => ofState.includes(value));
    return isRead && this.#run.keepsIdentity();
  }
}
