import { MemoirError, type Position } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import { compileQuery, createQuery, Run, type Query, type ServedResult } from '../../../query/facade.js';
import { toWire } from '../../protocol/wire-values.js';
import type { Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { UserQuery, type ResultPart } from '../access/user-query.js';
import type { ReadAsOptions } from '../handler-types.js';
import { errorOfProblem, ProblemError } from '../http/problems.js';
import { isUser } from '../login.js';
import { MemoryAccount } from '../resources/memory-account.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { StoreRequest } from '../tenants/stores-options.js';
import { readPoint } from './parameters.js';
import { readPast } from './past-query.js';
import type { ReadParts } from './read-parts.js';

/** Calls `read` with the parts of the store that a user has for a request. Both may return a promise. */
export type ReadStore = (user: User, request: Partial<StoreRequest>, read: (parts: ReadParts) => unknown) => unknown;

const NO_LIMITS = {
  rowsPerQuery: Infinity,
  relationsPerQuery: Infinity,
  workPerQuery: Infinity,
  msPerQuery: Infinity,
  memoryPerUser: Infinity,
  memoryPerProcess: Infinity,
};

/** Implements `readAs` of a handler. */
export function readAs({ policy, limits }: ReadParts, readStore: ReadStore) {
  const unlimited = { ...limits, ...NO_LIMITS };
  return async <A, B>(
    user: User,
    query: Query<A, never, B>,
    request: ReadAsOptions = {},
  ): Promise<ServedResult<A, B>> => {
    // Require a user, or a visitor who is not logged in could read the tables with `read: true`.
    if (!isUser(user))
      throw new MemoirError('OptionInvalid', 'readAs needs a user with an id, as `authenticate` returns it');
    if ((query as Partial<Query> | undefined)?.data === undefined)
      throw new MemoirError('OptionInvalid', 'readAs needs a query of queryOn: rules cannot apply to a function');
    try {
      const at = request.at === undefined ? undefined : readPoint(toWire(request.at));
      const checked = new UserQuery(query.data, new Rights(policy, user), unlimited, undefined);
      const result = await readStore(user, request, (parts) =>
        at === undefined ? parts.store.read(createQuery(checked.guarded(), query.data)) : resultAt(parts, checked, at),
      );
      return visibleOf(checked.resultPart(), result) as ServedResult<A, B>;
    } catch (error) {
      throw error instanceof ProblemError ? errorOfProblem(error.problem, error.cause) : error;
    }
  };
}

/** Runs a query on a past state in time slices, without counting towards any limit of the server. */
async function resultAt(shared: ReadParts, query: UserQuery, at: number | Date | Position): Promise<unknown> {
  const { limits } = query;
  const parts = { ...shared, limits, memory: new MemoryAccount(limits) };
  const request = { signal: new AbortController().signal, charge: () => parts.memory.charge() };
  const reading = readPast(parts, request, query, at, (view, selection) =>
    compileQuery(selection)(new Run(view, new QueryMeter(parts, request.charge()))),
  );
  return (await parts.scheduler.run(request, reading)).rows;
}

function visibleOf(part: ResultPart, result: unknown): unknown {
  if (result === null || result === undefined) return result;
  if (Array.isArray(result)) return result.map((row) => visibleOf(part, row));
  const row = result as Row;
  const related = Array.from(part.related, ([name, one]) => [name, visibleOf(one.part, row[one.field])] as const);
  return { ...part.present(row), ...Object.fromEntries(related) };
}
