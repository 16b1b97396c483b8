import { MemoirError } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import { createQuery, type Query } from '../../../query/facade.js';
import type { Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { UserQuery, type ResultPart } from '../access/user-query.js';
import { errorOfProblem, ProblemError } from '../http/problems.js';
import { isUser } from '../login.js';
import type { StoreRequest } from '../tenants/stores-options.js';
import type { ReadParts } from './read-parts.js';

/** Runs a query on the present state of the store that a user has for a request. It may return a promise. */
export type ReadStore = (user: User, request: Partial<StoreRequest>, query: Query) => unknown;

/** Implements `readAs` of a handler. */
export function readAs({ policy, limits }: ReadParts, readStore: ReadStore) {
  const unlimited = { ...limits, rowsPerQuery: Infinity, relationsPerQuery: Infinity };
  return async <A>(user: User, query: Query<A, never>, request: Partial<StoreRequest> = {}): Promise<A> => {
    // Require a user, or a visitor who is not logged in could read the tables with `read: true`.
    if (!isUser(user))
      throw new MemoirError('OptionInvalid', 'readAs needs a user with an id, as `authenticate` returns it');
    if ((query as Partial<Query> | undefined)?.data === undefined)
      throw new MemoirError('OptionInvalid', 'readAs needs a query of queryOn: rules cannot apply to a function');
    try {
      const checked = new UserQuery(query.data, new Rights(policy, user), unlimited, undefined);
      const result = await readStore(user, request, createQuery(checked.guarded(), query.data));
      return visibleOf(checked.resultPart(), result) as A;
    } catch (error) {
      throw error instanceof ProblemError ? errorOfProblem(error.problem, error.cause) : error;
    }
  };
}

function visibleOf(part: ResultPart, result: unknown): unknown {
  if (result === null || result === undefined) return result;
  if (Array.isArray(result)) return result.map((row) => visibleOf(part, row));
  const row = result as Row;
  const related = Array.from(part.related, ([name, one]) => [name, visibleOf(one.part, row[one.field])] as const);
  return { ...part.present(row), ...Object.fromEntries(related) };
}
