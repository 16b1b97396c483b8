import type { FindAnswer } from '../answers.js';
import { conditionAsked } from '../condition.js';
import { tableName, type Answer } from '../inspected.js';
import { readAt, tableIn, type AnyChange } from '../source.js';
import { WorkLimit } from '../work-limit.js';
import { findRows } from './row-search.js';
import { TableChanges } from './table-changes.js';
import { affectsProjections, canRead } from './up-to-date.js';

/**
 * The first readable state in which a row of a table fulfils a condition. After the oldest state, only rows that a
 * batch has written can come to fulfil it, so each batch is read once. `store.firstWhere` finds the same, but evaluates
 * the condition on the whole table, and does not stop in between.
 */
export const findAnswer: Answer<'find'> = async (inspected, parameters): Promise<FindAnswer> => {
  const { source } = inspected;
  const name = tableName(inspected, parameters);
  const condition = await conditionAsked(source, name, parameters);
  const work = new WorkLimit();
  const isReadableAt = (offset: number): Promise<boolean> =>
    canRead(source, offset, (moment) => void tableIn(moment, name));
  const isIn = (offset: number): Promise<boolean> =>
    readAt(source, offset, async (moment) => {
      const search = { index: 'primaryKey', reverse: false, condition, limit: 1, after: undefined };
      const { rows } = await findRows(moment, tableIn(moment, name), search, { goOn: () => work.takeTurns() });
      return rows.length > 0;
    });
  const from = parameters.count('from', undefined);
  let offset = Math.max(from ?? 0, source.retainedFrom);
  if (from !== undefined && offset > source.head) return {};
  let isReadable = await isReadableAt(offset - 1);
  if (from === undefined && isReadable && (await isIn(offset - 1))) return { found: offset - 1 };
  let gaps: FindAnswer = {};
  const fulfils = ({ table, after }: AnyChange): boolean => table === name && after !== undefined && condition(after);
  using changes = new TableChanges(source, name);
  // Start the time limit here, or a request whose first state takes long to fold would make no progress.
  const limit = new WorkLimit();
  while (offset <= source.head) {
    if (!(await limit.goOn())) return { ...gaps, next: offset };
    for (const batch of await changes.from(Math.max(offset, source.retainedFrom), source.head, isReadable)) {
      const wasReadable = isReadable;
      if (affectsProjections(source, batch)) isReadable = await isReadableAt(batch.offset);
      if (!wasReadable || !isReadable) gaps = { hasGaps: true };
      if (isReadable && (wasReadable ? batch.changes.some(fulfils) : await isIn(batch.offset)))
        return { ...gaps, found: batch.offset };
      offset = batch.offset + 1;
    }
  }
  return gaps;
};
