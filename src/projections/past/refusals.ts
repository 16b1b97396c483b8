// The errors with which the rows of a projection are refused at an offset.

import type { Discontinuity } from '../../log/history/archive.js';
import { MemoirError } from '../../platform/errors.js';
import type { CheckTable } from './incomplete-states.js';

/** @throws `ProjectionStale` if one of the obstacles that the replay to `offset` has crossed concerns the table */
export function checkReplayed(obstacles: readonly Discontinuity[], table: string, offset: number): void {
  const found = obstacles.find((one) => one.table === table);
  if (found === undefined) return;
  const { projection } = found;
  const message =
    `table ${table} cannot be reconstructed at offset ${offset}, because batch ${found.offset} was written with ` +
    `another table of the projection ${projection}, and the retained log does not determine the rows: ` +
    'read it at another offset';
  throw new MemoirError('ProjectionStale', message, { table, projection, offset });
}

/** The `ProjectionStale` that a check throws, if any. */
export function refusalOf(check: CheckTable, table: string, offset: number): MemoirError | undefined {
  try {
    check(table, offset);
    return undefined;
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'ProjectionStale') return error;
    throw error;
  }
}

export function leftOverError(table: string, projection: string, offset: number): MemoirError {
  const message =
    `table ${table} is not up to date at offset ${offset}, because a release with an incompatible table has rebuilt ` +
    `the projection ${projection}: open the log for writing with this projection, which rebuilds it`;
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}

export function mismatchError(table: string, projection: string, offset: number): MemoirError {
  const message =
    `table ${table} is not up to date at offset ${offset}, because a rebuild of the projection ${projection} was too ` +
    'large to list all rows, and this process has other ones: reopen the store when the writer has saved a snapshot';
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}
