import { messageOf } from '../../../core/facade.js';
import type { Fields, SqlAnswer } from '../answers.js';
import { offsetAsked, type Answer } from '../inspected.js';
import { RequestProblem } from '../request-parameters.js';
import { CELL, shown } from '../shown.js';
import { readAt } from '../source.js';
import type { SqlResult } from '../sql-runner.js';

/** The maximum numbers of rows and of columns in an answer. */
const ROWS_MAX = 200;
const COLUMNS_MAX = 40;
/** SQL reads times in UTC, so a time from a result can be pasted into a statement. */
const SQL_CELL = { ...CELL, inUtc: true } as const;

/** The result of a statement at a moment. */
export const sqlAnswer: Answer<'sql'> = async (inspected, parameters) => {
  const { sql, source } = inspected;
  if (sql === undefined) throw new RequestProblem(404, 'this inspector has no SQL: use memoir studio or memoir sql');
  const text = parameters.required('text');
  return readAt(source, offsetAsked(inspected, parameters), async (moment): Promise<SqlAnswer> => {
    try {
      return firstRows(await sql(text, moment), moment.offset);
    } catch (error) {
      return { problem: messageOf(error) };
    }
  });
};

function firstRows({ columns, rows: all }: SqlResult, offset: number): SqlAnswer {
  const names = columns.slice(0, COLUMNS_MAX);
  const rows: Fields[] = [];
  for (const row of all) {
    if (rows.length === ROWS_MAX) return { offset, columns, rows, hasMore: true };
    rows.push(names.map((name, i) => [name, shown(row[i], SQL_CELL)]));
  }
  return { offset, columns, rows, hasMore: false };
}
