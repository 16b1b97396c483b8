// What `history` and `diff` return inside a command under the rules of version 0. They leave out what they cannot know,
// where today's throw. Do not change these results: a replicated entry must keep its outcome.

import type { AnyRowChange } from '../../engine/history/row-history.js';
import type { HistoryQuery } from '../../engine/history/past-source.js';
import type { AnyChange } from '../../log/batch.js';
import type { Steps } from '../../platform/async/steps.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { ProjectionParts } from '../projections-feature.js';
import { StaleStates } from '../stale-history.js';
import { ownerOf } from './refusals.js';
import { isRemoval } from './removed-versions.js';

/**
 * A row's history without removed versions, and without those of a stale projection if a rebuild has corrected the row.
 *
 * @throws `ProjectionStale` instead of leaving stale versions out of an explicit range
 */
export function* certainHistory(
  parts: ProjectionParts,
  table: string,
  { from, to, isExplicit }: HistoryQuery,
  changes: readonly AnyRowChange[],
  pacer: Pacer,
): Steps<readonly AnyRowChange[]> {
  const real = changes.filter((change) => !isRemoval(parts, table, change));
  const projection = ownerOf(parts.projector?.definitions ?? [], table);
  if (projection === undefined || from > to) return real;
  const states = new StaleStates(parts, projection, table, pacer);
  const atEnd = yield* inspect(states, to);
  if (atEnd !== undefined && isExplicit && to < parts.log.head) throw atEnd;
  for (let i = changes.length - 1; i >= 0; i--) {
    const { offset } = changes[i]!;
    const mayBeRebuild = (i === 0 || states.known(offset - 1) !== undefined) && states.known(offset) === undefined;
    const corrected = mayBeRebuild && offset > from ? yield* inspect(states, offset - 1) : undefined;
    if (corrected === undefined) continue;
    if (isExplicit) throw corrected;
    return real.filter((change) => states.known(change.offset) === undefined);
  }
  return real;
}

/** The error of a stale state. A table that did not exist yet does not count as stale. */
function* inspect(states: StaleStates, offset: number): Steps<MemoirError | undefined> {
  const error = yield* states.firstRefusal([offset]);
  const { archive } = states.parts.retained;
  if (error === undefined || archive === undefined) return error;
  return (yield* archive.storedForm(states.table, offset, states.pacer)) === 'absent' ? undefined : error;
}

/** A diff without the rows that an incomplete end lacks, since they may have existed there. */
export function certainDiff(
  { settings, projectionPast }: ProjectionParts,
  ends: readonly [from: number, to: number],
  changes: readonly AnyChange[],
): readonly AnyChange[] {
  if (settings.projectionPast === 'recomputed') return changes;
  return changes.filter(({ table, kind }) => {
    const projection = ownerOf(settings.projections, table);
    if (projection === undefined || kind === 'update') return true;
    return !projectionPast.incomplete.has(projection, ends[kind === 'insert' ? 0 : 1]);
  });
}
