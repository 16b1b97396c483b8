import { MemoirError, show } from '../platform/errors.js';
import type { ProjectionParts } from './projections-feature.js';
import type { OffsetRange } from '../log/history/archive.js';
import type { Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { AnyRowChange } from '../engine/history/row-history.js';

/**
 * Removes the changes from a row's history that date from when its projection was stale, if a rebuild had to correct
 * the row. Otherwise they may be right, so they stay, with a warning.
 *
 * @returns the changes without the wrong ones
 * @throws `ProjectionStale` instead of leaving out a part of an explicit range
 */
export function* withoutStaleChanges(
  parts: ProjectionParts,
  table: string,
  { from, to, isExplicit }: OffsetRange & { readonly isExplicit: boolean },
  changes: readonly AnyRowChange[],
  pacer: Pacer,
): Steps<readonly AnyRowChange[]> {
  const projection = parts.projector?.definitions.find(({ tables }) => tables.has(table));
  if (projection === undefined || from > to) return changes;
  const states = new StaleStates(parts, projection.name, table, pacer);
  const atEnd = yield* states.inspect(to);
  // Do not throw for a range that ends at the head, which is stale only until the rebuild.
  if (atEnd !== undefined && isExplicit && to < parts.log.head) throw atEnd;
  let corrected: MemoirError | undefined;
  for (let i = changes.length - 1; i >= 0 && corrected === undefined; i--) {
    const { offset } = changes[i]!;
    const mayBeRebuild = (i === 0 || states.known(offset - 1) !== undefined) && states.known(offset) === undefined;
    if (mayBeRebuild && offset > from) corrected = yield* states.inspect(offset - 1);
    if (pacer.isDue()) yield pacer.pause();
  }
  if (corrected !== undefined && isExplicit) throw corrected;
  const atFirst = changes.length === 0 ? undefined : states.known(changes[0]!.offset);
  const stale = corrected ?? atEnd ?? atFirst ?? (yield* states.inspect(from));
  const doubt = stale ?? (yield* states.discontinuity(from - 1, to));
  if (doubt !== undefined) states.warn('history', doubt);
  return corrected === undefined ? changes : changes.filter(({ offset }) => states.known(offset) === undefined);
}

/** Only warns if a projection is stale at either end of a diff, because the diff is right for the other tables. */
export function* warnOfStaleDiff(parts: ProjectionParts, from: number, to: number, pacer: Pacer): Steps<void> {
  if (from === to || parts.settings.projectionPast === 'recomputed') return;
  for (const { name, tables } of parts.settings.projections) {
    for (const table of tables.keys()) {
      const states = new StaleStates(parts, name, table, pacer);
      const stale =
        (yield* states.inspect(from)) ?? (yield* states.inspect(to)) ?? (yield* states.discontinuity(from, to));
      if (stale === undefined) continue;
      states.warn('diff', stale);
      break;
    }
  }
}

/** The states in which a release has left a projection's table out of date, each with the error that a view throws. */
class StaleStates {
  constructor(
    readonly parts: ProjectionParts,
    readonly projection: string,
    readonly table: string,
    readonly pacer: Pacer,
  ) {}

  /** The error of a state known to be stale, without reading the log. Lacking erased rows does not count as stale. */
  known(offset: number): MemoirError | undefined {
    const { views, projectionPast } = this.parts;
    try {
      if (offset > 0 && !projectionPast.isIncomplete(this.projection, offset)) views.tableCheck!()(this.table, offset);
      return undefined;
    } catch (error) {
      if (error instanceof MemoirError && error.code === 'ProjectionStale') return error;
      throw error;
    }
  }

  /** Like `known`, but also reads the state's schema. A table that did not exist yet does not count as stale. */
  *inspect(offset: number): Steps<MemoirError | undefined> {
    const { archive } = this.parts.retained;
    if (archive === undefined) return this.known(offset);
    yield* archive.inspectState(offset, this.pacer);
    const error = this.known(offset);
    return error && (yield* archive.storedForm(this.table, offset, this.pacer)) !== 'absent' ? error : undefined;
  }

  /** Describes a batch between two states that follows a readable state, and may lack changes of the table. */
  *discontinuity(from: number, to: number): Steps<{ readonly message: string } | undefined> {
    const all = yield* this.parts.projectionPast.discontinuitiesBetween([from, to], this.pacer, [this.table]);
    const found = all.find(({ offset }) => this.known(offset - 1) === undefined);
    return found && { message: `batch ${found.offset} may not continue from the earlier rows of ${this.projection}` };
  }

  warn(method: 'history' | 'diff', { message }: { readonly message: string }): void {
    const { table, projection } = this;
    const text = `\`${method}\` may lack changes of ${show(table)}, or show outdated rows: ${message}`;
    this.parts.settings.warn('HistoryIncomplete', { path: method, table, projection }, () => text);
  }
}
