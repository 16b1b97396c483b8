import { equalBytes } from '../../codecs/bytes/byte-arrays.js';
import type { StateHash } from '../../codecs/values/state-hash.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { AnyBatch } from '../../log/batch.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { rebuiltBy } from '../../projections/building/projection-versions.js';
import type { LogReadOptions, StoredBatch } from '../encoding/stored-batches.js';
import type { RowSource } from '../row-sources.js';
import { LoadedState } from '../snapshot-loader.js';
import { mergedRows } from './merged-rows.js';
import { NetRows } from './net-rows.js';

/** A merge has failed. Load the log again without one, which finds an older snapshot or reports the fault. */
export class MergeFailed extends Error {}

/**
 * The rows of a snapshot, which are still encoded, and the net changes of the batches after it. See
 * src/store/README.md#merging-the-tail.
 */
export class LogTail {
  readonly #saved: RowSource;
  readonly #net: NetRows;
  readonly #reading: LogReadOptions;

  /** @param engine has the tables of the state */
  constructor(saved: RowSource, engine: Engine, reading: LogReadOptions) {
    this.#saved = saved;
    this.#net = new NetRows(engine);
    this.#reading = reading;
  }

  /** False if the rows must be loaded before a batch is decoded. */
  accepts(stored: StoredBatch): boolean {
    return stored.isCurrent && !this.#net.isFull;
  }

  /** Takes a batch's changes by their keys, and returns the batch without them; undefined if `add` must take it. */
  addKeys(stored: StoredBatch): AnyBatch | undefined {
    // The state hash needs both rows of each change.
    const batch = this.#reading.stateHash ? undefined : stored.decodeKeys(this.#net);
    if (batch !== undefined) this.#net.encodedBytes += stored.body.length;
    return batch;
  }

  /** Takes the changes of a batch. Returns false for a rebuild of a projection, which needs the rows that it meets. */
  add(batch: AnyBatch): boolean {
    if (rebuiltBy(batch) !== undefined) return false;
    for (const change of batch.changes) this.#net.add(change);
    return true;
  }

  /**
   * Loads the merged rows into an empty engine.
   *
   * @param expected the hash of the rows according to the snapshot's footer and the batches, if state hashes are kept
   * @throws (rejects) `MergeFailed`
   */
  async load(engine: Engine, expected: StateHash | undefined): Promise<void> {
    const reading = this.#reading;
    const steps = LoadedState.ofRows(mergedRows(this.#saved, this.#net), engine, { ...reading, guards: reading.rules });
    let rows: StateHash | undefined;
    try {
      for await (const loaded of inSlices(steps, SLICE_MS, reading.scheduler)) rows = loaded.rows;
    } catch (cause) {
      throw new MergeFailed('the merged rows cannot be loaded', { cause });
    }
    if (expected !== undefined && !equalBytes(rows!.digest(), expected.digest()))
      throw new MergeFailed('the merged rows have another hash than the log gives');
  }
}
