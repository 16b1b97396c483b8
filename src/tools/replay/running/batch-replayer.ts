// Invariants:
// - Each batch of the store becomes a batch of the fork, with the same time, even if nothing is left of its changes.
// - The base of the fork moves with that commit, so a replay can stop anywhere, and a merge or a replay can follow.
// - What a handler or a constraint throws is an outcome. A failure of the fork, its log or `resolve` ends the replay.

import { rejectionReason } from '../../../commands/rejection.js';
import { optionalDetails } from '../../../commands/run-once.js';
import type { AnyConflict, AnyResolve } from '../../../corrections/merge/conflicts.js';
import type { RecordedOutcome } from '../../../commands/recorded-commands/recorded-command.js';
import type { Schedulable } from '../../../commands/timers/timer-writer.js';
import type { AnyBatch, Meta } from '../../../log/batch.js';
import { withoutRecording } from '../../../log/batches/command-record.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { isCompacted } from '../../../log/position.js';
import { upgradeStatus } from '../../../log/system-catalog/upgrade-progress.js';
import { MemoirError, type ErrorCode } from '../../../platform/errors.js';
import type { AnyBody } from '../../../txn/transaction-runner.js';
import { PublicTransaction } from '../../../txn/transaction.js';
import { watchValues } from '../../../commands/impure-commands.js';
import { CannotRerun, type Obstacle, type Rerun } from '../sources/command-source.js';
import { mergeBatch } from './merge-batch.js';
import { MissingStreams, type OldStreams } from './old-streams.js';
import { isBookkeeping, isCopiedWhole, ranWithoutExpiry } from './program-changes.js';
import type { ReplayTarget } from './replay-target.js';
import { runHandler } from './run-handler.js';

/** The result of a batch in the fork. */
export interface Replayed {
  readonly batch: AnyBatch;
  readonly outcome: RecordedOutcome;
  readonly conflicts?: readonly AnyConflict[];
  /** The global that the handler used to read the clock or get a random value, if any. */
  readonly impurity?: string | undefined;
}

export type ResolveInBatch = (conflict: AnyConflict, batch: AnyBatch) => unknown;

/** The outcome of a batch without a handler. */
export const COMMITTED: RecordedOutcome = Object.freeze({ status: 'accepted', value: undefined });

/** These errors end the replay, because they are failures of the store and not outcomes of a command. */
const FAILURES = new Set<ErrorCode>([
  'Damaged',
  'Defect',
  'HistoryFull',
  'LogRefused',
  'ProjectionStale',
  'StoreClosed',
]);

const NOTHING: AnyBody = () => undefined;

/** Repeats batches of a store in its fork. */
export class BatchReplayer {
  readonly #target: ReplayTarget;
  readonly #streams: OldStreams;
  readonly #definitions: Schedulable;
  readonly #resolve: ResolveInBatch | undefined;
  /** The calls that had failed, and have now succeeded. Their retries get this outcome, and do not run. */
  readonly #repaired = new Map<string | undefined, RecordedOutcome>();

  constructor(target: ReplayTarget, streams: OldStreams, resolve: ResolveInBatch | undefined, commands: object) {
    this.#definitions = { events: target.parts.settings.events, commands: new Map(Object.entries(commands)) };
    this.#target = target;
    this.#streams = streams;
    this.#resolve = resolve;
  }

  /** Runs the command of a batch again. Unless the result is `Replayed`, the fork is unchanged. */
  run(original: AnyBatch, rerun: Rerun): Replayed | Obstacle | MissingStreams {
    const target = this.#target;
    const meta = withoutRecording(original.meta);
    const first = this.#repaired.get(rerun.call);
    if (first !== undefined) return { batch: target.commit(original, meta, NOTHING), outcome: first };
    let impurity: string | undefined;
    const watched: Rerun = {
      ...rerun,
      execute: (tx) =>
        watchValues(
          () => rerun.execute(tx),
          (global) => (impurity ??= global),
        ),
    };
    const missing = new MissingStreams();
    const body: AnyBody = (tx) => {
      this.#streams.provide(tx, missing);
      return runHandler(tx, watched, original, target.numbers, this.#definitions);
    };
    try {
      const accepted = rerun.outcome.status === 'accepted' ? meta : acceptedMeta(meta, rerun);
      const batch = target.commit(original, accepted, body, rerun.run.at);
      const outcome = { status: 'accepted', value: batch.result } as const;
      if (rerun.call !== undefined && rerun.outcome.status === 'rejected') this.#repaired.set(rerun.call, outcome);
      return { batch, outcome, impurity };
    } catch (error) {
      if (missing.streams.size > 0) return missing;
      if (error instanceof CannotRerun) return error.obstacle;
      // The fork of a state machine reports compacted history as the `cause` of another error.
      if (isCompacted(error) || (error instanceof MemoirError && isCompacted(error.cause)))
        return { name: rerun.name, reason: 'history' };
      const outcome = rejectionOf(error);
      const batch = target.commit(original, rejectedMeta(meta, outcome.code), NOTHING);
      return { batch, outcome, impurity };
    }
  }

  /** Merges a batch. Returns undefined if it is part of an upgrade that the fork has run by itself. */
  merge(original: AnyBatch): Replayed | undefined {
    const target = this.#target;
    const meta = copiedMeta(original);
    const commit = (body: AnyBody, skipsExpiry = ranWithoutExpiry(original)): AnyBatch => {
      const work = () => target.commit(original, meta, body);
      return skipsExpiry ? target.parts.expirer.pauseDuring(work) : work();
    };
    if (this.#hasUpgraded(meta)) return void commit(NOTHING);
    const conflicts: AnyConflict[] = [];
    const progress = { isResolving: false };
    const resolve: AnyResolve = (conflict) => {
      progress.isResolving = true;
      const decision = this.#resolve?.(conflict, original);
      progress.isResolving = false;
      if (decision === undefined) conflicts.push(conflict);
      return decision ?? 'theirs';
    };
    const body: AnyBody = (tx) =>
      mergeBatch(target.parts, PublicTransaction.openOf(tx), original, target.numbers, resolve);
    const skipsExpiry = isBookkeeping(target.parts, original) || isCopiedWhole(target.parts, original);
    try {
      return { batch: commit(body, skipsExpiry), outcome: COMMITTED, conflicts };
    } catch (error) {
      if (progress.isResolving || isBadDecision(error)) throw error;
      const outcome = rejectionOf(error);
      return { batch: commit(NOTHING), outcome, conflicts };
    }
  }

  #hasUpgraded({ upgrade }: Meta): boolean {
    const { sequences } = this.#target.parts.metadata;
    return typeof upgrade === 'string' && upgradeStatus(sequences, upgrade) === 'done';
  }
}

/** @throws the error itself if its code is in `FAILURES` */
function rejectionOf(error: unknown): Extract<RecordedOutcome, { status: 'rejected' }> {
  if (error instanceof MemoirError && FAILURES.has(error.code)) throw error;
  const reason = rejectionReason(error);
  return { status: 'rejected', code: reason.code, message: reason.message, ...optionalDetails(reason) };
}

function isBadDecision(error: unknown): boolean {
  return error instanceof MemoirError && (error.code === 'OptionInvalid' || error.code === 'KeyChanged');
}

/** The `meta` for a rejected command that now succeeds. Only state machines record `outcome: 'accepted'`. */
function acceptedMeta({ code: _code, outcome: _outcome, ...meta }: Meta, rerun: Rerun): Meta {
  const { user } = rerun.describe();
  return { ...(user && { actor: String(user.id) }), ...meta, ...('index' in meta && { outcome: 'accepted' }) };
}

function rejectedMeta({ actor: _actor, ...meta }: Meta, code: string): Meta {
  return { ...meta, code, outcome: 'rejected' };
}

/** The `meta` for the fork's batch. It omits `erases`, because the fork never contained the erased values. */
export function copiedMeta(batch: AnyBatch): Meta {
  if (erasesOf(batch) === undefined) return withoutRecording(batch.meta);
  const { erases: _, ...meta } = batch.meta;
  return meta;
}
