import { MemoirError } from '../../platform/errors.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import type { ProjectionParts } from '../../projections/projections-feature.js';
import { SlicedRead } from '../sliced-read.js';
import { FoldPlan } from './fold-plan.js';

/** Warns of each projection with retained states that `projectionPast: 'recorded'` reads, and `recomputed` refuses. */
export async function warnOfUnreadablePast(parts: ProjectionParts): Promise<void> {
  const { settings, retained } = parts;
  const { retainedFrom } = retained;
  if (settings.projectionPast !== 'recomputed' || retainedFrom === 1) return;
  const plan = new FoldPlan(parts);
  for (const projection of plan.projections) {
    const table = projection.tables.keys().next().value!;
    const boundary = plan.boundaryOf(table);
    if (boundary === Infinity || boundary < retainedFrom || canFold(plan, projection, boundary - 1)) continue;
    // The last states before a rebuild may be stale, so the oldest batch is tested, too.
    if (!(await isAnyRecorded(parts, table, [boundary - 1, Math.min(retainedFrom, boundary - 1)]))) continue;
    settings.warn(
      'ProjectionNotRetained',
      { projection: projection.name, path: 'projectionPast', offset: boundary },
      () =>
        `the states of the projection ${projection.name} before offset ${boundary} are unreadable with ` +
        `\`projectionPast: 'recomputed'\`, because the log no longer has the batches before ${retainedFrom}. To read ` +
        "the rows that were written then, set `projectionPast: 'recorded'`. This warning ends when retention has " +
        'removed those states',
    );
  }
}

function canFold(plan: FoldPlan, projection: ProjectionDefinition, offset: number): boolean {
  try {
    plan.membersFor(projection, offset);
    return true;
  } catch (error) {
    if (error instanceof MemoirError && error.reason === 'NotRecomputable') return false;
    throw error;
  }
}

/** True if the recorded rows of a table can be read at one of the offsets. A new projection has none. */
async function isAnyRecorded(parts: ProjectionParts, table: string, offsets: readonly number[]): Promise<boolean> {
  try {
    return await new SlicedRead(parts, undefined).run(function* (pacer) {
      for (const offset of offsets) {
        if (parts.retained.archive !== undefined) yield* parts.retained.archive.inspectState(offset, pacer);
        if (typeof parts.projectionPast.sourceOf(offset, table, 0) === 'string') return true;
      }
      return false;
    });
  } catch (error) {
    // Unreadable batches must not prevent opening. A later read of them reports the error.
    if (error instanceof MemoirError) return false;
    throw error;
  }
}
