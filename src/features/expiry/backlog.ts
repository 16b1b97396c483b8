import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { References } from '../references/references.js';
import type { ExpiringTable } from './expiring-table.js';

/** The most expired rows that a transaction deletes in its own batch, unless it needs a backlog to be deleted. */
export const ROWS_MAX = 1024;

/** The number of rows from which the size of a table's rows is estimated. */
const SAMPLED_ROWS = 32;

export interface BacklogParts {
  readonly engine: Engine;
  readonly committer: Committer;
  readonly references: References;
  /** The projections that transactions fold now. */
  readonly projections: () => readonly ProjectionDefinition[];
  /** The limits of the whole store. */
  readonly limits: unknown;
}

/** More expired rows than a transaction deletes in passing. The timer deletes them, unless a body needs that first. */
export interface Backlog {
  /** The tables that have these rows. */
  readonly tables: readonly ExpiringTable[];
  /** The other expiring tables. Together, they have at most `ROWS_MAX` due rows. */
  readonly others: readonly ExpiringTable[];
  /** The tables that the deletion can change. */
  readonly changed: ReadonlySet<string>;
  /** These, and the tables in which deleting a row could find one of theirs by a reference. */
  readonly affected: ReadonlySet<string>;
}

/** Undefined if few rows are due, or if they must be deleted before any body runs. */
export function findBacklog(parts: BacklogParts, all: readonly ExpiringTable[], time: number): Backlog | undefined {
  const { engine, references, committer } = parts;
  const counts = new Map<string, number>();
  let room = ROWS_MAX;
  for (const table of all) {
    const count = table.count(engine.tables, time);
    if (count > room) counts.set(table.name, count);
    else room -= count;
  }
  // Expired rows would count against a limit of the store.
  if (counts.size === 0 || parts.limits !== undefined) return undefined;
  const changed = reachable(counts.keys(), (name) => references.to(name).map(({ table }) => table));
  // A projection is folded after the body, which would still find the backlog in its tables.
  if (parts.projections().some(({ sources }) => [...changed].some((name) => sources.has(name)))) return undefined;
  // A body that needs the backlog deleted must find room for that in its own batch. The estimate has a margin of 2.
  const isReferrer = (name: string) => references.from(name).some(({ target }) => changed.has(target));
  let bytes = 0;
  for (const name of changed) {
    const table = engine.tables.get(name)!;
    // Any row of a referring table may be changed, and an update is stored as two rows.
    bytes += meanRowBytes(table) * (isReferrer(name) ? 2 * table.rowCountAt(Infinity) : counts.get(name)!);
  }
  if (2 * bytes > (committer.bodyBytesMax ?? Infinity)) return undefined;
  return {
    tables: all.filter(({ name }) => counts.has(name)),
    others: all.filter(({ name }) => !counts.has(name)),
    changed,
    affected: reachable(changed, (name) => references.from(name).map(({ target }) => target)),
  };
}

function reachable(first: Iterable<string>, next: (name: string) => readonly string[]): ReadonlySet<string> {
  const names = new Set(first);
  for (const name of names) for (const other of next(name)) names.add(other);
  return names;
}

function meanRowBytes({ rows, rowSize }: TableState): number {
  let bytes = 0;
  let count = 0;
  for (let slot = 0; slot < rows.length; slot += Math.ceil(rows.length / SAMPLED_ROWS)) {
    // Take the next row, since the slot may be empty.
    while (slot < rows.length - 1 && rows.at(slot) === undefined) slot++;
    const row = rows.at(slot);
    if (row === undefined) break;
    bytes += rowSize.of(row);
    count++;
  }
  return bytes / Math.max(1, count);
}
