import type { Skipped } from '../../log/history/skipped.js';
import type { CheckedLog } from '../building/log-input.js';

/** @param why the clause that follows "the projection <name>, " in the message */
export function skippedProjection(name: string, reason: Skipped['reason'], why: string): Skipped {
  return { reason, message: `the projection ${name}, ${why}`, name };
}

export function skippedForUpstream(name: string): Skipped {
  return skippedProjection(name, 'Stale', 'since the log does not reproduce the rows of a projection that it reads');
}

export function skippedForMigration(name: string): Skipped {
  return skippedProjection(name, 'Migrated', 'whose rows `migrate` converts');
}

export function skippedForBatches(name: string, { floor, retainedFrom }: Omit<CheckedLog, 'read'>): Skipped {
  const isRetained = retainedFrom === 1;
  const to = (isRetained ? floor : retainedFrom) - 1;
  const why = isRetained
    ? `since batches 1 to ${to} are not in memory: open the store with \`keep: 'all'\``
    : `since the log no longer has batches 1 to ${to}`;
  return { ...skippedProjection(name, isRetained ? 'NotInMemory' : 'NotRetained', why), from: 1, to };
}

/** True if nothing but the missing batches of the log could explain a difference. */
export function lacksOnlyBatches({ reason }: Skipped): boolean {
  return reason === 'NotInMemory' || reason === 'NotRetained';
}
