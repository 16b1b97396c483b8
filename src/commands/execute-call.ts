// Runs a call of a command as a transaction of a store, for `store.run` and for servers.
//
// - A failed handler is rolled back, and a second transaction records its refusal.
// - A failure of the store is no outcome: it is thrown, and the caller can repeat the call.

import type { Tables } from '../codecs/definitions/table-types.js';
import type { Meta } from '../log/batch.js';
import { RECORDING } from '../log/batches/command-record.js';
import { MemoirError, type ErrorCode } from '../platform/errors.js';
import type { Transaction } from '../txn/transaction-types.js';
import { LACKS_EVENTS } from '../txn/transaction.js';
import { smallerRecording } from './recorded-commands/command-recorder.js';
import { runOf } from './recorded-commands/recording-feature.js';
import type { StoredRecording } from './recorded-commands/stored-record.js';
import { isRemembered, metaOfCall, refusedCall, runOnce } from './run-once.js';
import type { Call, CallResult, PlainCall } from './run-once.js';

type Body = (tx: Transaction<Tables>) => CallResult;

/** A call whose transaction has committed. */
export interface Executed {
  readonly offset: number;
  readonly result: CallResult;
  readonly appended?: false | undefined;
}

export interface CallStore {
  transact(body: Body, options: { meta: Meta; evenEmpty: boolean }): Executed | Promise<Executed>;
  /** Has a shared log confirm the errors of a body. Returns false if it cannot, because it has one writer. */
  requireConfirmation(body: Body): boolean;
}

/** What a call does in its transaction. */
export interface CallWork extends Pick<Execution, 'run' | 'acceptedMeta' | 'rejectedMeta'> {
  /** Replaces an error of the transaction before it becomes the outcome. */
  readonly explain?: (error: unknown) => unknown;
}

export interface Execution {
  readonly name: string;
  readonly call: Call | PlainCall;
  /** Undefined if commands are not recorded. */
  readonly record: StoredRecording | undefined;
  readonly run: (tx: Transaction<Tables>) => unknown;
  /** Added to the `meta` of the batch, depending on the outcome. With `rejectedMeta`, every failure is remembered. */
  readonly acceptedMeta?: Meta | undefined;
  readonly rejectedMeta?: Meta | undefined;
  /** The index of the running transaction's batch, in a cluster. */
  readonly index?: () => number | undefined;
  /** Catches up with a shared log. Returns undefined if there is none, or if that is done already. */
  readonly sync: () => Promise<void> | undefined;
  /** Gets each error of the command, and returns the one that becomes the outcome. */
  readonly onFailure: (error: unknown) => unknown;
  /** Edits a refusal before it is stored. */
  readonly editRefusal?: (refused: NonNullable<Call['refusal']>, error: unknown) => Call['refusal'];
  /** The error to throw if not even the smallest refusal can be stored. */
  readonly notStored: (cause: unknown) => Error;
}

const STORE_FAILURES: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'Aborted',
  'Defect',
  'HistoryFull',
  'LogRefused',
  'OutcomeUnknown',
  'PendingFull',
  'ProjectionStale',
  'StoreClosed',
]);

/** @param record that of the execution, or a smaller one if that was too large */
export async function executeCall(
  store: CallStore,
  execution: Execution,
  { record }: Pick<Execution, 'record'> = execution,
): Promise<Executed> {
  const { call, run } = execution;
  const progress: { tx?: Transaction<Tables> | undefined; thrown?: { readonly error: unknown } | undefined } = {};
  const body: Body = (tx) => {
    progress.tx = tx;
    progress.thrown = undefined;
    try {
      return runOnce(tx, call, () => run(tx), execution.index?.());
    } catch (error) {
      if (!lacksEvents(tx)) progress.thrown = { error };
      throw error;
    } finally {
      // A run that lacks events does not count: either the handler runs again, or the store has failed to load them.
      if (lacksEvents(tx)) progress.tx = undefined;
    }
  };
  const isConfirmed = store.requireConfirmation(body);
  try {
    // A call that stores no outcome may write nothing, but its record needs a batch.
    const evenEmpty = (record ?? execution.record) !== undefined && !isRemembered(call);
    const pending = store.transact(body, { meta: metaOf(execution, record), evenEmpty });
    // A full store may have yet to read the outcome of this id from a shared log, so that must confirm the refusal.
    if (progress.thrown === undefined || isOutcomesFull(progress.thrown.error)) return await pending;
    // A durable store rejects only after its next sync. Recording the refusal now lets the next command share that.
    (pending as Promise<unknown>).catch(() => undefined);
    throw progress.thrown.error;
  } catch (thrown) {
    if (record !== undefined && progress.thrown === undefined && mayBeDueToMeta(thrown))
      return await executeCall(store, execution, { record: smallerRecording(record) });
    if (progress.tx === undefined || (thrown instanceof MemoirError && STORE_FAILURES.has(thrown.code))) throw thrown;
    const syncing = isConfirmed || call.refusal !== undefined ? undefined : execution.sync();
    if (syncing === undefined) return await executeCall(store, afterFailure(execution, thrown, progress.tx));
    // The error was not checked against the log, so the command may have read stale rows.
    await syncing;
    return await executeCall(store, execution);
  }
}

/** The execution that records a failure. */
function afterFailure(execution: Execution, thrown: unknown, tx: object): Execution {
  const { record, editRefusal, rejectedMeta } = execution;
  const error = execution.onFailure(thrown);
  const refused = refusedCall(execution.call, error);
  if (refused === undefined) throw execution.notStored(error);
  const refusal = editRefusal?.(refused.refusal!, error) ?? refused.refusal;
  const call = { ...refused, refusal, ...(rejectedMeta !== undefined && { isFinal: true }) };
  return { ...execution, call, record: record && { ...record, run: record.run ?? runOf(tx) } };
}

function metaOf({ name, call, acceptedMeta, rejectedMeta }: Execution, record: Execution['record']): Meta {
  const meta: Record<string, unknown> = metaOfCall(name, call);
  if (record !== undefined) meta[RECORDING] = record;
  return Object.assign(meta, call.refusal === undefined ? acceptedMeta : rejectedMeta);
}

function isOutcomesFull(error: unknown): boolean {
  return error instanceof MemoirError && error.reason === 'OutcomesFull';
}

function mayBeDueToMeta(error: unknown): boolean {
  return error instanceof MemoirError && (error.code === 'BatchTooLarge' || error.code === 'MetaInvalid');
}

function lacksEvents(tx: object): boolean {
  return (tx as { readonly [LACKS_EVENTS]?: boolean })[LACKS_EVENTS] === true;
}
