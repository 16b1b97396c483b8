// Up to memoir 0.13, durable operators passed on only copies of their states, so `===` never held for two of them. The
// batches that were folded in this way keep their results until the projection gets a new `version`.

import { copyingSequence } from '../../log/system-catalog/projection-dependencies.js';
import { storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** The number of batches, from the first one on, in which the durable operators of a projection only copy states. */
export function copyingBatches(definition: ProjectionDefinition, sequences: Sequences, head: number): number {
  const { name, version } = definition;
  return storedVersion(sequences, name) === version ? (sequences.get(copyingSequence(name)) ?? head) : 0;
}

/** Records that number, so that it does not grow with the head. */
export function recordCopyingBatches(tx: OpenTransaction, definition: ProjectionDefinition): void {
  if (definition.pipeline?.stateTable === undefined || tx.rulesVersion < 2) return;
  tx.setSequence(copyingSequence(definition.name), copyingBatches(definition, tx.storedSequences, tx.offset - 1));
}
