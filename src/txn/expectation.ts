import { checkOptions, MemoirError, show } from '../platform/errors.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../log/batch.js';
import type { RetainedLog } from '../log/history/retained-log.js';
import { compactedError, inFutureError, offsetOf, type Position } from '../log/position.js';
import type { View } from '../engine/views/view-types.js';
import type { ConflictCheck } from '../engine/views/live/conflict-check.js';
import { tablesOf } from '../engine/views/read-set.js';
import type { Loader } from './loader.js';
import type { ChangedKeys } from './changed-keys.js';
import type { Committer } from './commit/committer.js';
import type { TransactionHooks } from './transaction-hooks.js';

/**
 * A precondition on an event stream. `is` is `'absent'` (the stream has no events, or was deleted), `'exists'` (it has
 * at least one event), or the expected position of its last event.
 */
export interface StreamExpectation {
  readonly stream: string;
  readonly is: 'absent' | 'exists' | number;
}

/**
 * A precondition that no batch after `since` has changed anything that `query` reads: neither the rows that it finds
 * nor the ranges that it scans. To check this, the store runs the query on the current state.
 *
 * A row that was changed and changed back counts as changed. The query must be synchronous. The check takes longer the
 * more batches follow `since`, and throws `OffsetCompacted` if the store has dropped some of them. On a shared log,
 * the transaction waits while those that have left the memory are read. A state machine, and a `transact` that returns
 * no promise, such as that of a fork, cannot wait for that, and throw `OffsetCompacted`.
 */
export interface QueryExpectation<S extends Tables = Tables> {
  query(view: View<S>): unknown;
  /** The offset of the state on which you ran the query earlier. */
  readonly since: number | Position;
}

/** A precondition of a transaction, for its `expect` option. A number or a position is the expected `head`. */
export type Expectation<S extends Tables = Tables> = number | Position | StreamExpectation | QueryExpectation<S>;

/** Runs a query on the current state, pending batches included, and returns what it read. */
export type TrackReads = (query: (view: never) => unknown) => ConflictCheck;

export interface ExpectationParts {
  readonly log: RetainedLog;
  readonly committer: Committer;
  readonly hooks: Pick<TransactionHooks<never>, 'checkExpectation' | 'checkReads'>;
  readonly trackReads: TrackReads;
  readonly changedKeys: ChangedKeys;
}

/** @throws `Conflict` if an expectation does not hold; `OffsetCompacted` and others if it cannot be checked */
export function checkExpectations(expected: unknown, parts: ExpectationParts, loader: Loader | undefined): void {
  if (Array.isArray(expected)) for (const one of expected) checkOne(one, parts, loader);
  else checkOne(expected, parts, loader);
}

/** Makes a test of whether expectations may depend on some tables. That of a head depends on all. */
export function mayDependOn(expected: unknown, { trackReads }: ExpectationParts) {
  return (tables: ReadonlySet<string>): boolean => {
    const depends = (one: { readonly query?: Parameters<TrackReads>[0] }): boolean =>
      one.query === undefined
        ? !('stream' in one)
        : tablesOf(trackReads(one.query).reads).some((name) => tables.has(name));
    try {
      return ([expected].flat() as object[]).some(depends);
    } catch {
      // A number, or a query that fails. `checkExpectations` reports its error, if that remains.
      return true;
    }
  };
}

function checkOne(expected: unknown, parts: ExpectationParts, loader: Loader | undefined): void {
  const given = (typeof expected === 'object' && expected !== null ? expected : {}) as Readonly<
    Record<string, unknown>
  >;
  if ('query' in given) checkQuery(given, parts, loader);
  else if (parts.hooks.checkExpectation?.(given) !== true) checkHead(expected as number | Position, parts);
}

function checkHead(expected: number | Position, { log, committer }: ExpectationParts): void {
  const offset = offsetOf(log, expected);
  if (offset === committer.head) return;
  throw new MemoirError(
    'Conflict',
    `expected the head at ${offset}, but it is at ${committer.head}: read again and retry`,
    {
      requested: offset,
      head: committer.head,
    },
  );
}

function checkQuery(given: object, parts: ExpectationParts, loader: Loader | undefined): void {
  const { log, committer, trackReads, changedKeys } = parts;
  checkOptions('expect', given, ['query', 'since']);
  const { query, since } = given as { readonly query: unknown; readonly since: number | Position };
  if (typeof query !== 'function')
    throw new MemoirError('OptionInvalid', `query must be a function of a view, got ${show(query)}`);
  const offset = offsetOf(log, since);
  if (offset > committer.head) throw inFutureError({ floor: log.floor, head: committer.head }, offset);
  const floor = loader === undefined ? log.floor : log.retainedFrom;
  if (offset < floor - 1) throw compactedError(log, offset + 1, floor);
  if (offset === committer.head) return;
  const reads = trackReads(query as (view: never) => unknown);
  // The batches in memory come first, since a conflict with one of them makes a load needless.
  const lastOld = Math.max(offset, log.floor - 1);
  let checked = changedKeys.skip(lastOld, reads.reads);
  while (checked < committer.head) {
    const batch = committer.find(checked + 1) ?? log.at(checked + 1);
    const change = reads.firstConflict(batch);
    if (change !== undefined) throw queryConflict(change, batch, offset);
    checked = changedKeys.skip(checked + 1, reads.reads);
  }
  parts.hooks.checkReads?.(reads.reads, offset, lastOld);
  if (lastOld > offset) loader!.checkUpTo(lastOld, { expectation: given, since: offset, reads });
}

export function queryConflict({ table, key, kind }: AnyChange, { offset }: AnyBatch, since: number): MemoirError {
  return new MemoirError(
    'Conflict',
    `the expected query reads ${table} ${show(key)}, which batch ${offset} changed (${kind}) after offset ${since}: ` +
      'read again and retry',
    { table, key: tupleOf(key), offset, requested: since },
  );
}
