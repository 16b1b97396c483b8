// The checks for mistakes take longer than most folds, so a build makes them only for a sample of its batches.
// See src/projections/README.md#samples-in-a-build.

import type { AnyBatch } from '../../log/batch.js';

/** The first inputs of each event type and source, which are all sampled. */
const FIRST_INPUTS = 128;

/** After those, one in this many is. The number is prime, so that it matches no cycle of a program's writes. */
const EVERY = 509;

interface Counter {
  inputs: number;
}

/** Counts the inputs of a build, and decides which batches are samples. */
export class InputSamples {
  /** True if the last batch with input was a sample. */
  isSample = false;
  #hasInput = false;
  readonly #events: ReadonlyMap<string, Counter>;
  readonly #sources: ReadonlyMap<string, Counter>;

  constructor(events: Iterable<string>, sources: Iterable<string>) {
    this.#events = new Map(Array.from(events, (type) => [type, { inputs: 0 }]));
    this.#sources = new Map(Array.from(sources, (table) => [table, { inputs: 0 }]));
  }

  /** Returns false if the batch has no input. */
  add({ changes, events }: AnyBatch): boolean {
    this.isSample = this.#hasInput = false;
    for (let i = 0; i < events.length; i++) this.#count(this.#events.get(events[i]!.type));
    for (let i = 0; i < changes.length; i++) this.#count(this.#sources.get(changes[i]!.table));
    return this.#hasInput;
  }

  #count(counter: Counter | undefined): void {
    if (counter === undefined) return;
    this.#hasInput = true;
    if (++counter.inputs <= FIRST_INPUTS || counter.inputs % EVERY === 0) this.isSample = true;
  }
}
