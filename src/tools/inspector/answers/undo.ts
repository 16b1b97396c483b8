import type { Answer } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';

/** Undoes a batch with a new one. */
export const undoAnswer: Answer<'undo'> = async ({ source, canUndo, actor }, parameters, { request }) => {
  if (!canUndo || source.undo === undefined)
    throw new RequestProblem(403, 'this inspector is read-only: the program can allow undo with `allowUndo: true`');
  const offset = parameters.count('offset', undefined);
  if (offset === undefined) throw new RequestProblem(400, 'offset is missing');
  const who = actor?.(request);
  const batch = await source.undo(offset, { meta: who === undefined ? {} : { actor: who } });
  return { offset: (batch as { readonly offset: number }).offset };
};
