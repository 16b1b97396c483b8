import type { StoredMetadata } from '../../snapshots/encoding/stored-metadata.js';
import { assert } from '../../platform/assert.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Engine } from '../../engine/tables/engine.js';
import { applyBatch, withReplacedRows } from '../../engine/tables/apply-batch.js';
import { approximateBytes } from '../../snapshots/encoding/stored-batches.js';
import { withLeftOverRows } from '../../projections/building/whole-rebuild.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { TransactionRunner } from '../../txn/transaction-runner.js';

export interface BatchApplierParts {
  readonly engine: Engine;
  /** Appends batches to the log and delivers them to subscribers. */
  readonly committer: Committer;
  readonly allMetadata: readonly StoredMetadata[];
  readonly transactions: TransactionRunner;
}

/** @throws `Conflict` if the offset is not the next one */
export function checkNextOffset(offset: number, head: number): void {
  if (offset === head + 1) return;
  throw new MemoirError('Conflict', `batch ${offset} does not follow the head ${head}: apply batch ${head + 1} next`, {
    offset,
    head,
  });
}

/** Applies batches from another log to a store, as a transaction would. */
export class BatchApplier {
  readonly #parts: BatchApplierParts;

  constructor(parts: BatchApplierParts) {
    this.#parts = parts;
  }

  /**
   * Applies the batch after the head. If it throws, nothing has changed. @throws `Conflict`, and errors of the tables
   */
  apply(received: AnyBatch): void {
    const { engine, committer, allMetadata, transactions } = this.#parts;
    checkNextOffset(received.offset, committer.head);
    const batch = withReplacedRows(engine, withLeftOverRows(engine, received));
    assert(batch.at >= committer.lastAt, 'commit times do not go back');
    transactions.forbidDuring(() => {
      try {
        applyBatch(engine, batch);
      } catch (error) {
        engine.rollback(0);
        engine.endTransaction();
        throw error;
      }
    });
    committer.prepare(batch);
    for (const metadata of allMetadata) metadata.apply(batch);
    committer.commit(batch, engine.version, approximateBytes(batch));
  }
}
