// Without `keepHistory`, no node has the batches before a restored backup, so none may wait for them. The last digits
// of the new lineage are a checksum that includes the backup's offset. It distinguishes the backup from later
// snapshots, even after a restart.

import { lineageOfCopy } from '../../../core/facade.js';
import { hashOf } from '../../../features/commands/plain-hash.js';
import type { HistoryEnd } from './serve-history.js';

const CHECKSUM_DIGITS = 8;

/** @param random 32 random hexadecimal digits */
export function restoredLineage(random: string, offset: number): string {
  const start = lineageOfCopy(random).slice(0, -CHECKSUM_DIGITS);
  return start + (hashOf([start, offset]) >>> 0).toString(16).padStart(CHECKSUM_DIGITS, '0');
}

export function isRestoredBackup({ lineage, offset }: HistoryEnd): boolean {
  return lineage === restoredLineage(lineage, offset);
}
