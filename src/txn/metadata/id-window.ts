// When a store forgets a transaction id that a caller gave. The rule depends only on the log and on `idWindow`, so
// every process that reads a log remembers the same ids, and has the same state hash.

import type { AnyBatch } from '../../log/batch.js';

/** How long an id is remembered however many newer ids there are, in ms. */
const ID_AGE_MS = 5 * 60_000;

type Moment = Pick<AnyBatch, 'offset' | 'at'>;

/** The newest batch of a state, or what is known of it. */
export type IdWindowEnd = Moment & Partial<Pick<AnyBatch, 'id' | 'meta'>>;

/** True if the id of a batch is forgotten. @param newer the number of ids that callers have given since that batch */
export function isOutsideWindow(batch: Moment, newer: number, idWindow: number, end: IdWindowEnd): boolean {
  if (idWindow === 0 || isOfEntry(end)) return batch.offset <= end.offset - idWindow;
  return newer >= idWindow && end.at - batch.at > ID_AGE_MS;
}

/**
 * A state machine gives each batch the index of its entry as an id, and its window counts batches. That also holds in
 * a replica of the machine.
 */
function isOfEntry({ id, meta }: IdWindowEnd): boolean {
  return typeof meta?.['term'] === 'number' && typeof meta['index'] === 'number' && id === String(meta['index']);
}
