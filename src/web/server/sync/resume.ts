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
import type { User } from '../../../commands/sessions/caller.js';
import { checksumOf } from './row-changes.js';
import type { RowEncoder } from './row-encoder.js';
import { rowSelection } from './row-selection.js';
import { RowSet, type RowsVersion } from './row-set.js';
import type { Tokens } from './tokens.js';

export interface ResumeParts extends ReadParts {
  readonly tokens: Tokens;
  readonly encoder: RowEncoder;
}

/** The resuming request. A refused charge must not end it, because it can fall back to sending the whole state. */
export interface Resumer extends Requester {
  readonly user: User;
  queryOf(data: unknown): UserQuery;
  /** The current rows of a query, if the request subscribes to it again. */
  rowSetOf(query: UserQuery): RowSet | undefined;
}

/** The rows that a client holds, and their position in the log. */
export interface HeldRows {
  readonly position: Position;
  readonly sets: readonly RowsVersion[];
}

/** True if a client can resume from a position with a delta: the lineage is the same, and no erasure has followed. */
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
  // After a restart, clients ask for many different states. Sending a whole state is faster than loading them all.
  if (reader.wouldWaitFor(position)) return undefined;
  const served = queries.filter((query, i) => !held.failed.includes(i) && isServedAsRows(query!.selection));
  const charge = request.charge();
  try {
    const sets = yield* reader.recorded(request, position, (view) =>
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
  // This function restarts whenever a part of the state had to be loaded, so reset the charge.
  charge.resize(0);
  const sets: RowsVersion[] = [];
  for (const query of queries) {
    const selection = rowSelection(query.selection, parts.policy);
    const { rows } = yield* compileQuery(query.guarded({ selection }))(new Run(view, new QueryMeter(parts, charge)));
    const current = request.rowSetOf(query);
    if (current?.isFlat === true) sets.push(yield* current.earlierVersion(rows as readonly unknown[], charge));
    else sets.push(yield* new RowSet(selection, query, parts, charge).replace(rows as readonly unknown[]));
  }
  return sets;
}
