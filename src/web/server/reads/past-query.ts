import { MemoirError, type Position, type Steps, type Tables, type View } from '../../../core/facade.js';
import type { Selection } from '../../../query/facade.js';
import { PastRights } from '../access/past-rights.js';
import { staleRuleError } from '../access/rights.js';
import type { UserQuery } from '../access/user-query.js';
import { isNotRecomputable, notRecomputableError, ProblemError } from '../http/problems.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { Requester } from '../resources/state-reader.js';
import type { ReadParts } from './read-parts.js';

/**
 * Lends a past state to `read`, with the selection that finds what the user may see of it. `read` can be restarted, as
 * the work of `StateReader.past`.
 *
 * @throws `ProblemError` if the past of a table of the query is denied, or a projection is stale
 */
export function* readPast<A>(
  parts: ReadParts,
  request: Requester,
  query: UserQuery,
  at: number | Date | Position,
  read: (view: View<Tables>, selection: Selection) => Steps<A>,
): Steps<A> {
  const { reader } = parts;
  query.rights.checkPast(query.tables, 'at');
  try {
    return yield* reader.past(request, at, (past) =>
      reader.present(request, function* (present) {
        query.rights.checkProjections(query.tables, present);
        using working = request.charge();
        using rights = new PastRights(parts, request, query.rights);
        rights.judgeBy(present, new QueryMeter(parts, working));
        return yield* read(past, query.guarded({ ruleOf: (table) => rights.ruleOf(table, past.offset) }));
      }),
    );
  } catch (error) {
    if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
    if (isNotRecomputable(error)) throw notRecomputableError('at').causedBy(error);
    // A recomputed past is never stale, so a rule has read the present rows of a projection that awaits its build.
    if (reader.boundaries.size > 0) throw staleRuleError().causedBy(error);
    // Rows that a projection lacks in a past state never appear, so a retry would fail too.
    const detail = 'a projection is not up to date in that state';
    throw new ProblemError(410, { code: error.code, detail, path: 'at' });
  }
}
