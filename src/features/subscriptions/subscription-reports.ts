import type { StoreParts } from '../../core/store-parts.js';
import { streamFloor } from '../../log/streams/cursor.js';
import { MemoirError, show, type ErrorFields, type WarningReason } from '../../platform/errors.js';
import { messageOf } from '../../platform/error-message.js';
import { platform } from '../../platform/platform.js';
import { showDuration } from '../../platform/scheduling/hang-watch.js';
import type { SubscriptionSettings } from './subscription-settings.js';
import type { Extra } from './subscription-types.js';

/** The batches after a position were `replaced` by others, or are `deleted`; or the rows before it are `unsure`. */
export type Loss = 'replaced' | 'deleted' | 'unsure';

/** The number of attempts without progress that causes a warning. */
const REPEATS = 3;

/** The attempts that have failed since a message of the same kind was last handled, and when the first did. */
interface Failures {
  count: number;
  since: number;
}

/** The warnings of a name or an Observable, across its subscriptions: `retry` hides their errors. */
export class Reports {
  readonly #parts: StoreParts;
  readonly #settings: SubscriptionSettings;
  /** Counted separately: a subscriber without a name completes a load between its failures at batches. */
  readonly #failures: Record<'load' | 'batch', Failures> = {
    load: { count: 0, since: 0 },
    batch: { count: 0, since: 0 },
  };
  /** True if the last attempt has ended with an error of memoir. */
  #hasFailed = false;
  #isResetUnread = false;

  constructor(parts: StoreParts, settings: SubscriptionSettings) {
    this.#parts = parts;
    this.#settings = settings;
  }

  onSubscribed(): void {
    for (const { count, since } of Object.values(this.#failures)) {
      const ms = platform.elapsed() - since;
      if (count < REPEATS || ms < this.#settings.ackWaitMs) continue;
      const what = `has begun again ${count} times in ${showDuration(ms)}`;
      this.stuck(`${what}, and got no further. Log the error of its subscriber before \`retry\``);
    }
  }

  /** The subscriber has left before it has acknowledged all messages. */
  onAbandoned(during: 'load' | 'batch'): void {
    const failures = this.#failures[during];
    if (failures.count++ === 0) failures.since = platform.elapsed();
    this.#isResetUnread = false;
  }

  /** Returns true if the last attempt has failed, too. */
  onFailed(error: unknown): boolean {
    const isRepeated = this.#hasFailed;
    if (isRepeated) this.stuck(`fails again: ${messageOf(error)}`);
    this.#hasFailed = true;
    return isRepeated;
  }

  /** The position has moved over a message. */
  onAcknowledged({ marker, load }: Extra): void {
    // A handler may acknowledge before it applies.
    if (this.#isResetUnread && marker !== 'reset') this.#warnOfUnreadReset();
    if (load === undefined || marker === 'loaded') this.#failures[load === undefined ? 'batch' : 'load'].count = 0;
    this.#hasFailed = false;
  }

  onAckMissing(ms: number): void {
    const advice = 'Call `ack()` of every message, also of markers and of those that you leave out';
    const what = `has waited ${showDuration(ms)} for an acknowledgement. ${advice}`;
    this.#warn('AckMissing', `${what}. If one may take so long, raise \`ackWaitMs\``);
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

  onCaughtUp(): void {
    this.#hasFailed = false;
  }

  onLoadsRepeated(): void {
    const causes = 'It is slower than the writes, or rows are erased more often than a load takes';
    this.stuck(`loads its rows again and again. ${causes}: speed it up, or raise \`pinnedBytesMax\` and \`holdLimit\``);
  }

  waitsForEnvironment(mismatch: string): void {
    this.#warn('EnvironmentDiffers', `waits, because ${mismatch}`);
  }

  /** The fields of a reset, which notice if the subscriber reads neither. */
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
    this.stuck(`waits for that release: ${cause}. To go on without them, name the type in \`drop\``, { event, offset });
  }

  stuck(what: string, fields?: ErrorFields): void {
    this.#warn('SubscriptionStuck', what, fields);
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

/** For a subscriber that needs batches, and not only rows. */
export function lostHistoryError(
  parts: StoreParts,
  { name, label: holder, initial, hasAfter }: SubscriptionSettings,
  loss: 'replaced' | 'deleted',
  offset: number,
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
  const alternative = initial ? 'name its `tables` and no `events`' : 'pass `initial: true`';
  const message =
    `the subscription ${show(holder)} cannot get the ${initial ? 'events' : 'batches'} after offset ${offset}: ` +
    `${cause}. To begin again at \`from\`, or at the present, ${restart}. ` +
    `If it only keeps a copy of rows, ${alternative}`;
  const fields = { reason: 'EventsLost', holder, requested: offset + 1, lineage, floor, head } as const;
  return new MemoirError(loss === 'replaced' ? 'LineageChanged' : 'OffsetCompacted', message, fields);
}

export function leaseLostError({ label: holder }: SubscriptionSettings): MemoirError {
  const message =
    `another process may have taken over the subscription ${show(holder)}, or an operator has changed it, so its ` +
    'waiting messages must not be handled. Subscribe again, as `retry({ delay: 1000 })` does';
  return new MemoirError('Conflict', message, { reason: 'LeaseLost', holder });
}

export function closedEarlyError({ label: holder }: SubscriptionSettings, unacked: number): MemoirError {
  const message =
    `the store was closed while the subscription ${show(holder)} waited for \`ack()\` of ${unacked} messages. ` +
    'The next subscriber gets them again';
  return new MemoirError('StoreClosed', message, { holder });
}
