import { MemoirError, show } from '../platform/errors.js';
import { ownerOf } from './past/refusals.js';
import { refuseRemovedHistory } from './past/removed-versions.js';
import type { ProjectionParts } from './projections-feature.js';
import type { OffsetRange } from '../log/history/archive.js';
import type { Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { DiffQuery } from '../engine/history/past-source.js';
import type { AnyRowChange } from '../engine/history/row-history.js';

/**
 * Refuses the history of a row for a range in which its projection was stale, had no rows, or lacks erased ones.
 *
 * @param changes those that the log has for the row. They show rebuilds that no read has met yet.
 * @throws `ProjectionStale`
 */
export function* refuseStaleHistory(
  parts: ProjectionParts,
  table: string,
  { from, to }: OffsetRange,
  changes: readonly Pick<AnyRowChange, 'offset' | 'meta' | 'kind'>[],
  pacer: Pacer,
): Steps<void> {
  if (from > to) return;
  refuseRemovedHistory(parts, table, { from, to }, changes);
  const projection = ownerOf(parts.projector?.definitions ?? [], table);
  if (projection === undefined) return;
  const states = new StaleStates(parts, projection, table, pacer);
  // On a shared log, an old gap is known only once a state in it was inspected. A rebuild may be the end of one.
  const beforeRebuilds = changes.flatMap(({ offset, meta }, i) => (i === 0 || 'projection' in meta ? offset - 1 : []));
  const suspects = [from, to, ...beforeRebuilds, ...parts.projectionPast.startsOfGaps(projection)];
  const stale = yield* states.firstRefusal(suspects.filter((one) => from <= one && one <= to));
  const doubt = stale ?? (yield* states.discontinuity(from - 1, to));
  if (doubt === undefined) return;
  const message = `the history of ${show(table)} is incomplete, so pass a later \`from\`: ${doubt.message}`;
  throw new MemoirError('ProjectionStale', message, { table, projection, ...(stale && { offset: stale.offset! }) });
}

/**
 * Refuses a diff of a projection's table that was stale, had no rows, or lacks erased ones in one of the two states.
 *
 * @throws `ProjectionStale`
 */
export function* refuseStaleDiff(parts: ProjectionParts, { from, to, tables }: DiffQuery, pacer: Pacer): Steps<void> {
  const { settings, projectionPast } = parts;
  // A recomputed past has no such states.
  if (from === to || settings.projectionPast === 'recomputed') return;
  for (const { name: projection, tables: own } of settings.projections) {
    for (const table of own.keys()) {
      if (tables?.has(table) === false) continue;
      const offset = [from, to].find((end) => projectionPast.incomplete.has(projection, end));
      if (offset !== undefined) {
        const message = `an erasure has removed versions of its rows at offset ${offset}`;
        throw incompleteDiffError(table, projection, { message, offset });
      }
      const states = new StaleStates(parts, projection, table, pacer);
      const doubt = (yield* states.firstRefusal([from, to])) ?? (yield* states.discontinuity(from, to));
      if (doubt !== undefined) throw incompleteDiffError(table, projection, doubt);
    }
  }
}

export function incompleteDiffError(
  table: string,
  projection: string,
  { message, code = 'ProjectionStale', reason, offset }: Pick<MemoirError, 'message'> & Partial<MemoirError>,
): MemoirError {
  const text = `the diff of ${show(table)} is incomplete, so pass \`{ tables }\` without it, or compare later states`;
  const fields = {
    table,
    projection,
    ...(reason !== undefined && { reason }),
    ...(offset !== undefined && { offset }),
  };
  return new MemoirError(code, `${text}: ${message}`, fields);
}

/** The states in which a release has left a projection's table out of date, each with the error that a view throws. */
export class StaleStates {
  constructor(
    readonly parts: ProjectionParts,
    readonly projection: string,
    readonly table: string,
    readonly pacer: Pacer,
  ) {}

  /** The error of a state known to be stale, without reading the log. Lacking erased rows does not count as stale. */
  known(offset: number): MemoirError | undefined {
    const { projectionPast } = this.parts;
    if (offset === 0 || projectionPast.incomplete.has(this.projection, offset)) return undefined;
    const source = projectionPast.sourceOf(offset, this.table);
    return typeof source === 'string' ? undefined : source;
  }

  /** The error of the first of some states in which the table was stale, or did not exist. */
  *firstRefusal(offsets: readonly number[]): Steps<MemoirError | undefined> {
    const { archive } = this.parts.retained;
    for (const offset of offsets) {
      if (archive !== undefined) yield* archive.inspectState(offset, this.pacer);
      const error = this.known(offset);
      if (error !== undefined) return error;
    }
    return undefined;
  }

  /** Describes a batch between two states that follows a readable state, and may lack changes of the table. */
  *discontinuity(from: number, to: number): Steps<{ readonly message: string } | undefined> {
    const states = [Math.min(from, to), Math.max(from, to)] as const;
    const all = yield* this.parts.projectionPast.replays.discontinuitiesBetween(states, this.pacer, [this.table]);
    const found = all.find(({ offset }) => this.known(offset - 1) === undefined);
    return found && { message: `batch ${found.offset} may not continue from the earlier rows of ${this.projection}` };
  }
}
