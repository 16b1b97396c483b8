import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { lineageOfCopy } from '../lineage.js';
import type { BlockChanges } from './block-appender.js';
import type { BlockStore } from './block-store.js';
import type { Block } from './block.js';

/**
 * What the next block must record if the log is a copy, and its newest block is still that of the original.
 *
 * @param timeline the present one of the store
 */
export function copyChanges(
  store: BlockStore,
  newest: Block | undefined,
  timeline: string | undefined,
): BlockChanges | undefined {
  const { declaredCopy } = store;
  const written = newest?.timeline;
  const isDeclared = declaredCopy !== undefined && declaredCopy !== newest?.declaredCopy;
  const hasMoved = written !== undefined && timeline !== undefined && written !== timeline;
  const isCopy = isDeclared || (hasMoved && store.isCopy?.(written, timeline) === true);
  return isCopy ? { lineage: lineageOfCopy(platform.lineage()), declaredCopy } : undefined;
}

/** @param head the newest offset that was known before the log got the lineage of the block */
export function copiedError(head: number, block: Block): MemoirError {
  const message =
    `the log is a copy or was restored, so it continues from offset ${block.head} with a new lineage: positions in ` +
    'the original are refused, and effects wait for store.effects.resume';
  return new MemoirError('LineageChanged', message, { reason: 'LogRewound', head });
}
