import { show, type MemoirError } from '../platform/errors.js';
import type { ProjectionParts } from './projections-feature.js';
import type { OffsetRange } from '../log/history/archive.js';
import type { Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { AnyRowChange } from '../engine/history/row-history.js';

/**
 * Removes the changes from a row's history that date from when its projection was stale, if a rebuild had to correct
 * the row. Otherwise they may be right, so they stay, with a warning. It also warns of any time without rows.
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
  // On a shared log, an old gap is known only once a state in it was inspected. A rebuild may be the end of one.
  const beforeRebuilds = changes.flatMap(({ offset, meta }) => (meta['projection'] === undefined ? [] : offset - 1));
  const suspects = [from, to, ...beforeRebuilds, ...parts.projectionPast.startsOfGaps(projection.name)];
  const stale = corrected ?? (yield* states.firstRefusal(suspects.filter((one) => from <= one && one <= to)));
  const doubt = stale ?? (yield* states.discontinuity(from - 1, to));
  if (doubt !== undefined) warnOfMissingRows(parts, 'history', states, doubt);
  return corrected === undefined ? changes : changes.filter(({ offset }) => states.known(offset) === undefined);
}

/** Only warns if a projection has no rows at either end of a diff, because the diff is right for the other tables. */
export function* warnOfStaleDiff(parts: ProjectionParts, from: number, to: number, pacer: Pacer): Steps<void> {
  if (from === to || parts.settings.projectionPast === 'recomputed') return;
  for (const { name, tables } of parts.settings.projections) {
    for (const table of tables.keys()) {
      const states = new StaleStates(parts, name, table, pacer);
      const stale = (yield* states.firstRefusal([from, to])) ?? (yield* states.discontinuity(from, to));
      if (stale === undefined) continue;
      warnOfMissingRows(parts, 'diff', states, stale);
      break;
    }
  }
}

function warnOfMissingRows(
  { settings }: ProjectionParts,
  method: 'history' | 'diff',
  { table, projection }: { readonly table: string; readonly projection: string },
  { message }: { readonly message: string },
): void {
  const text = `\`${method}\` may lack changes of ${show(table)}, or show outdated rows: ${message}`;
  settings.warn('HistoryIncomplete', { path: method, table, projection }, () => text);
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
    const states = [Math.min(from, to), Math.max(from, to)] as const;
    const all = yield* this.parts.projectionPast.replays.discontinuitiesBetween(states, this.pacer, [this.table]);
    const found = all.find(({ offset }) => this.known(offset - 1) === undefined);
    return found && { message: `batch ${found.offset} may not continue from the earlier rows of ${this.projection}` };
  }
}
