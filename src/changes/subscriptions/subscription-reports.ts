import type { StoreParts } from '../../core/store-parts.js';
import { streamFloor } from '../../log/streams/cursor.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, show, type ErrorFields, type WarningReason } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { showDuration } from '../../platform/scheduling/hang-watch.js';
import type { Content } from './delivery/ack-window.js';
import type { SubscriptionSettings } from './subscription-settings.js';
import type { SubscriptionStatus } from './subscription-status.js';
import type { Extra } from './subscription-types.js';

/** Why a position is unusable: later batches were `replaced` or `deleted`, or the copy is unverified (`unsure`). */
export type Loss = 'replaced' | 'deleted' | 'unsure';

/** The number of attempts without progress that causes a warning. */
const REPEATS = 3;

const FILTER_ADVICE = 'Instead of `filter`, pass `tables`, `events` or `where` to `changes`';

/** The number of consecutive attempts that failed without progress, and the time of the first. */
interface Failures {
  count: number;
  since: number;
  /** The oldest unacknowledged message of the last attempt. */
  message?: Unacked;
}

type Unacked = Pick<Content, 'offset'> & { readonly load?: string | undefined };

/** Issues the warnings for one name or Observable. It spans all attempts, because `retry` hides their errors. */
export class Reports {
  /** The offset up to which all messages are acknowledged; undefined until the subscription has found its start. */
  position: number | undefined;
  readonly status: SubscriptionStatus;
  readonly #parts: StoreParts;
  readonly #settings: SubscriptionSettings;
  /** Loads count separately: an unnamed subscriber reloads on each retry, which must not count as progress. */
  readonly #failures: Record<'load' | 'batch', Failures> = {
    load: { count: 0, since: 0 },
    batch: { count: 0, since: 0 },
  };
  /** True if memoir ended the last attempt with an error. */
  #hasFailed = false;
  #isResetUnread = false;

  constructor(parts: StoreParts, settings: SubscriptionSettings, status: SubscriptionStatus) {
    this.status = status;
    this.#parts = parts;
    this.#settings = settings;
  }

  onSubscribed(): void {
    for (const { count, since, message } of Object.values(this.#failures)) {
      const ms = platform.elapsed() - since;
      if (count < REPEATS || ms < this.#settings.ackWaitMs) continue;
      const what = `has begun again ${count} times in ${showDuration(ms)}`;
      const advice = 'Log the error of its subscriber before `retry`';
      this.#warnAt('SubscriptionStuck', `${what}, and got no further. ${advice}`, message);
    }
  }

  /** Called when a subscriber unsubscribes with unacknowledged messages. */
  onAbandoned({ offset, load }: Unacked): void {
    const failures = this.#failures[load === undefined ? 'batch' : 'load'];
    failures.message = { offset, load };
    if (failures.count++ === 0) failures.since = platform.elapsed();
    this.#isResetUnread = false;
  }

  /** Returns true if the previous attempt also failed. */
  onFailed(error: unknown): boolean {
    const isRepeated = this.#hasFailed;
    this.status.onError(error);
    if (isRepeated) this.stuck(`fails again: ${messageOf(error)}`);
    this.#hasFailed = true;
    return isRepeated;
  }

  /** Called when an acknowledgement advances the position. */
  onAcknowledged(content: Extra): void {
    const { marker, load } = content;
    this.status.onAcknowledged(content);
    // The warning waits for the next message, because a handler may acknowledge a reset before reading it.
    if (this.#isResetUnread && marker !== 'reset') this.#warnOfUnreadReset();
    if (load === undefined || marker === 'loaded') this.#failures[load === undefined ? 'batch' : 'load'].count = 0;
    this.#hasFailed = false;
  }

  onAckMissing(ms: number, message: Unacked | undefined): void {
    const advice = 'Call `ack()` of every message, also of markers and of those that you leave out';
    const what = `has waited ${showDuration(ms)} for an acknowledgement. ${advice}. ${FILTER_ADVICE}`;
    this.#warnAt('AckMissing', `${what}. If one may take so long, raise \`ackWaitMs\``, message);
  }

  /** Replaces `onAckMissing` for `handleMessages`. */
  onHandlerStuck(ms: number, message: Unacked | undefined, hasFailed: boolean): void {
    const cause = hasFailed
      ? `its handler fails: ${this.status.lastError?.message}`
      : `its handler has not returned, or an earlier operator has left out a message. ${FILTER_ADVICE}`;
    this.#warnAt('SubscriptionStuck', `has got no further for ${showDuration(ms)}, because ${cause}`, message);
  }

  onOvertaken(table: string): void {
    const what = `has acknowledged a change of a row of ${table} before an earlier one, so its copy may be stale`;
    const advice = 'Handle messages in `concatMap`. If you apply them in order all the same, pass `anyOrder: true`';
    this.#warn('AckOutOfOrder', `${what}. ${advice}`, { table });
  }

  onAckRepeated(table: string): void {
    const what = `has acknowledged an old change of ${table} a second time, after later ones, so its copy may be stale`;
    const advice = 'Let a handler end before you repeat it, and give each target its own subscription';
    this.#warn('AckOutOfOrder', `${what}. ${advice}. If the call has applied nothing, pass \`anyOrder: true\``, {
      table,
    });
  }

  onAckAfterClose(): void {
    const what =
      'has handled a message after its store was closed. If another process has taken over, its copy may be wrong';
    this.#warn('CopyOutdated', `${what}: to load the rows again, stop it and call \`removeConsumer\``);
  }

  onPositionCopied(offset: number): void {
    const what = `continues after offset ${offset} in a copy of its log, where events have other ids`;
    this.#warn('CopyOutdated', `${what}. If it has got further in the original, its target has those events, too`, {
      offset,
    });
  }

  onFailover(offset: number, cause = 'a failover or a move of the database'): void {
    const what =
      `continues after offset ${offset}, following ${cause}. Events and changes that ` +
      'it has delivered may repeat, with other ids, or may have been lost from the log';
    this.#warn('SubscriptionContinued', what, { offset, lineage: this.#parts.log.lineage });
  }

  waitsInCopy(offset: number): void {
    const what =
      'waits, because the log is a copy, and the original may deliver the same events. If the copy replaces the ' +
      `original, or has its own target, run \`memoir consumers SOURCE seek NAME --after ${offset}\` to skip nothing`;
    this.#warn('SubscriptionPaused', what, { offset: offset + 1 });
  }

  onCaughtUp(): void {
    this.status.onCaughtUp();
    this.#hasFailed = false;
  }

  onLoadsRepeated(): void {
    const causes = 'It is slower than the writes, or rows are erased more often than a load takes';
    this.stuck(`loads its rows again and again. ${causes}: speed it up, or raise \`pinnedBytesMax\` and \`holdLimit\``);
  }

  waitsForEnvironment(mismatch: string): void {
    this.#warn('EnvironmentDiffers', `waits, because ${mismatch}`);
  }

  /** Wraps the fields of a reset in getters, to detect a subscriber that reads neither `marker` nor `tables`. */
  watched({ tables, load }: { readonly tables: readonly string[]; readonly load: string }): Extra {
    this.#isResetUnread = true;
    const read = <A>(value: A): A => {
      this.#isResetUnread = false;
      return value;
    };
    return {
      get marker() {
        return read('reset' as const);
      },
      get tables() {
        return read(tables);
      },
      load,
    };
  }

  waitsForRelease(event: string, offset: number): void {
    const cause = `batch ${offset} has events of the type ${event}, which only a newer release defines`;
    const what = `waits for that release: ${cause}. It continues when that release is deployed again`;
    this.#warn('SubscriptionStuck', what, { event, offset });
  }

  stuck(what: string): void {
    this.#warnAt('SubscriptionStuck', what, undefined);
  }

  /** Warns with the offset of the blocking message, or of the next batch if there is none. */
  #warnAt(reason: WarningReason, what: string, message: Unacked | undefined): void {
    const offset = message?.offset ?? (this.position === undefined ? undefined : this.position + 1);
    if (offset === undefined) return this.#warn(reason, what);
    const place = message?.load === undefined ? 'at' : 'in a load of the rows at';
    this.#warn(reason, `${what}. It is stuck ${place} offset ${offset}`, { offset });
  }

  #warnOfUnreadReset(): void {
    const what = 'has acknowledged a reset without looking at it, so its copy may keep rows that are gone';
    this.#isResetUnread = false;
    this.#warn('ResetIgnored', `${what}. If \`message.marker\` is 'reset', delete the rows of \`message.tables\``);
  }

  #warn(reason: WarningReason, what: string, fields?: ErrorFields): void {
    const { label: holder } = this.#settings;
    this.#parts.settings.warn(reason, { ...fields, holder }, () => `the subscription ${show(holder)} ${what}`);
  }
}

const finalErrors = new WeakSet<object>();

/** True if every retry fails too: the options must change, or nothing can move the position after `EventsLost`. */
export function isBeyondRetry(error: unknown): boolean {
  if (!(error instanceof MemoirError)) return false;
  const lacksStart = error.code === 'OptionInvalid' && error.path === 'from';
  return lacksStart || error.code === 'MigrationMissed' || finalErrors.has(error);
}

/**
 * The error for a subscriber that needs lost batches, which reloading its rows cannot replace.
 *
 * @param hasSameOffsets true if the new history of a cluster continues after the offset of a position of `after`
 */
export function lostHistoryError(
  parts: StoreParts,
  { name, label: holder, initial, hasAfter, after }: SubscriptionSettings,
  loss: 'replaced' | 'deleted',
  offset: number,
  hasSameOffsets = false,
): MemoirError {
  const { lineage, head } = parts.log;
  const floor = streamFloor(parts.streams.source);
  const cause =
    loss === 'replaced'
      ? 'its history was replaced, as by a restore, or by a crash of a log that does not always sync'
      : `the oldest batch is ${floor}; \`holdLimit\` and \`retain\` keep more`;
  const restart = [
    ...(hasAfter ? ['delete the position that you have saved'] : []),
    name === undefined ? 'call `changes` again' : `call \`await store.removeConsumer(${show(name)})\``,
  ].join(', and ');
  const seek = name === undefined || hasAfter ? '' : 'To choose where it continues, seek with `memoir consumers`. ';
  const alternative = initial ? 'name its `tables` and no `events`' : 'pass `initial: true`';
  // No node knows from which offset on the target has got the events of a discarded history.
  const explanation =
    hasSameOffsets && floor <= offset + 1
      ? 'the cluster has a new lineage, as after a recovery. To skip no events that it retains, delete the ' +
        `position that you have saved, and call \`changes\` again with \`from: ${floor}\`, or with the offset at ` +
        'which it first began, if that is later. Events then repeat, and the target may keep discarded ones. Only ' +
        `if it has got all its events from the chosen node can it begin at ${offset + 1} instead`
      : `${cause}. ${seek}To begin again at \`from\`, or at the present, ${restart}: that skips all earlier batches`;
  const message =
    `the subscription ${show(holder)} cannot get the ${initial ? 'events' : 'batches'} after offset ${offset}: ` +
    `${explanation}. If it only keeps a copy of rows, ${alternative}`;
  const fields = { reason: 'EventsLost', holder, requested: offset + 1, lineage, floor, head } as const;
  const error = new MemoirError(loss === 'replaced' ? 'LineageChanged' : 'OffsetCompacted', message, fields);
  if (name === undefined && typeof after !== 'function') finalErrors.add(error);
  return error;
}

export function leaseLostError({ label: holder }: SubscriptionSettings): MemoirError {
  const message =
    `another process may have taken over the subscription ${show(holder)}, or an operator has changed it, so its ` +
    'waiting messages must not be handled. Subscribe again, as `retry({ delay: 1000 })` does';
  return new MemoirError('LeaseLost', message, { reason: 'LeaseLost', holder });
}

export function closedEarlyError({ label: holder }: SubscriptionSettings, unacked: number): MemoirError {
  const message =
    `the store was closed while the subscription ${show(holder)} waited for \`ack()\` of ${unacked} messages. ` +
    'The next subscriber gets them again';
  return new MemoirError('StoreClosed', message, { holder });
}
