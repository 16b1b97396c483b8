import { MemoirError } from '../../../core/facade.js';
import { projectionsIn } from '../../../store/facade.js';
import { batchesFrom, boundariesOf, readAt, type AnyBatch, type Moment, type Source } from '../source.js';
import { WorkLimit } from '../work-limit.js';

/** A `catch` handler that turns `ProjectionStale` into undefined, and rethrows other errors. */
export function ignoreStale(error: unknown): undefined {
  if (error instanceof MemoirError && error.code === 'ProjectionStale') return undefined;
  throw error;
}

/** True if a batch builds a projection, is its boundary, or is the first batch that a projection has missed. */
export function affectsProjections(source: Source, { offset, sequences }: AnyBatch): boolean {
  if ([...boundariesOf(source).values()].includes(offset)) return true;
  return sequences !== undefined && projectionsIn(sequences).length > 0;
}

export async function canRead(source: Source, offset: number, read: (moment: Moment) => unknown): Promise<boolean> {
  return (await readAt(source, offset, read).then(() => true, ignoreStale)) ?? false;
}

/** The first batch after which the tables that `read` uses are up to date. Without one, it is `last`. */
export async function firstReadable(source: Source, last: number, read: (moment: Moment) => unknown): Promise<number> {
  let offset = source.retainedFrom;
  if (await canRead(source, offset, read)) return offset;
  const work = new WorkLimit();
  while (offset < last) {
    await work.takeTurns();
    for (const batch of await batchesFrom(source, offset + 1, last)) {
      ({ offset } = batch);
      if (affectsProjections(source, batch) && (await canRead(source, offset, read))) return offset;
    }
  }
  return last;
}
