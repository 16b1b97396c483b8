import type { BlockStore, BlockTransaction } from './block-store.js';
import { LogMoved } from '../../log/stored/log-moved.js';

/** The name of the stored value that counts the log's erasures. */
const ERASURES = 'erasures';

export type ValueWriter = Pick<BlockStore, 'put' | 'delete'>;

/**
 * Writes values unless the log has had an erasure that the caller does not know: they may contain what was erased.
 *
 * @param known the number of erasures that their content reflects
 * @throws (rejects) `LogMoved`
 */
export async function unlessErased(
  store: BlockStore,
  known: number,
  write: (to: ValueWriter) => Promise<void>,
): Promise<void> {
  if (store.transaction === undefined) return write(store);
  await store.transaction(async (tx) => {
    if (Number(new TextDecoder().decode(await tx.get(ERASURES))) > known)
      throw new LogMoved('another process has erased values from the log meanwhile');
    await write(tx);
  });
}

export async function recordErasure(tx: BlockTransaction, erasures: number): Promise<void> {
  await tx.put(ERASURES, new TextEncoder().encode(String(erasures)));
}
