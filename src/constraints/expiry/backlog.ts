import { hasKind } from '../../codecs/shapes/shape.js';
import type { Engine } from '../../engine/tables/engine.js';
import { measureRows } from '../../engine/tables/row-size.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { References } from '../references/references.js';
import type { ExpiringTable } from './expiring-table.js';

/** The most expired rows that a transaction deletes in its own batch, unless it needs a backlog to be deleted. */
export const ROWS_MAX = 1024;

export interface BacklogParts {
  readonly engine: Engine;
  readonly committer: Committer;
  readonly references: References;
  /** The projections that transactions fold now. */
  readonly projections: () => readonly ProjectionDefinition[];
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
  const tables: ExpiringTable[] = [];
  let room = ROWS_MAX;
  for (const table of all) {
    const count = table.count(engine.tables, time);
    if (count > room) tables.push(table);
    else room -= count;
  }
  if (tables.length === 0) return undefined;
  const names = tables.map(({ name }) => name);
  const changed = reachable(names, (name) => references.to(name).map(({ table }) => table));
  // A projection is folded after the body, which would still find the backlog in its tables.
  if (parts.projections().some(({ sources }) => [...changed].some((name) => sources.has(name)))) return undefined;
  // A body that needs the backlog deleted must find room for that in its own batch. A quarter is kept for the body.
  let bytes = 0;
  for (const name of changed) {
    if (committer.bodyBytesMax === undefined) break;
    // The rows of a referring table may be updated, and an update is stored as two rows.
    const isReferrer = references.from(name).some(({ target }) => changed.has(target));
    bytes += (isReferrer ? 2 : 1) * storedBytesMax(engine.tables.get(name)!);
    if (bytes > 0.75 * committer.bodyBytesMax) return undefined;
  }
  return {
    tables,
    others: all.filter((table) => !tables.includes(table)),
    changed,
    affected: reachable(changed, (name) => references.from(name).map(({ target }) => target)),
  };
}

function reachable(first: Iterable<string>, next: (name: string) => readonly string[]): ReadonlySet<string> {
  const names = new Set(first);
  for (const name of names) for (const other of next(name)) names.add(other);
  return names;
}

/** An upper bound for all rows of a table in the log. Only the first call reads them: the table then keeps the sum. */
function storedBytesMax({ rows, rowSize, definition }: TableState): number {
  // The size of a row leaves out keys and the digits of bigints. It counts 1 byte for a character of up to 3.
  if (hasKind(definition.shape, ['map', 'plain', 'bigint'])) return Infinity;
  measureRows(rowSize, rows.entries());
  return 3 * rowSize.current;
}
