// The store's side of `handleMessages`: it decides whether a message that has waited may still be handled, and in which
// form. The last check and the call of the handler are in one turn, so an erasure cannot come in between.

import type { AnyBatch } from '../../../log/batch.js';
import type { HistoryStamp } from '../../../log/history/history-stamp.js';
import { Cancellation } from '../../../platform/async/abort.js';
import { platform } from '../../../platform/platform.js';
import { readBatch } from '../../consumers/consumer-lag.js';
import type { ConsumerTerm } from '../../consumers/consumer-registry.js';
import { tablesOutdatedBy } from '../positions/copy-validity.js';
import { erasedMessage } from '../erasures/erased-message.js';
import type { SubscriptionParts } from '../subscription-parts.js';
import type { Reports } from '../subscription-reports.js';
import type { SubscriptionSettings } from '../subscription-settings.js';
import type { AnyMessage } from '../subscription-types.js';

export interface TermParts {
  readonly parts: SubscriptionParts;
  readonly settings: SubscriptionSettings;
  readonly term: ConsumerTerm;
  readonly reports: Reports;
}

/** The key of a message's `Ticket`, on its `ack` function. It is global, so that two copies of memoir work together. */
const TICKET = Symbol.for('memoir.ticket');

type Ticketed = { [TICKET]?: Ticket } | undefined;

/**
 * Links a message to the term that has emitted it. It has the message as it was before any erasure, so its fields are
 * private, which Node's `inspect` does not show. A getter on each `ack` would hide it too, but nearly halves the rate.
 */
export class Ticket {
  readonly #waiting: WaitingMessages;
  readonly #emitted: AnyMessage;
  #message: AnyMessage;
  #stamp: HistoryStamp;

  constructor(waiting: WaitingMessages, emitted: AnyMessage, stamp: HistoryStamp) {
    this.#waiting = waiting;
    this.#emitted = emitted;
    this.#message = emitted;
    this.#stamp = stamp;
  }

  get waiting(): WaitingMessages {
    return this.#waiting;
  }

  get emitted(): AnyMessage {
    return this.#emitted;
  }

  /** The message without the values of the erasures before `stamp`. */
  get message(): AnyMessage {
    return this.#message;
  }

  get stamp(): HistoryStamp {
    return this.#stamp;
  }

  replaceMessage(erased: AnyMessage, stamp: HistoryStamp): void {
    this.#message = erased;
    this.#stamp = stamp;
  }
}

/**
 * - `handled`: the message is acknowledged.
 * - `dropped`: the term is over, and the next one emits the message again.
 * - `outdated`: the message is unusable, so the subscriber must subscribe again.
 */
export type Outcome = 'handled' | 'dropped' | 'outdated';

type Handler = (message: AnyMessage, signal: AbortSignal) => unknown;

/** Undefined unless a subscription has emitted this very object. */
export function ticketOf(item: unknown): Ticket | undefined {
  const ticket = (item as { readonly ack?: Ticketed } | null | undefined)?.ack?.[TICKET];
  return ticket?.emitted === item ? ticket : undefined;
}

/** The unacknowledged messages of one term. */
export class WaitingMessages {
  /** Set if `handleMessages` takes the messages. It ends that operator's stream. */
  endStream: (() => void) | undefined;
  /** True if the last call has failed. */
  hasFailed = false;
  readonly #parts: TermParts;
  readonly #withdraw: (first: AnyMessage) => void;
  /** For each table, the newest batch that has outdated it. Undefined once batches are not watched any more. */
  #outdatedAt: Map<string, number> | undefined = new Map();
  #stamp: HistoryStamp;
  #stopping: AbortController | undefined;
  #pause: Cancellation | undefined;
  /** True once the store closes. A failed message is then left to the next subscriber. */
  #isClosing = false;
  /** True once no further call may begin. */
  #isRevoked = false;

  /** @param withdraw ends the term before this message, as if it and the later ones had never been emitted */
  constructor(parts: TermParts, withdraw: (first: AnyMessage) => void) {
    this.#parts = parts;
    this.#withdraw = withdraw;
    this.#stamp = parts.parts.log.stamp();
  }

  get isManaged(): boolean {
    return this.endStream !== undefined;
  }

  get isAborted(): boolean {
    return this.#stopping?.signal.aborted === true;
  }

  add(message: AnyMessage): void {
    if (!this.#stamp.isValid) this.#stamp = this.#parts.parts.log.stamp();
    (message.ack as Ticketed)![TICKET] = new Ticket(this, message, this.#stamp);
  }

  onBatch(batch: AnyBatch): void {
    for (const table of tablesOutdatedBy(this.#parts.parts, batch)) this.#outdatedAt?.set(table, batch.offset);
  }

  onStopped(): void {
    this.#outdatedAt = undefined;
  }

  onClosing(isHandover: boolean): void {
    this.#isClosing = true;
    this.#isRevoked ||= isHandover;
    this.#pause?.abort();
  }

  /** Called when `close` has stopped waiting. */
  onClosed(): void {
    this.endStream?.();
  }

  /** Lets no further call begin, and tells a running one to stop. */
  revoke(): void {
    this.onClosing(true);
    this.#stopping?.abort();
  }

  /** Gives up a message and all later ones. Call it while no handler runs. */
  drop({ emitted }: Ticket): 'dropped' {
    const { settings, reports } = this.#parts;
    if (!this.#isRevoked && !settings.isDurable)
      reports.stuck('completes without the rest, since its store has closed and its handler fails');
    this.#isRevoked = true;
    this.#withdraw(emitted);
    return 'dropped';
  }

  /** Waits before a retry, but no longer than until the store closes. */
  async pause(ms: number): Promise<void> {
    if (!this.#isClosing) await platform.wait(ms, (this.#pause = new Cancellation()));
  }

  /** Calls the handler once, and acknowledges the message. @throws what the handler or `after` throws */
  async attempt(ticket: Ticket, handler: Handler, isRetry: boolean): Promise<Outcome> {
    const { parts, reports } = this.#parts;
    if (isRetry && (this.#isClosing || !parts.streams.isOpen)) return this.drop(ticket);
    const stamp = parts.log.stamp();
    try {
      const saved = isRetry ? await this.#compareSaved(ticket) : undefined;
      const outcome =
        saved === 'outdated' ? saved : await this.#call(ticket, saved === 'handled' ? undefined : handler);
      this.hasFailed = false;
      if (outcome === 'handled') ticket.emitted.ack();
      return outcome;
    } catch (error) {
      this.hasFailed = true;
      reports.status.onError(error, stamp);
      throw error;
    }
  }

  /** A call can fail after its commit, or because the target has another position. Undefined if neither is the case. */
  async #compareSaved({ emitted }: Ticket): Promise<Outcome | undefined> {
    const { after } = this.#parts.settings;
    if (typeof after !== 'function') return undefined;
    const saved = (await after()) ?? undefined;
    if (saved === emitted.previous) return undefined;
    return saved === emitted.position ? 'handled' : 'outdated';
  }

  /** @param handler undefined if the target has the message. It is still emitted, so it needs the same checks */
  async #call(ticket: Ticket, handler: Handler | undefined): Promise<Outcome> {
    const { parts, term, reports } = this.#parts;
    for (;;) {
      if (this.#isRevoked) return this.drop(ticket);
      if (parts.erasures.isRunning) await parts.erasures.whenIdle();
      else if (!term.isFresh && !term.ending.aborted) await term.renew();
      else if (this.#isCurrent(ticket)) break;
      else if (!(await this.#readAgain(ticket))) return 'outdated';
    }
    if (handler === undefined) return 'handled';
    const { message } = ticket;
    const call = (): unknown => handler(message, (this.#stopping ??= new AbortController()).signal);
    await (message.marker === undefined ? reports.status.whileCalling(call) : call());
    return 'handled';
  }

  #isCurrent({ message: { marker, load, offset, changes }, stamp }: Ticket): boolean {
    if (marker !== undefined) return true;
    if (stamp.hasDiverged) return false;
    if (!stamp.wasErased) return true;
    if (load === undefined || stamp.wasRestored || this.#outdatedAt === undefined) return false;
    // A chunk has the rows of one table.
    return (this.#outdatedAt.get(changes[0]?.table ?? '') ?? 0) <= offset;
  }

  /** Replaces a message by its erased form. Returns false if the log does not have that, as for a chunk of rows. */
  async #readAgain(ticket: Ticket): Promise<boolean> {
    const { parts } = this.#parts;
    const { message } = ticket;
    if (message.load !== undefined || ticket.stamp.wasRestored) return false;
    const stamp = parts.log.stamp();
    const stored = await readBatch(parts, message.offset);
    if (stored === undefined) return false;
    ticket.replaceMessage(erasedMessage(parts, message, stored), stamp);
    return true;
  }
}
