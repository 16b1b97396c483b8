import { from, Subscription, type MonoTypeOperatorFunction, type Observable, type Subscriber } from 'rxjs';

import { isCount } from '../../../core/store-settings.js';
import { detached } from '../../../platform/async/async-context.js';
import { Cancellation, unlessAborted } from '../../../platform/async/abort.js';
import { checkHandled, describeLazy } from '../../../platform/async/callback-results.js';
import { isThenable } from '../../../platform/async/promises.js';
import { checkOptions, MemoirError, show } from '../../../platform/errors.js';
import { platform, TIMER_MS_MAX } from '../../../platform/platform.js';
import { backoffMs, type Backoff } from '../../../platform/scheduling/backoff.js';
import { isBeyondRetry } from '../subscription-reports.js';
import type { AnyMessage, HandleOptions, MessageContext } from '../subscription-types.js';
import { ticketOf, type Outcome, type Ticket } from './waiting-messages.js';

/** The longest wait before subscribing again, in ms. It is short, because the closing of the store cannot end it. */
const RESUBSCRIBE_MS_MAX = 1000;

interface Settings {
  readonly handler: (message: AnyMessage, context: MessageContext) => unknown;
  readonly onError: HandleOptions['onError'];
  readonly times: number;
  readonly backoff: Backoff;
}

/**
 * An RxJS operator that handles the messages of a subscription. It calls `handler` for one message at a time, in order,
 * and acknowledges and emits each message when the call has resolved. It repeats a failed call with backoff, and
 * subscribes again if the subscription fails. `stats().subscriptions` has the last error.
 *
 * - **If the handler returns an Observable,** the call lasts until that completes. The signal unsubscribes from it.
 * - **If it returns a Task or a `Left`,** the call fails with `ResultRefused`. Wrap it in `effectTask` of `memoir/fp`.
 * - **After `EventsLost`,** it retries until you seek, or `after` returns another position. With neither a `name` nor
 *   a function as `after`, it fails.
 * - **After `MigrationMissed`,** it fails, since only other options let the subscription continue.
 * - **After an erasure,** each call gets the erased form of its message, also a retry. That lacks the inserts and
 *   updates of removed rows, but keeps all deletions. A load restarts if a waiting chunk may have erased rows. If the
 *   log has deleted a waiting batch, or in a cluster, the subscription continues after its last acknowledged message.
 *   An erasure cannot change a call that is running, so its receipt names the subscription in `notReached`.
 * - **When the store closes,** it completes. It handles waiting messages while `close` waits, but repeats no failed
 *   call. Without `name` and `after`, or in memory, `close` does not wait, and it completes after its last call.
 *   At a handover, after the loss of its name, and when you unsubscribe, it begins no further call.
 * - **With a function as `after`,** it reads the saved position before each retry. So it does not repeat a call that
 *   failed after its commit, and subscribes again if the target has another position.
 *
 * Operators before it must pass messages on as they are, like `tap` and `takeWhile`. A copy, as from `map`, makes it
 * fail with `OptionInvalid`. A message that `filter` leaves out stays unacknowledged unless you call its `ack()`, and
 * the subscription stalls after `maxUnacked` messages, or at once if it is a marker of `initial: true`. To skip
 * messages, pass `tables`, `events` or `where` to `changes`, or return from the handler.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, handleMessages, table } from 'memoir';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.tasks.insert({ id: 't1' }));
 * store
 *   .changes({ initial: true, tables: ['tasks'] })
 *   .pipe(
 *     handleMessages(async ({ changes }) => {
 *       for (const { key } of changes) console.log(key); // t1
 *     }),
 *   )
 *   .subscribe();
 * ```
 *
 * @throws `OptionInvalid`
 */
export function handleMessages<M extends { readonly position: string; readonly ack: () => void }>(
  handler: (message: M, context: MessageContext) => unknown,
  options: HandleOptions = {},
): MonoTypeOperatorFunction<M> {
  const settings = settingsOf(handler, options);
  return (messages) =>
    // Only `lift` keeps the guard of the source, which reports an error that the last subscriber does not handle.
    // oxlint-disable-next-line typescript/no-deprecated
    messages.lift<M>({
      call(sink: Subscriber<unknown>, source: Observable<unknown>) {
        const loop = new MessageLoop(settings, source, sink);
        detached(() => void loop.run());
        return () => loop.stop();
      },
    });
}

function settingsOf(handler: unknown, options: HandleOptions): Settings {
  checkOptions('handleMessages', options, ['retry', 'onError']);
  const { retry = {}, onError } = options;
  checkOptions('retry', retry, ['times', 'firstMs', 'maxMs']);
  for (const [name, given] of Object.entries({ handler, ...(onError !== undefined && { onError }) }))
    if (typeof given !== 'function')
      throw new MemoirError('OptionInvalid', `${name} must be a function, got ${show(given)}`);
  const { times = Infinity, firstMs = 100, maxMs = 10_000 } = retry;
  for (const [name, given] of Object.entries<unknown>({ times, firstMs, maxMs }))
    if (!isCount(given))
      throw new MemoirError('OptionInvalid', `retry.${name} must be a whole number from 0, got ${show(given)}`);
  const backoff = { firstMs, maxMs: Math.min(maxMs, TIMER_MS_MAX), jitter: 'equal' } as const;
  return { handler: handler as Settings['handler'], onError, times, backoff };
}

/** One subscription to the source. The source's `maxUnacked` limits its queue. */
class Inbox {
  /** The first one stays in the queue while it is handled. */
  readonly tickets: Ticket[] = [];
  isComplete = false;
  failure: { readonly error: unknown; readonly isFinal: boolean } | undefined;
  isClosed = false;
  readonly #subscription = new Subscription();
  readonly #onEnd: (error?: unknown) => void;
  #wake: (() => void) | undefined;

  /** @param onEnd is called when the stream must end, even if a call still runs */
  constructor(source: Observable<unknown>, onEnd: (error?: unknown) => void) {
    this.#onEnd = onEnd;
    const subscription = source.subscribe({
      next: (item) => this.#add(item),
      error: (error: unknown) => this.#fail(error, isStoreClosed(error) || isBeyondRetry(error)),
      complete: () => {
        this.isComplete = true;
        this.#wake?.();
      },
    });
    this.#subscription.add(subscription);
  }

  /** Resolves to undefined once the inbox is closed, or complete and empty. */
  async first(): Promise<Ticket | undefined> {
    while (!this.isClosed && !this.isComplete && this.tickets.length === 0)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    return this.isClosed ? undefined : this.tickets[0];
  }

  close(): void {
    this.isClosed = true;
    this.#subscription.unsubscribe();
    for (const { waiting } of this.tickets) waiting.revoke();
    this.#wake?.();
  }

  #add(item: unknown): void {
    if (this.isClosed) return;
    const ticket = ticketOf(item);
    if (ticket === undefined) return this.#fail(notAMessageError(), true);
    ticket.waiting.endStream = this.#onEnd;
    this.tickets.push(ticket);
    this.#wake?.();
  }

  #fail(error: unknown, isFinal: boolean): void {
    this.failure ??= { error, isFinal };
    this.close();
    if (isFinal) this.#onEnd(error);
  }
}

/** Serves one subscriber of the operator. It subscribes again only when no call runs, so calls never overlap. */
class MessageLoop {
  readonly #settings: Settings;
  readonly #source: Observable<unknown>;
  readonly #sink: Subscriber<unknown>;
  readonly #stopped = new Cancellation();
  #inbox: Inbox | undefined;
  /** The failures since the last handled message. */
  #failures = 0;

  constructor(settings: Settings, source: Observable<unknown>, sink: Subscriber<unknown>) {
    this.#settings = settings;
    this.#source = source;
    this.#sink = sink;
  }

  async run(): Promise<void> {
    try {
      while (!this.#stopped.aborted) {
        const delayMs = await this.#subscribe();
        if (delayMs === undefined) break;
        await platform.wait(Math.min(delayMs, RESUBSCRIBE_MS_MAX), this.#stopped);
      }
      this.#sink.complete();
    } catch (error) {
      this.#sink.error(error);
    }
  }

  /** Ends the stream without waiting for a running call. The pause lets a call that has just ended emit its message. */
  async #end(error: unknown): Promise<void> {
    await platform.pause();
    if (error === undefined || isOrderlyClose(error)) this.#sink.complete();
    else this.#sink.error(error);
  }

  stop(): void {
    this.#stopped.abort();
    this.#inbox?.close();
  }

  /** Handles the messages of one subscription. Returns the time until the next one, if another must follow. */
  async #subscribe(): Promise<number | undefined> {
    const inbox: Inbox = (this.#inbox = new Inbox(this.#source, (error) => {
      if (error !== undefined || this.#inbox === inbox) void this.#end(error);
    }));
    let isOutdated = false;
    try {
      for (let ticket = await inbox.first(); ticket !== undefined; ticket = await inbox.first()) {
        const outcome = await this.#handle(ticket);
        isOutdated = outcome === 'outdated';
        if (isOutdated) break;
        inbox.tickets.shift();
        if (outcome === 'handled') this.#sink.next(ticket.message);
      }
    } finally {
      inbox.close();
      for (const ticket of inbox.tickets) ticket.waiting.drop(ticket);
    }
    const { failure, isComplete } = inbox;
    if (this.#stopped.aborted) return undefined;
    if (failure === undefined) return isOutdated && !isComplete ? 0 : undefined;
    if (!failure.isFinal) return this.#delayAfter(failure.error);
    if (isOrderlyClose(failure.error)) return undefined;
    throw failure.error;
  }

  async #handle(ticket: Ticket): Promise<Outcome> {
    const { handler } = this.#settings;
    for (let attempt = 1; ; attempt++) {
      try {
        const call = (message: AnyMessage, signal: AbortSignal): unknown =>
          whenDone(handler(message, { attempt, signal }), signal);
        const outcome = await ticket.waiting.attempt(ticket, call, attempt > 1);
        if (outcome === 'handled') this.#failures = 0;
        return outcome;
      } catch (error) {
        // A call that fails because its signal has aborted is no failure of the target.
        if (!this.#inbox!.isClosed && !ticket.waiting.isAborted)
          await ticket.waiting.pause(await this.#delayAfter(error));
      }
    }
  }

  /** Counts a failure, and returns the time until the retry, in ms. @throws the error if no retry is left */
  async #delayAfter(error: unknown): Promise<number> {
    const { times, backoff, onError } = this.#settings;
    if (this.#failures >= times) throw error;
    await onError?.(error);
    return backoffMs(backoff, this.#failures++);
  }
}

/** Waits for the result of a handler. An Observable or a generator does its work only once it is read. */
function whenDone(result: unknown, signal: AbortSignal): unknown {
  if (isThenable(result)) return Promise.resolve(result).then((value) => whenDone(value, signal));
  if (describeLazy(result) === undefined) return checkHandled(result, 'effectTask');
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const done = unlessAborted(promise, signal, () => signal.reason as Error);
  const subscription = from(result as Observable<unknown>).subscribe({ error: reject, complete: resolve });
  return done.finally(() => subscription.unsubscribe());
}

function isStoreClosed(error: unknown): error is MemoirError {
  return error instanceof MemoirError && error.code === 'StoreClosed';
}

function isOrderlyClose(error: unknown): boolean {
  return isStoreClosed(error) && error.reason !== 'StoreFailed';
}

function notAMessageError(): MemoirError {
  const message =
    '`handleMessages` needs the messages of a subscription as they are: call `changes` with `name`, `initial` or ' +
    '`after`, and move operators such as `map` and `bufferTime` into the handler';
  return new MemoirError('OptionInvalid', message);
}
