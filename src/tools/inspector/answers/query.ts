import type { QueryAnswer } from '../answers.js';
import { offsetAsked, type Answer, type Inspected } from '../inspected.js';
import { RequestProblem, type RequestParameters } from '../request-parameters.js';
import { CELL, DETAIL, isIterable, shown, shownFields } from '../shown.js';
import { readAt, type Moment } from '../source.js';

/** The maximum number of rows in an answer. */
const ROWS_MAX = 200;

/** The result of one of the program's queries at a moment. */
export const queryAnswer: Answer<'query'> = async (inspected, parameters): Promise<QueryAnswer> => {
  const query = queryAsked(inspected, parameters);
  return readAt(inspected.source, offsetAsked(inspected, parameters), (moment) => {
    const { offset } = moment;
    const result = query(moment);
    // Read a lazy scan now, while the view is still open.
    const value = isIterable(result) ? [...result] : result;
    if (!Array.isArray(value)) return { offset, value: shown(value ?? null, DETAIL), length: 1 };
    const items: readonly unknown[] = value.slice(0, ROWS_MAX);
    const { length } = value;
    return items.every(isRow)
      ? { offset, rows: items.map((item) => shownFields(item, CELL)), length }
      : { offset, value: shown(value, DETAIL), length };
  });
};

export function queryAsked({ queries }: Inspected, parameters: RequestParameters): (moment: Moment) => unknown {
  const name = parameters.required('name');
  const query = queries.get(name);
  if (query === undefined) throw new RequestProblem(404, `there is no query ${name}`);
  return query;
}

function isRow(value: unknown): value is object {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
