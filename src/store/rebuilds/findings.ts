import type { StoreWriter } from '../../core/store-writer.js';
import type { FullParts } from '../full-parts.js';

/** Lets a store append a batch of its own for a finding of hidden state. */
export function recordFindings({ hiddenStates, transactions }: FullParts, writer: Pick<StoreWriter, 'commit'>): void {
  const append = async (): Promise<unknown> =>
    await writer.commit(() => transactions.append(() => [], { scrubbed: true }));
  // If this process cannot write now, its next batch has the record.
  hiddenStates.recordWith(() => void append().catch(() => undefined));
}
