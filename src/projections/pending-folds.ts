import type { Warn } from '../platform/warnings.js';
import type { BodyWrites } from '../txn/transaction-hooks.js';
import type { ProjectionDefinition } from './definition/projection.js';

type Projections = readonly ProjectionDefinition[];

/** Warns if a body reads the table of a projection after it has written input that is only folded when it ends. */
export function reportPendingFolds(warn: Warn, projections: Projections, table: string, writes: BodyWrites): void {
  const input = pendingInput(projections, table, writes);
  if (input === undefined) return;
  warn(
    'FoldPending',
    { projection: ownerOf(projections, table)!.name, table },
    () =>
      `a transaction reads ${table} after it has ${input}. Folds run after the body, so ${table} does not include ` +
      `that yet. If the state before the transaction is meant, read it before the first write, or take the table ` +
      `there: \`const before = tx.${table}\``,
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
  const event = owner.events.size === 0 ? undefined : writes.events?.find(({ type }) => owner.events.has(type));
  return event && `emitted ${event.type}`;
}
