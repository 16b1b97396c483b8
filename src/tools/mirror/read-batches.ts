import { MemoirError, platform, type AnyBatch, type Position } from '../../core/facade.js';
import type { Source } from './settings.js';

export const LABEL = 'memoir/mirror';

const BATCHES_PER_TURN = 500;

/** The batches from an offset up to a position that the store has. It holds them only while the loop runs. */
export async function* readBatches(store: Source, first: number, last: Position): AsyncGenerator<AnyBatch> {
  if (first > last.offset) return;
  const from = { lineage: last.lineage, offset: first };
  for await (const batch of store.follow({ from, hold: true, erasures: 'handled', label: LABEL })) {
    yield batch as AnyBatch;
    if (batch.offset === last.offset) return;
    if (batch.offset % BATCHES_PER_TURN === 0) await platform.pause();
  }
  throw new MemoirError('StoreClosed', 'the store of the mirror is closed');
}

/** Undefined if retention has deleted the batch. */
export async function timeOfBatch(store: Source, from: number): Promise<number | undefined> {
  try {
    for await (const batch of store.follow({ from, erasures: 'handled', label: LABEL })) return (batch as AnyBatch).at;
  } catch (error) {
    if (!(error instanceof MemoirError && error.code === 'OffsetCompacted')) throw error;
  }
  return undefined;
}
