import { MemoirError } from '../platform/errors.js';
import type { BodyWrites } from '../txn/transaction-hooks.js';
import type { ProjectionDefinition } from './definition/projection.js';

type Projections = readonly ProjectionDefinition[];

/**
 * Refuses to read the table of a projection after the body has written input that is only folded when it ends. The code
 * is not `ProjectionStale`, which clients retry.
 */
export function refusePendingFolds(projections: Projections, table: string, writes: BodyWrites): void {
  const input = pendingInput(projections, table, writes);
  if (input === undefined) return;
  const projection = ownerOf(projections, table)!.name;
  throw new MemoirError('OptionInvalid', explain(table, input), { reason: 'ReadAfterWrite', projection, table });
}

function explain(table: string, input: string): string {
  return (
    `a transaction reads ${table} after it has ${input}. Folds run after the body, so ${table} does not include ` +
    'that yet. Read it before the first write, use a decider, or call readStale(tx, () => …) to get the rows from ' +
    'before the transaction'
  );
}

function ownerOf(projections: Projections, table: string): ProjectionDefinition | undefined {
  return projections.find(({ tables }) => tables.has(table));
}

/** Describes a write that will be folded into a table, also through other projections. */
function pendingInput(projections: Projections, table: string, writes: BodyWrites): string | undefined {
  const owner = ownerOf(projections, table);
  if (owner === undefined) return undefined;
  for (const source of owner.changes.keys()) {
    const input = writes.hasWritten(source) ? `written to ${source}` : pendingInput(projections, source, writes);
    if (input !== undefined) return input;
  }
  for (const type of owner.events.keys()) if (writes.hasEmitted(type)) return `emitted ${type}`;
  return undefined;
}
