// An operator changes a record that a reader in any process may own.
//
// The edit revokes the lease by changing its id. Its owner can then no longer write a position, and ends its term at
// the next renewal. Other readers wait until the owner has confirmed that, or the lease has expired.
import type { ConsumerRecord, ConsumerRecords } from '../../../storage/blocks/block-positions.js';
import type { ConsumerPosition } from '../../../log/byte-log.js';
import { platform } from '../../../platform/platform.js';
import { noConsumerError } from '../consumer-errors.js';
import type { PositionEdit } from '../consumer-registry.js';
import type { Progress } from './current-history.js';

const REVOKED = 'revoked ';

export interface RecordAccess {
  /** Changes the records by compare-and-set, so `change` may run more than once. */
  update(change: (records: ConsumerRecords) => void): Promise<unknown>;
  positionOf(record: ConsumerRecord): ConsumerPosition;
  progressAt(offset: number): Progress;
  /** True if the owner stops with this update, because it runs in the same store. */
  isOwn(record: ConsumerRecord): boolean;
  wait(ms: number): Promise<unknown>;
}

export function revokedId(id: string): string {
  return id.startsWith(REVOKED) ? id : REVOKED + id;
}

/** Returns the position before the edit. */
export async function editRecord(access: RecordAccess, name: string, edit: PositionEdit): Promise<ConsumerPosition> {
  let before: ConsumerPosition | undefined;
  /** The id of the lease that the previous round took while it waited for the owner to stop. */
  let awaited: string | undefined;
  for (;;) {
    const id = platform.lineage();
    let waitMs = 0;
    let isRemoval = awaited !== undefined;
    await access.update((records) => {
      const record = records.get(name);
      if (record === undefined && !isRemoval) throw noConsumerError(name);
      // Already done, by an attempt whose response was lost.
      if (record === undefined || record.owner === id) return;
      const { lease } = record;
      before = access.positionOf(record);
      const patch = edit(before);
      isRemoval = patch === 'remove';
      waitMs = 0;
      if (patch !== 'remove') {
        const progress = patch.offset === undefined ? {} : access.progressAt(patch.offset);
        const revoked = lease && { ...lease, id: revokedId(lease.id) };
        records.set(name, { ...record, ...progress, ...patch, owner: id, lease: revoked });
      } else if (lease === undefined || lease.id === awaited || access.isOwn(record)) records.delete(name);
      else {
        // Without a record, a new reader could begin while the owner still runs. So hold the name until it has stopped.
        waitMs = lease.ms;
        records.set(name, { ...record, owner: id, lease: { id, renewals: 0, ms: 2 * lease.ms } });
      }
    });
    if (waitMs === 0) return before!;
    await access.wait(waitMs);
    awaited = id;
  }
}
