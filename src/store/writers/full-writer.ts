import type { ErasureLog } from '../../corrections/erasure/storage/erasure-log.js';
import type { VerifiedSnapshot } from '../../snapshots/verified-snapshot.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { RestoreOptions } from '../types/options.js';
import type { CallOrder } from './call-order.js';

/** A writer that can also change and replace its log. */
export interface FullWriter extends StoreWriter {
  /** Undefined if batches cannot be changed. */
  readonly erasureLog?: ErasureLog | undefined;
  /** Only if the bodies of calls can have to wait, for example for old events. */
  readonly order?: Pick<CallOrder, 'hasQueuedCalls' | 'afterQueuedCalls'>;
  /** Replaces the store's state, and that of its log, by a snapshot. */
  restore(snapshot: Uint8Array | VerifiedSnapshot, options: RestoreOptions): Promise<void>;
}
