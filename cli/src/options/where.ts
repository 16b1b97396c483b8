import { parseWhere as parseCondition, type RowTest } from 'memoir/inspector';

import { EXIT, Failure, isMemoirError } from '../failure.js';
import { timeOf } from './time.js';

/** @param fields the names of the table's fields, to refuse others */
export function parseWhere(text: string, fields: readonly string[]): RowTest {
  const condition = explained(() => parseCondition(text, { fields, timeOf }));
  return (row) => explained(() => condition(row));
}

/** Says in errors which option is wrong. */
function explained<A>(evaluate: () => A): A {
  try {
    return evaluate();
  } catch (error) {
    throw isMemoirError(error) ? new Failure(EXIT.usage, `--where ${error.message}`) : error;
  }
}
