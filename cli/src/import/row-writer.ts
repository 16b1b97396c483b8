import { DEFER_CONSTRAINTS, equalAsStored, type DefersConstraints } from 'memoir/internal';

import type { Row, TableSchema } from '../data/schema.js';
import { EXIT, Failure, isMemoirError } from '../failure.js';
import type { GivenRow } from './input-rows.js';

/** What to do with a row whose key is taken by another one. */
export type OnConflict = 'refuse' | 'replace' | 'skip';

/** A table in a transaction. */
export interface Writer extends DefersConstraints {
  get(key: unknown): Row | undefined;
  insert(row: unknown): Row;
  put(row: unknown): Row;
}

const ROWS_PER_BATCH = 1000;

export function writerOf(tx: unknown, { name }: TableSchema): Writer {
  return (tx as Readonly<Record<string, Writer>>)[name]!;
}

/** Checks the references of further rows at the end of the transaction. */
export function deferReferences(writer: Writer): void {
  writer[DEFER_CONSTRAINTS]();
}

/** The key by which `get` finds a row; undefined if the row lacks a part of it. */
export function keyOf({ primaryKey, bare }: TableSchema, row: Row): unknown {
  if (!primaryKey.every((field) => Object.hasOwn(row, field))) return undefined;
  return bare ? row[primaryKey[0]!] : primaryKey.map((field) => row[field]);
}

/** Writes rows of a plan. Those that the table already has are not written again, so an import can be repeated. */
export function writeRows(tx: unknown, table: TableSchema, rows: readonly GivenRow[], onConflict: OnConflict): void {
  const writer = writerOf(tx, table);
  deferReferences(writer);
  for (const { row } of rows) {
    const existing = writer.get(keyOf(table, row));
    if (existing === undefined) writer.insert(row);
    else if (onConflict === 'replace' && !equalAsStored(existing, row)) writer.put(row);
  }
}

/**
 * Writes all rows, a thousand per transaction. If it is interrupted, the same call goes on from there.
 *
 * @param commit writes rows in one transaction
 * @param written called with the number of rows so far
 */
export async function writeInBatches(
  rows: readonly GivenRow[],
  commit: (rows: readonly GivenRow[]) => Promise<unknown>,
  signal: AbortSignal,
  written: (rows: number) => void,
): Promise<void> {
  let size = ROWS_PER_BATCH;
  for (let done = 0; done < rows.length;) {
    if (signal.aborted)
      throw new Failure(
        EXIT.interrupted,
        `interrupted after ${done} rows: repeat the command, and it goes on from there`,
      );
    const some = rows.slice(done, done + size);
    try {
      // One transaction at a time, so that no later row is written if these fail.
      await commit(some);
    } catch (error) {
      const mayComeLater = isMemoirError(error) && error.reason === 'ReferenceViolation' && done + size < rows.length;
      if (!mayComeLater) throw error;
      // A deferrable reference, or one in a cycle, can point to a later row, which has to be in the same transaction.
      size *= 2;
      continue;
    }
    done += some.length;
    written(done);
    size = ROWS_PER_BATCH;
  }
}
