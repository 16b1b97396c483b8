import { digestOf } from '../../../codecs/schema-history/digests.js';
import type { AnyChange } from '../../../log/batch.js';
import { rowOf } from './ack-window.js';

/**
 * A digest of the keys of each table's rows: the sum of their hashes, so that it can follow the changes.
 *
 * The rows that `where` selects can change while its source text stays the same, and a bundler can change the text
 * alone. So a starting subscription compares these digests with the keys that `where` selects now, before it emits its
 * first message.
 */
export type KeyDigests = Map<string, number>;

/** Sums of numbers with this many hexadecimal digits are exact. */
const DIGITS = 12;
const MODULUS = 16 ** DIGITS;

/** Adds the inserted keys, and subtracts the deleted ones. Returns true if there were any. */
export function updateDigests(digests: KeyDigests, changes: readonly AnyChange[]): boolean {
  const counted = changes.filter(({ kind }) => kind !== 'update');
  for (const change of counted) {
    const hash = Number.parseInt(digestOf(rowOf(change)).slice(0, DIGITS), 16);
    const term = change.kind === 'insert' ? hash : MODULUS - hash;
    digests.set(change.table, ((digests.get(change.table) ?? 0) + term) % MODULUS);
  }
  return counted.length > 0;
}
