import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import type { BlockStore } from './block-store.js';
import { decodeBlock, type Block } from './block.js';

/** Identifies a block, even if its index is reused after data loss. */
export type BlockRef = Pick<Block, 'index' | 'id'>;

/** False if a block was appended after a block other than `previous`. */
export function follows(block: Block, previous: BlockRef): boolean {
  // Older memoir versions copy `previous` unchanged from the preceding block. Its index is then too low to check.
  return block.previous?.index !== previous.index || block.previous.id === previous.id;
}

/** @throws (rejects) `OffsetCompacted` */
export async function readBlock(store: BlockStore, index: number): Promise<Block> {
  for await (const bytes of store.read(index, index)) return decodeBlock(bytes, index);
  throw new MemoirError('OffsetCompacted', `block ${index} was removed`);
}

/** Whether the log ends before a block, or has another one at its index. A block that was compacted is not lost. */
export async function isLost(store: BlockStore, { index, id }: BlockRef): Promise<boolean> {
  try {
    return (await readBlock(store, index)).id !== id;
  } catch (error) {
    // Stores differ in their errors for a block that does not exist yet.
    const { first, last } = await store.range();
    if (index >= first && index <= last) throw error;
    return index > last;
  }
}

/** The error for a database that has lost, or may have lost, blocks that it had acknowledged. */
export function rewoundError(what: string, head: number): MemoirError {
  const message = `${what}, as after a failover or a restore of the database: acknowledged transactions may be gone`;
  return new MemoirError('LineageChanged', message, { reason: 'LogRewound', head });
}

export function lostBlockError({ index, head }: Block): MemoirError {
  return rewoundError(`the log has lost its end, with block ${index} at offset ${head}`, head);
}

/** @param head the newest offset that was known before the log got the lineage of the block */
export function renewedError(head: number, block: Block): MemoirError {
  return rewoundError(`the log was at offset ${head}, and is at ${block.head} with a new lineage`, head);
}

/** The error for a gap: a block is reported as removed although older blocks still exist. */
export function missingBlockError(cause: unknown): MemoirError {
  return new MemoirError('Damaged', `the log has a gap: ${messageOf(cause)}`, { cause });
}
