import { MemoirError } from '../../../core/facade.js';
import type { Answer } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';
import { readAt, tableIn, type Source } from '../source.js';
import { keyArgument } from './rows.js';

/** Undoes a batch with a new one. If the batch is already undone, as after a lost response, it names that undo. */
export const undoAnswer: Answer<'undo'> = async ({ source, canUndo, actor }, parameters, { request }) => {
  if (!canUndo || source.undo === undefined)
    throw new RequestProblem(403, 'this inspector is read-only: the program can allow undo with `allowUndo: true`');
  const offset = parameters.count('offset', undefined);
  if (offset === undefined) throw new RequestProblem(400, 'offset is missing');
  const who = actor?.(request);
  try {
    const batch = await source.undo(offset, { meta: who === undefined ? {} : { actor: who } });
    return { offset: (batch as { readonly offset: number }).offset };
  } catch (error) {
    const earlier = await earlierUndo(source, offset, error);
    if (earlier === undefined) throw error;
    return { offset: earlier, isRepeated: true };
  }
};

/** Finds the undo of a batch in the history of the row that is in the way. An undo that was redone does not count. */
async function earlierUndo(source: Source, offset: number, error: unknown): Promise<number | undefined> {
  if (!(error instanceof MemoirError) || error.reason !== 'RowsChanged') return undefined;
  const { table, key: parts } = error;
  if (table === undefined || parts === undefined) return undefined;
  const key = await readAt(source, source.head, (moment) => keyArgument(tableIn(moment, table), parts));
  const changes = await source.history(table, key, { from: offset, signal: new AbortController().signal });
  const undoOf = (undone: number): number | undefined =>
    changes.findLast((change) => change.meta['undoes'] === undone && undoOf(change.offset) === undefined)?.offset;
  return undoOf(offset);
}
