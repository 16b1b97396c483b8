// The errors with which the rows of a projection are refused at an offset.

import type { Discontinuity } from '../../log/history/archive.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';

/** Throws if a table cannot be read at an offset. */
export type CheckTable = (table: string, offset: number) => void;

export const REBUILD_HINT = 'open the log for writing with this projection, which rebuilds it';

/** The name of the projection that a table belongs to. */
export function ownerOf(projections: readonly ProjectionDefinition[], table: string): string | undefined {
  return projections.find(({ tables }) => tables.has(table))?.name;
}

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
    // Not `instanceof`: a restriction of the command line throws the errors of its own copy of memoir.
    if ((error as MemoirError).code === 'ProjectionStale') return error as MemoirError;
    throw error;
  }
}

/** The projection that a `ProjectionStale` names; undefined for any other error. */
export function staleProjectionOf(error: unknown): string | undefined {
  return error instanceof MemoirError && error.code === 'ProjectionStale' ? error.projection : undefined;
}

/** @param cause ends with what the reader can do */
export function outdatedError(
  table: string,
  projection: string,
  offset: number,
  cause: string,
  isRetryable = false,
): MemoirError {
  const message = `table ${table} is not up to date at offset ${offset}, because ${cause}`;
  return new MemoirError('ProjectionStale', message, { table, projection, offset, isRetryable });
}

export function leftOverError(table: string, projection: string, offset: number): MemoirError {
  const cause = `a release with an incompatible table has rebuilt the projection ${projection}`;
  return outdatedError(table, projection, offset, `${cause}: ${REBUILD_HINT}`);
}

export function mismatchError(table: string, projection: string, offset: number): MemoirError {
  const cause = `a rebuild of the projection ${projection} was too large to list all rows`;
  const hint = 'reopen the store when the writer has saved a snapshot';
  return outdatedError(table, projection, offset, `${cause}, and this process has other ones: ${hint}`);
}
