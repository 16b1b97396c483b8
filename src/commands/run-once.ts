import { COMMAND_IDS, OUTCOMES, SESSIONS } from '../codecs/schema/table-roles.js';
import { erasedCommandKey, erasedId } from '../log/erasure/erased-ids.js';
import { erasureOffset } from '../log/system-catalog/erasures.js';
import type { Meta } from '../log/batch.js';
import { MemoirError } from '../platform/errors.js';
import type { Transaction } from '../txn/transaction-types.js';
import type { OpenTransaction, PublicTransaction } from '../txn/transaction.js';
import type { HiddenFields } from '../txn/writes/write-context.js';
import { callInfo, sequenceId, type TraceContext, type User } from './sessions/caller.js';
import { ERASED_DIGEST, type Refusal } from './sessions/outcomes.js';
import { rejectionReason } from './rejection.js';
import type { OutcomeBatch, SessionTables, StoredOutcome } from './session-tables.js';
import type { CallAnswer } from './command-types.js';

interface AnyCall {
  readonly user: User;
  /** How long the outcome is remembered. */
  readonly retentionMs: number;
  /** The outcome to record instead of running the handler. */
  readonly refusal?: Refusal | undefined;
  /** Whether a retry must get that refusal. Set after the handler has failed, and never encoded. */
  readonly isFinal?: boolean | undefined;
  readonly trace?: TraceContext | undefined;
  /** The fields that a server hides from the user. Absent if there are none. */
  readonly hidden?: HiddenFields;
}

/** A command in the queue of a client. */
export interface SequenceCall extends AnyCall {
  readonly client: string;
  readonly sequence: number;
  readonly confirmed: number;
}

/** A command with an id. */
export interface IdCall extends AnyCall {
  readonly id: string;
  readonly digest: number;
  /** The id of a command that must have its outcome first. */
  readonly after?: string | undefined;
}

export type Call = SequenceCall | IdCall;

/** A call of `run` without an id. Its outcome is not stored, and its `id` is only for the handler and the record. */
export interface PlainCall extends Omit<AnyCall, 'retentionMs'> {
  readonly id: string;
  readonly isPlain: true;
}

/** The outcome of a call. */
export interface CallResult extends CallAnswer, StoredOutcome {
  /** For a repeated call, the batch that has stored its outcome, if that is known. */
  readonly original?: { readonly offset: number; readonly index?: number | undefined };
}

type Tx = Transaction<SessionTables>;

const EARLY: CallResult = { kind: 'early' };

const ID_REUSED: Refusal = {
  code: 'Conflict',
  reason: 'IdReused',
  message: 'the id was used for another command or input: use a new id for each command',
  path: 'id',
};

/** A session's expiry is rounded up to steps of 1/32 of its retention, so that its index entry seldom changes. */
const EXPIRY_STEPS = 32;

/** The most confirmed outcomes that one command deletes. The next ones delete the rest. */
export const FORGET_MAX = 1024;

export function idOfCall(call: Call | PlainCall): string {
  return 'client' in call ? sequenceId(call.client, call.sequence) : call.id;
}

/**
 * Runs a command unless it has run before or is not next in turn, and records its outcome in the same transaction. If
 * that transaction fails, the caller repeats the call as a `refusedCall`, so that the failure can be remembered.
 *
 * An expired session looks like a new one, so a repeated command says how long ago it was first sent. A duration needs
 * no agreement between the clocks of the client and the server.
 *
 * @param index that of the transaction's batch, in a cluster or a state machine
 */
export function runOnce(tx: object, call: Call | PlainCall, run: () => unknown, index?: number): CallResult {
  if ('isPlain' in call) return outcomeOf(tx, call, run);
  return 'client' in call ? runInSequence(tx as Tx, call, run, index) : runById(tx as Tx, call, run, index);
}

/**
 * True if the outcome of a call is stored. An id remembers results, Rejections and refused writes; after any other
 * failure, a retry runs the command again. A queue stores every failure, since its next command must not wait for one.
 */
export function isRemembered(call: Call | PlainCall): boolean {
  const { refusal } = call;
  if ('isPlain' in call) return false;
  if ('client' in call || refusal === undefined) return true;
  // A server has refused the call before its handler ran. Its own refusals have a reason or a path.
  return call.isFinal ?? (refusal.code !== 'CommandFailed' && (refusal.reason ?? refusal.path) === undefined);
}

function runInSequence(tx: Tx, call: SequenceCall, run: () => unknown, index: number | undefined): CallResult {
  const { client, sequence, retentionMs } = call;
  const user = String(call.user.id);
  const session = tx[SESSIONS].get([user, client]);
  const confirmed = Math.max(call.confirmed, session?.confirmed ?? 0);
  if (sequence <= confirmed) return { kind: 'repeated', refusal: expiredRefusal('its outcome was confirmed') };
  // `confirmed` can exceed the session's sequence if the session has expired, or the store was restored.
  const last = Math.max(confirmed, session?.sequence ?? 0);
  if (sequence <= last) return repeated(tx[OUTCOMES].get([user, client, sequence]));
  if (sequence > last + 1) return EARLY;

  const result = outcomeOf(tx, call, run);
  const step = Math.ceil(retentionMs / EXPIRY_STEPS);
  const expires = Math.max(Math.ceil((tx.at + retentionMs) / step) * step, session?.expires ?? 0);
  tx[SESSIONS].put({ user, client, sequence, confirmed, expires });
  if (session !== undefined && confirmed > session.confirmed)
    tx[OUTCOMES].deleteRange({ gte: [user, client], lte: [user, client, confirmed], limit: FORGET_MAX });
  if (result.value !== undefined || result.refusal !== undefined)
    tx[OUTCOMES].insert({ user, client, sequence, ...outcomeFields(tx, result, index) });
  return result;
}

function runById(tx: Tx, call: IdCall, run: () => unknown, index: number | undefined): CallResult {
  const { id, digest, after } = call;
  const user = String(call.user.id);
  const ids = tx[COMMAND_IDS];
  const findErased = (one: string, hash = erasedId(one)) =>
    ids.get([user, hash]) ?? ids.get(erasedCommandKey(user, one)) ?? ids.get(erasedCommandKey(user, hash));
  const find = (one: string) => ids.get([user, one]) ?? (hasErased(tx) ? findErased(one) : undefined);
  const first = find(id);
  if (first !== undefined)
    return repeated(first.digest === digest || first.digest === ERASED_DIGEST ? first : { refusal: ID_REUSED });
  if (after !== undefined && find(after) === undefined) return EARLY;

  const result = outcomeOf(tx, call, run);
  // Entries under rules version 0 store every failure.
  if (!isRemembered(call) && openOf(tx).rulesVersion >= 1) return result;
  ids.insert({ user, id, digest, expires: tx.at + call.retentionMs, ...outcomeFields(tx, result, index) });
  return result;
}

/** Rules before version 3 do not store where the batch is. */
function outcomeFields(tx: Tx, { value, refusal }: CallResult, index?: number): StoredOutcome & OutcomeBatch {
  const { rulesVersion, offset } = openOf(tx);
  return rulesVersion >= 3 ? { value, refusal, offset, index } : { value, refusal };
}

/** True if an erasure may have replaced ids by their hashes. Rules version 0 does not look for those. */
function hasErased(tx: object): boolean {
  const { rulesVersion, storedSequences } = openOf(tx);
  return rulesVersion >= 1 && erasureOffset(storedSequences) !== undefined;
}

/** The transaction may be from another copy of memoir. */
function openOf(tx: object): OpenTransaction {
  return (tx.constructor as typeof PublicTransaction).openOf(tx as PublicTransaction, 'indirect');
}

function outcomeOf(tx: object, { refusal, hidden }: Call | PlainCall, run: () => unknown): CallResult {
  if (refusal !== undefined) return { kind: 'new', value: undefined, refusal };
  return { kind: 'new', value: refusePromise(keepingHidden(tx, hidden, run)), refusal };
}

/** Runs a handler whose writes must keep the fields that are hidden from its user, except under rules version 0. */
export function keepingHidden(tx: object, fields: HiddenFields | undefined, run: () => unknown): unknown {
  if (fields === undefined) return run();
  const open = openOf(tx);
  if (open.rulesVersion >= 1) open.hidden = { fields, since: open.engine.savepoint };
  try {
    return run();
  } finally {
    open.hidden = undefined;
  }
}

/** Returns the result of a handler. @throws `AsyncBody` */
export function refusePromise(value: unknown): unknown {
  if (!(value instanceof Promise)) return value;
  // Ignore the promise's rejection: the handler fails when it resumes, because its transaction has ended.
  value.catch(() => undefined);
  throw new MemoirError('AsyncBody', 'the handler of a command must be synchronous, but returned a promise');
}

function repeated({ value, refusal, offset, index }: StoredOutcome & OutcomeBatch = {}): CallResult {
  return { kind: 'repeated', value, refusal, ...(offset !== undefined && { original: { offset, index } }) };
}

export function expiredRefusal(cause: string): Refusal {
  const message = `the command was not run now, and the server no longer knows whether it has run before: ${cause}`;
  return { code: 'OutcomeUnknown', reason: 'CommandExpired', message };
}

/** The call that records the failure of a call; undefined if even the smallest refusal could not be stored. */
export function refusedCall<C extends Call | PlainCall>(call: C, error: unknown): C | undefined {
  if (call.refusal === undefined) {
    const { code, isUnexpected = false } = rejectionReason(error);
    return { ...call, refusal: refusalOf(error), isFinal: !isUnexpected && code !== 'CommandFailed' };
  }
  const { code, data, userMessage } = call.refusal;
  // The refusal's data may be too large, or not plain. Even its message may exceed the limits of the store.
  if (data !== undefined) return { ...call, refusal: { code, ...optionalDetails({ userMessage }) } };
  return userMessage === undefined ? undefined : { ...call, refusal: { code } };
}

/** The third argument of the handler of a call. */
export function infoOfCall(call: Call | PlainCall, at: number, index?: number, term?: number) {
  const info = callInfo(call.user, idOfCall(call), at, index, term);
  return call.trace === undefined ? info : { ...info, trace: { ...call.trace } };
}

/** The `meta` of a call's batch. A refused call gets no `actor`, since it has nothing that the user could undo. */
export function metaOfCall(command: string, { user, refusal, trace }: Call | PlainCall): Meta {
  if (refusal === undefined) return { actor: String(user.id), command, ...trace };
  return { code: refusal.code, command, outcome: 'rejected', ...trace };
}

/** What a caller may learn of an error. Its message and fields may name rows that are hidden from the caller. */
export function refusalOf(error: unknown): Refusal {
  const reason = rejectionReason(error);
  return { code: reason.code, ...optionalDetails(reason) };
}

/** Omits `data` and `userMessage` if undefined. An outcome is part of the state, so it has no undefined fields. */
export function optionalDetails({ data, userMessage }: { data?: unknown; userMessage?: string | undefined }) {
  return { ...(data !== undefined && { data }), ...(userMessage !== undefined && { userMessage }) };
}
