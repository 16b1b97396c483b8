// Which input of a projection the body of a transaction has written, and the reads that are refused because of that.

import { MemoirError } from '../platform/errors.js';
import { readAfterWriteError } from '../txn/reads/read-after-write.js';
import type { BodyWrites } from '../txn/transaction-hooks.js';
import type { ProjectionDefinition } from './definition/projection.js';

type Definitions = readonly ProjectionDefinition[];

/** Refuses to read the table of a projection after the body has written input that is only folded when it ends. */
export function refusePendingFolds(
  projections: Definitions,
  table: string,
  writes: BodyWrites,
  rulesVersion: number,
): void {
  const input = pendingInput(projections, table, writes);
  if (input === undefined) return;
  const message =
    `a transaction reads ${table} after it has ${input}, which ${table} does not include yet. A projection includes ` +
    'only the events of the body, and only if it is read through `tx`. Read it before the first write, use a ' +
    'decider, or call readStale(tx, () => …) to get the rows from before the transaction';
  throw readAfterWriteError(rulesVersion, message, { projection: ownerOf(projections, table)!.name, table });
}

/**
 * Refuses a body that reads its own events in a table, and also changes a source of that table, in either order. The
 * folds of the batch see the sources as they are after the body, and so could write other rows than the body has read.
 */
export function refuseChangedSources(projections: Definitions, table: string, writes: BodyWrites): void {
  const owner = ownerOf(projections, table)!;
  for (const source of owner.sources.keys()) {
    const input = changeTo(projections, source, writes);
    if (input === undefined) continue;
    const message =
      `a transaction reads its own events in ${table}, and has also ${input}. That changes the source ${source} of ` +
      `the projection ${owner.name}, whose folds see a source only as it is after the transaction. Change ${source} ` +
      'in a separate transaction, or call readStale(tx, () => …) to get the rows from before the transaction';
    throw new MemoirError('ReadAfterWrite', message, { reason: 'ReadAfterWrite', projection: owner.name, table });
  }
}

function ownerOf(projections: Definitions, table: string): ProjectionDefinition | undefined {
  return projections.find(({ tables }) => tables.has(table));
}

/** Describes a write that changes a table, directly or through projections. */
function changeTo(projections: Definitions, table: string, writes: BodyWrites): string | undefined {
  return writes.hasWritten(table) ? `written to ${table}` : pendingInput(projections, table, writes);
}

/** Describes a write that will be folded into a table, also through other projections. */
function pendingInput(projections: Definitions, table: string, writes: BodyWrites): string | undefined {
  const owner = ownerOf(projections, table);
  if (owner === undefined) return undefined;
  for (const source of owner.changes.keys()) {
    const input = changeTo(projections, source, writes);
    if (input !== undefined) return input;
  }
  for (const type of owner.events.keys()) if (writes.hasEmitted(type)) return `emitted ${type}`;
  return undefined;
}
