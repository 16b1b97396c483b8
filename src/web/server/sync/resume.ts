import { MemoirError, type Position, type Steps, type Tables, type View } from '../../../core/facade.js';
import { compileQuery, Run } from '../../../query/facade.js';
import { isServedAsRows } from '../../protocol/served-form.js';
import type { SyncResume } from '../../protocol/sync.js';
import type { UserQuery } from '../access/user-query.js';
import { ProblemError } from '../http/problems.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { Charge } from '../resources/memory-account.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { Requester } from '../resources/state-reader.js';
import type { User } from '../../../features/sessions/caller.js';
import { checksumOf } from './row-changes.js';
import type { RowEncoder } from './row-encoder.js';
import { rowSelection } from './row-selection.js';
import { RowSet, type RowsVersion } from './row-set.js';
import type { Tokens } from './tokens.js';

export interface ResumeParts extends ReadParts {
  readonly tokens: Tokens;
  readonly encoder: RowEncoder;
}

/** The request that resumes. A refusal of its charges must not end it, because a whole state needs none of them. */
export interface Resumer extends Requester {
  readonly user: User;
  queryOf(data: unknown): UserQuery;
  /** The present rows of a query, if the request subscribes to it again. */
  rowSetOf(query: UserQuery): RowSet | undefined;
}

/** The rows that a client holds, and the state that they are of. */
export interface HeldRows {
  readonly position: Position;
  readonly sets: readonly RowsVersion[];
}

/** False if a copy of that state must be replaced as a whole. */
export function canResumeFrom({ lineage, offset }: Position, store: ReadParts['store']): boolean {
  return lineage === store.lineage && offset >= store.lastErasure;
}

/** Finds what a client holds by running its old subscriptions on the state of its token. Undefined if it cannot. */
export function* heldRows(parts: ResumeParts, resume: SyncResume, request: Resumer): Steps<HeldRows | undefined> {
  const { store, limits, tokens, reader, scheduler } = parts;
  if (resume.subscriptions.length > limits.subscriptionsPerConnection) return undefined;
  const queries: (UserQuery | undefined)[] = [];
  for (const data of resume.subscriptions) {
    queries.push(validQueryOf(data, request));
    if (scheduler.isDue()) yield;
  }
  const held = tokens.read(resume, request.user, tokens.digestOf(queries.map((query) => query?.key ?? '')));
  if (held === undefined || !canResumeFrom(held, store)) return undefined;
  const position = { lineage: held.lineage, offset: held.offset };
  // After a restart, each client asks for another state. A whole state is sent sooner than all of those are loaded.
  if (reader.wouldWaitFor(position)) return undefined;
  const served = queries.filter((query, i) => !held.failed.includes(i) && isServedAsRows(query!.selection));
  const charge = request.charge();
  try {
    const sets = yield* reader.past(request, position, (view) =>
      rowsIn(view, served as UserQuery[], request, parts, charge),
    );
    return checksumOf(sets) === held.checksum ? { position, sets } : undefined;
  } catch (error) {
    charge.release();
    // The state is gone, or cannot be read within the limits.
    if (error instanceof MemoirError || error instanceof ProblemError) return undefined;
    throw error;
  }
}

function validQueryOf(data: unknown, request: Resumer): UserQuery | undefined {
  try {
    return request.queryOf(data);
  } catch {
    return undefined;
  }
}

/** The rows that subscriptions had in some state. */
function* rowsIn(
  view: View<Tables>,
  queries: readonly UserQuery[],
  request: Resumer,
  parts: ResumeParts,
  charge: Charge,
): Steps<RowsVersion[]> {
  // It begins again when a part of the state has been loaded.
  charge.resize(0);
  const sets: RowsVersion[] = [];
  for (const query of queries) {
    const selection = rowSelection(query.selection, parts.policy);
    const { rows } = yield* compileQuery(query.guarded({ selection }))(new Run(view, new QueryMeter(parts, charge)));
    const present = request.rowSetOf(query);
    if (present?.isFlat === true) sets.push(yield* present.earlierVersion(rows as readonly unknown[], charge));
    else sets.push(yield* new RowSet(selection, query, parts, charge).replace(rows as readonly unknown[]));
  }
  return sets;
}
