import type { FindAnswer } from '../answers.js';
import { conditionOf } from '../condition.js';
import { tableName, type Answer } from '../inspected.js';
import { batchesFrom, oldestBatch, readAt, tableIn, type AnyChange } from '../source.js';
import { WorkLimit } from '../work-limit.js';
import { findRows } from './row-search.js';

/**
 * The first readable state in which a row of a table fulfils a condition. After the oldest state, only rows that a
 * batch has written can come to fulfil it, so each batch is read once. `store.firstWhere` finds the same, but evaluates
 * the condition on the whole table, and does not stop in between.
 */
export const findAnswer: Answer<'find'> = async (inspected, parameters): Promise<FindAnswer> => {
  const { source } = inspected;
  const name = tableName(inspected, parameters);
  const condition = conditionOf(parameters.required('where'), parameters.text('zone'));
  const work = new WorkLimit();
  let offset = parameters.count('from', undefined);
  if (offset === undefined) {
    const oldest = oldestBatch(source) - 1;
    const isInOldest = await readAt(source, oldest, async (moment) => {
      const search = { index: 'primaryKey', reverse: false, condition, limit: 1, after: undefined };
      const { rows } = await findRows(moment, tableIn(moment, name), search, { goOn: () => work.takeTurns() });
      return rows.length > 0;
    });
    if (isInOldest) return { found: oldest };
    offset = oldest + 1;
  }
  const fulfils = ({ table, after }: AnyChange): boolean => table === name && after !== undefined && condition(after);
  while (offset <= source.head) {
    if (!(await work.goOn())) return { next: offset };
    offset = Math.max(offset, oldestBatch(source));
    const batches = await batchesFrom(source, offset, source.head);
    const found = batches.find(({ changes }) => changes.some(fulfils));
    if (found !== undefined) return { found: found.offset };
    offset += batches.length;
  }
  return {};
};
