import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { lineageOfCopy } from '../../log/lineage.js';
import type { BlockChanges } from './block-appender.js';
import type { BlockStore } from './block-store.js';
import type { Block } from './block.js';

/** Identifies the database and timeline that hold a log, if the block store reports them. */
export type Location = Pick<Block, 'timeline' | 'database'>;

export async function readLocation(store: BlockStore): Promise<Location> {
  const timeline = await store.timeline?.();
  const id = await store.databaseId?.();
  return { timeline, database: timeline === undefined || id === undefined ? undefined : { id, timeline } };
}

/** The location for the block after `newest`. Fills in only what `newest` lacks, so that a move is still detected. */
export function nextLocation(newest: Location = {}, present: Location): Location {
  return { timeline: newest.timeline ?? present.timeline, database: databaseOf(newest) ?? present.database };
}

/** True if a block was written on another timeline, or in another database. */
export function hasMoved(block: Location, present: Location): boolean {
  return differ(block.timeline, present.timeline) || isOtherDatabase(block, present);
}

/** The header fields that mark the log as a copy. Undefined if it is not a copy, or is already marked. */
export function copyChanges(store: BlockStore, newest: Block | undefined, present: Location): BlockChanges | undefined {
  const { declaredCopy } = store;
  const isDeclared = declaredCopy !== undefined && declaredCopy !== newest?.declaredCopy;
  const isDetected =
    newest !== undefined &&
    hasMoved(newest, present) &&
    store.isCopy?.(newest.timeline!, present.timeline!, isOtherDatabase(newest, present)) === true;
  return isDeclared || isDetected ? { lineage: lineageOfCopy(platform.lineage()), declaredCopy } : undefined;
}

function isOtherDatabase(block: Location, present: Location): boolean {
  return differ(databaseOf(block)?.id, present.database?.id);
}

function databaseOf({ database, timeline }: Location): Location['database'] {
  return database?.timeline === timeline ? database : undefined;
}

/** True only if both values are known and differ. */
function differ(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}

/** @param head the newest offset that was known before the log got the lineage of the block */
export function copiedError(head: number, block: Block): MemoirError {
  const message =
    `the log is a copy or was restored, so it continues from offset ${block.head} with a new lineage: positions in ` +
    'the original are refused, and effects wait for store.effects.resume';
  return new MemoirError('LineageChanged', message, { reason: 'LogRewound', head });
}
