import type { ConsumerRecord, ConsumerRecords, StoredLease } from '../../../storage/blocks/block-positions.js';
import { platform } from '../../../platform/platform.js';

/** Finds leases that are no longer renewed. It uses only the clock of this process. */
export class LeaseWatch {
  /** When each renewal was first seen. */
  #seenAt = new Map<string, number>();

  observe(records: ConsumerRecords): void {
    const now = platform.elapsed();
    const renewals = [...records.values()].flatMap(({ lease }) => (lease === undefined ? [] : [renewalOf(lease)]));
    this.#seenAt = new Map(renewals.map((renewal) => [renewal, this.#seenAt.get(renewal) ?? now]));
  }

  /** Restarts all timeouts. Call when the database was unreachable, since no owner could renew its lease. */
  forget(): void {
    this.#seenAt.clear();
  }

  /** @param askedAt a time before the record was read */
  isFree({ lease }: ConsumerRecord, askedAt: number): boolean {
    return lease === undefined || askedAt - (this.#seenAt.get(renewalOf(lease)) ?? Infinity) >= lease.ms;
  }
}

/** A text that changes whenever a lease is taken or renewed. */
export function renewalOf({ id, renewals }: StoredLease): string {
  return `${id} ${renewals}`;
}
