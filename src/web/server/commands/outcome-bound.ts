// Divides the room of a store's `RememberedOutcomes` among the users of a server.
//
// Invariants:
// - Outcomes are replicated state, so none is evicted, and no entry checks the bound. A command is refused before it
//   starts, and nothing of it is stored. A repetition is never refused.
// - A user has room below `outcomeBytesPerUser`, and while holding less than the store has free. So those who hold most
//   are refused first, and leave room for the others. This is the "dynamic threshold" rule of network switch buffers.
// - The size of an outcome is unknown until its command has run, so a command in flight counts with a guess. A guess
//   only makes later commands wait: refusals depend on stored rows alone.
// - Only a command deletes confirmed outcomes, and on a state machine expired ones. So a user without room may run one
//   that deletes some, if that leaves less than the user held on first running out of room.

import { COMMAND_IDS, OUTCOMES, QUOTA_WARNING_SHARE, SESSIONS, type Steps, type View } from '../../../core/facade.js';
import { bytesOfRow, type OutcomeTally } from '../../../commands/outcome-tally.js';
import { FORGET_MAX, type Call } from '../../../commands/run-once.js';
import type { SessionTables } from '../../../commands/session-tables.js';
import type { ServerParts } from '../route.js';
import type { Job } from './executor.js';

/** The estimated size of a running command's outcome, in addition to the size of its input. */
const IN_FLIGHT_BYTES = 2 ** 14;

/** In a full store, a user may still hold this part of an equal share. */
const SMALL_SHARE = 1 / 16;

/** The maximum `retryAfter` in seconds, if something other than expiry can free quota. */
const RECHECK_SECONDS = 60;

/** Why a command is refused. */
export interface NoRoom {
  readonly limit: 'outcomeBytesPerUser' | 'outcomeBytesPerStore';
  /** When to retry, in seconds. */
  readonly retryAfter: number;
}

/** Whether a command may run. For a promise, wait for it and ask again. */
export type Admission = 'new' | 'repeated' | NoRoom | Promise<unknown>;

interface InFlight {
  bytes: number;
  /** A promise for the end of each command in flight, oldest first. */
  readonly ends: Set<Promise<void>>;
}

export class OutcomeBound {
  readonly #parts: ServerParts;
  readonly #idMs: number;
  readonly #now: () => number;
  readonly #inFlight = new Map<string, InFlight>();
  #inFlightBytes = 0;
  #counting: Promise<void> | undefined;

  /** @param now the time that the next transaction gets */
  constructor(parts: ServerParts, idMs: number, now: () => number) {
    this.#parts = parts;
    this.#idMs = idMs;
    this.#now = now;
  }

  /** Decides whether a call may run. On `new`, start it at once and `track` it. Retries are `new` if there is room. */
  admit(call: Call): Admission {
    const tally = this.#completeTally();
    if (tally instanceof Promise) return tally;
    const user = String(call.user.id);
    const holding = tally.users.get(user);
    const flying = this.#inFlight.get(user);
    const held = (holding?.bytes ?? 0) + (flying?.bytes ?? 0);
    const total = tally.total.bytes + (flying === undefined ? 0 : this.#inFlightBytes);
    if (held < this.#allowance(tally, total)) {
      if (holding !== undefined) holding.fullAt = undefined;
      this.#warnIfNearlyFull(holding?.bytes ?? 0, tally);
      return 'new';
    }
    if (this.isRepeated(call)) return 'repeated';
    if (flying !== undefined) return flying.ends.values().next().value!;
    const admission = this.#admitWithoutRoom(call, tally);
    if (admission !== 'new') this.#warn('QuotaReached', admission.limit, held, tally);
    return admission;
  }

  /** Returns a promise while the rows are being counted: before the first command, and after a restore. */
  #completeTally(): OutcomeTally | Promise<void> {
    if (this.#counting !== undefined) return this.#counting;
    const { reader, scheduler } = this.#parts;
    const tally = reader.outcomes.tally(this.#idMs);
    if (tally.countSome()) return tally;
    this.#counting = scheduler.run(this, count(tally)).finally(() => (this.#counting = undefined));
    return this.#counting;
  }

  #warnIfNearlyFull(held: number, tally: OutcomeTally): void {
    const { outcomeBytesPerUser, outcomeBytesPerStore } = this.#parts.limits;
    if (held >= QUOTA_WARNING_SHARE * outcomeBytesPerUser)
      this.#warn('QuotaNearlyReached', 'outcomeBytesPerUser', held, tally);
    // A user must hold less than the store has free, so the user's outcomes count twice.
    else if (held + tally.total.bytes >= QUOTA_WARNING_SHARE * outcomeBytesPerStore)
      this.#warn('QuotaNearlyReached', 'outcomeBytesPerStore', held, tally);
  }

  #warn(reason: 'QuotaNearlyReached' | 'QuotaReached', name: NoRoom['limit'], held: number, tally: OutcomeTally): void {
    const limit = this.#parts.limits[name];
    const effect = reason === 'QuotaReached' ? 'are refused' : 'will be refused at the limit';
    const message = (): string =>
      `the stored outcomes of commands take ${tally.total.bytes} bytes, ${held} of them for one user, and ` +
      `limits.${name} is ${limit}. That user's commands ${effect}: shorten \`retention\`, or raise the limit`;
    this.#parts.warn(reason, { path: `limits.${name}`, limit }, message);
  }

  /** Counts a command until it has ended. */
  track({ call, inputBytes }: Job, running: Promise<unknown>): void {
    const user = String(call.user.id);
    const flying = this.#inFlight.get(user) ?? { bytes: 0, ends: new Set() };
    const bytes = IN_FLIGHT_BYTES + inputBytes;
    const release = (): void => {
      this.#inFlightBytes -= bytes;
      flying.bytes -= bytes;
      flying.ends.delete(end);
      if (flying.ends.size === 0) this.#inFlight.delete(user);
    };
    const end = running.then(release, release);
    this.#inFlightBytes += bytes;
    flying.bytes += bytes;
    flying.ends.add(end);
    this.#inFlight.set(user, flying);
  }

  /** True if `runOnce` answers the call without storing anything. */
  isRepeated(call: Call): boolean {
    const user = String(call.user.id);
    const isLive = (row: { readonly expires: number } | undefined) => row !== undefined && row.expires > this.#now();
    if (!('client' in call)) return isLive(this.#view[COMMAND_IDS].get([user, call.id]));
    const session = this.#view[SESSIONS].get([user, call.client]);
    return call.sequence <= call.confirmed || (call.sequence <= (session?.sequence ?? 0) && isLive(session));
  }

  get #view(): View<SessionTables> {
    const { states } = this.#parts.reader;
    return states.viewAt(states.head) as unknown as View<SessionTables>;
  }

  /** A user has room while holding less than this, if the store holds `total`. */
  #allowance({ users }: OutcomeTally, total: number): number {
    const { outcomeBytesPerUser, outcomeBytesPerStore } = this.#parts.limits;
    // A large outcome or a lowered limit can take the store past its bound. This share ends at twice the bound.
    const small = (SMALL_SHARE * (2 * outcomeBytesPerStore - total)) / Math.max(1, users.size);
    return Math.min(outcomeBytesPerUser, Math.max(outcomeBytesPerStore - total, small));
  }

  #admitWithoutRoom(call: Call, tally: OutcomeTally): 'new' | NoRoom {
    const now = this.#now();
    const holding = tally.users.get(String(call.user.id));
    const held = holding?.bytes ?? 0;
    const allowance = this.#allowance(tally, tally.total.bytes - tally.total.expiredAt(now));
    if (held < allowance) return 'new';
    if (holding === undefined) return { limit: 'outcomeBytesPerStore', retryAfter: RECHECK_SECONDS };
    holding.fullAt ??= held;
    const freed = holding.expiredAt(now) + this.#confirmedBytes(call);
    if (freed > 0 && held - freed < Math.max(holding.fullAt, allowance)) return 'new';

    const isOwnLimit = held >= this.#parts.limits.outcomeBytesPerUser;
    const seconds = Math.max(1, Math.ceil((holding.timeToFree(held - allowance) - now) / 1000));
    // Cap the wait if quota may be freed sooner, by another tab or other users: a client sleeps for all of it.
    const retryAfter = isOwnLimit && !('client' in call) ? seconds : Math.min(seconds, RECHECK_SECONDS);
    return { limit: isOwnLimit ? 'outcomeBytesPerUser' : 'outcomeBytesPerStore', retryAfter };
  }

  /** The size of the outcomes that `runOnce` deletes for the call. */
  #confirmedBytes(call: Call): number {
    if (!('client' in call)) return 0;
    const { client, confirmed } = call;
    const user = String(call.user.id);
    const view = this.#view;
    if (confirmed <= (view[SESSIONS].get([user, client])?.confirmed ?? Infinity)) return 0;
    let bytes = 0;
    for (const row of view[OUTCOMES].scan({ gte: [user, client], lte: [user, client, confirmed], limit: FORGET_MAX }))
      bytes += bytesOfRow(row);
    return bytes;
  }
}

function* count(tally: OutcomeTally): Steps<void> {
  while (!tally.countSome()) yield;
}
