import {
  incompleteRanges,
  newestRangeOffset,
  removalRanges,
  type IncompleteRange,
  type RemovalRange,
} from '../../log/system-catalog/incomplete-ranges.js';
import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import type { HistoryStamp } from '../../log/history/history-stamp.js';
import { ownerOf, type CheckTable } from './refusals.js';

export interface IncompleteStatesParts {
  readonly log: { stamp(): HistoryStamp };
  readonly metadata: { readonly sequences: ReadonlyMap<string, number> };
  readonly projections: readonly ProjectionDefinition[];
  /** The other checks of a table, which run first. */
  readonly check: CheckTable;
}

/**
 * The past states in which the tables of a projection lack rows, because these were made from values that are erased.
 * The ranges are sequences, so that snapshots and replicas have them.
 */
export class IncompleteStates {
  readonly #parts: IncompleteStatesParts;
  #stamp: HistoryStamp | undefined;
  #newest: number | undefined;
  #ranges: ReadonlyMap<string, readonly IncompleteRange[]> = new Map();
  #removals: readonly RemovalRange[] = [];
  #check: CheckTable;

  constructor(parts: IncompleteStatesParts) {
    this.#parts = parts;
    this.#check = parts.check;
  }

  /** The check for a view that is opened now. Later erasures do not change it: the view keeps what it shows. */
  tableCheck(): CheckTable {
    if (this.#parts.projections.length > 0) this.#update();
    return this.#check;
  }

  /** True if a projection lacks rows in any of the states from one offset to another. */
  has(projection: string, from: number, to = from): boolean {
    this.#update();
    return this.#ranges.get(projection)?.some((one) => one.from <= to && from <= one.to) === true;
  }

  /** The projections that lack rows at an offset, defined or not, each with its next complete state. */
  at(offset: number): ReadonlyMap<string, number> {
    this.#update();
    const found = new Map<string, number>();
    if (offset >= (this.#newest ?? 0)) return found;
    for (const [projection, ranges] of this.#ranges) {
      const range = rangeAt(ranges, offset);
      if (range !== undefined) found.set(projection, range.to + 1);
    }
    return found;
  }

  /** True if the deletions from a table in a batch only mark where an erasure has removed versions of rows. */
  hasRemovals(table: string, offset: number): boolean {
    this.#update();
    return this.#removals.some((one) => one.table === table && one.from <= offset && offset <= one.to);
  }

  #update(): void {
    const { log, metadata, projections, check } = this.#parts;
    const newest = newestRangeOffset(metadata.sequences);
    if (newest === this.#newest && this.#stamp?.wasRestored === false) return;
    this.#newest = newest;
    this.#stamp = log.stamp();
    const ranges = newest === undefined ? new Map<string, IncompleteRange[]>() : rangesIn(metadata.sequences);
    this.#ranges = ranges;
    this.#removals = newest === undefined ? [] : removalRanges(metadata.sequences);
    this.#check = (table, offset) => {
      check(table, offset);
      if (newest === undefined || offset >= newest) return;
      const projection = ownerOf(projections, table);
      const range = projection === undefined ? undefined : rangeAt(ranges.get(projection), offset);
      if (range !== undefined) throw incompleteError(table, projection!, offset, range);
    };
  }
}

function rangesIn(sequences: ReadonlyMap<string, number>): ReadonlyMap<string, readonly IncompleteRange[]> {
  const ranges = Map.groupBy(incompleteRanges(sequences), ({ projection }) => projection);
  // If ranges overlap, `rangeAt` must find the one that ends last.
  for (const list of ranges.values()) list.sort((a, b) => b.to - a.to);
  return ranges;
}

function rangeAt(ranges: readonly IncompleteRange[] | undefined, offset: number): IncompleteRange | undefined {
  return ranges?.find(({ from, to }) => from <= offset && offset <= to);
}

function incompleteError(table: string, projection: string, offset: number, { to }: IncompleteRange): MemoirError {
  const message =
    `table ${table} is incomplete at offset ${offset}, because rows of the projection ${projection} may have been ` +
    `made from values that have been erased: read it at offset ${to + 1} or later`;
  return new MemoirError('ProjectionStale', message, { table, projection, offset });
}
