// A subscriber that keeps a copy in Maps. Its operators delay messages, acknowledge them out of order, and fail.
// Or it leaves the queue, the acknowledgements and the retries to `handleMessages`.
import {
  concatMap,
  defer,
  filter,
  finalize,
  map,
  pipe,
  retry,
  tap,
  throwError,
  type Observable,
  type OperatorFunction,
  type Subscription,
} from 'rxjs';

import { handleMessages, MemoirError, type MessageContext } from '../../../../src/entries/index.js';
import { readCheckpoint } from '../../../../src/changes/subscriptions/positions/checkpoint.js';
import { Emitter } from '../../../../src/changes/subscriptions/delivery/emitter.js';
import type { AnyMessage } from '../../../../src/changes/subscriptions/subscription-types.js';
import { idle } from '../../../support/async/background-work.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { messagesOf } from '../../../support/stores/subscribers.js';
import { expectMatch, expectTrue, isObject } from './match.js';
import { nextTurn, until } from './outcome.js';
import type { Event, Row, Store } from './store-types.js';

export interface Habits {
  /** Decides its operators, which messages it delays, at which it fails, and whether it acknowledges late. */
  readonly seed: number;
  readonly name?: string | undefined;
  /** It saves each position with the copy, for `after`. */
  readonly keepsPosition: boolean;
  readonly maxUnacked: number;
}

/** One RxJS subscription. */
interface Attempt {
  /** The markers of the unacknowledged messages, by their `ack`. */
  readonly unacked: Map<unknown, AnyMessage['marker']>;
  last?: AnyMessage;
  hasCaughtUp?: boolean;
}

// oxlint-disable-next-line typescript/unbound-method -- it is called on the same object
const { drain, handOver } = Emitter.prototype;
// A store that closes would wait a second for each subscriber that has left with messages.
Emitter.prototype.drain = function shortDrain(pauseMs) {
  return drain.call(this, this.isOwning ? pauseMs : 5);
};
Emitter.prototype.handOver = function shortHandOver(dropQueue) {
  return handOver.call(this, dropQueue, 5);
};

/** A little longer than a handover lets a queue run, in ms. */
const BACKLOG_MS = 270;

class TargetFailure extends Error {}

const mayRetry = (error: unknown): boolean =>
  error instanceof TargetFailure || (error instanceof MemoirError && error.reason === 'LeaseLost');

const standsAlone = (marker: AnyMessage['marker']): boolean => marker === 'reset' || marker === 'loaded';

const copies = new WeakMap<AnyMessage, AnyMessage>();

/** A message as it was at the first call. Other callers may modify the Dates of the same rows. */
function copyOf(message: AnyMessage): AnyMessage {
  if (!copies.has(message)) copies.set(message, { ...message, changes: structuredClone(message.changes) });
  return copies.get(message)!;
}

/** The same text for equal data. */
const textOf = (data: unknown): string =>
  JSON.stringify(data, (_, value: unknown) => {
    if (typeof value === 'bigint') return `${value}n`;
    if (!isObject(value) || Array.isArray(value)) return value;
    return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  });

export class Subscriber {
  /** Without repetitions. */
  readonly events: (Event & { readonly offset: number })[] = [];
  /** The tables of all resets, until the test takes them. */
  readonly resets: string[] = [];
  /** How often it has subscribed, also after failures. */
  attempts = 0;
  /** True once it has acknowledged a message of an attempt that has ended. That can cause a load at any later time. */
  hasAckedLate = false;
  /** How many more messages it handles before it stalls. */
  allowance = Infinity;
  /** The store that it is subscribed to. */
  store: Store | undefined;
  /** What has ended the subscription: an error of the store, or a check that has failed. */
  #error: Error | undefined;
  /** The texts of rows, by table and key. */
  readonly #copy = new Map<string, Map<string, string>>();
  /** The tables that have had a reset, and no end mark. */
  readonly #incomplete = new Set<string>();
  readonly #emitted: { readonly text: string; readonly lastErasure: unknown }[] = [];
  readonly #random: TestRandom;
  #position: string | undefined;
  #attempt: Attempt = { unacked: new Map() };
  #subscription: Subscription | undefined;
  #resume: (() => void) | undefined;
  #stall: ReturnType<typeof setTimeout> | undefined;

  constructor(readonly habits: Habits) {
    this.#random = new TestRandom(habits.seed);
  }

  subscribe(store: Store, selection: object): void {
    const { name, keepsPosition, maxUnacked } = this.habits;
    const messages = messagesOf(store, {
      ...selection,
      ...(name !== undefined && { name }),
      ...(keepsPosition && { after: () => this.#position }),
      maxUnacked,
      anyOrder: true,
      ackWaitMs: 3_600_000,
      // With a message for each batch, it can tell when it has caught up.
      markers: true,
      progressEvery: 1,
    });
    this.store = store;
    const handled = this.habits.seed % 5 < 2 ? this.#managed(store, messages) : this.#byHand(store, messages);
    this.#subscription = handled.subscribe({ error: (error: Error) => (this.#error ??= error) });
  }

  /** Begins an attempt for each subscription. */
  #attempts(messages: Observable<AnyMessage>, operators: (own: Attempt) => OperatorFunction<AnyMessage, unknown>) {
    return defer(() => {
      const own: Attempt = (this.#attempt = { unacked: new Map() });
      this.attempts++;
      return messages.pipe(
        tap((message) => this.#receive(own, message)),
        operators(own),
        finalize(() => (own.hasCaughtUp = false)),
      );
    });
  }

  #byHand(store: Store, messages: Observable<AnyMessage>): Observable<unknown> {
    return this.#attempts(messages, (own) =>
      pipe(
        map(copyOf),
        tap((message) => this.#noteTexts(store, message)),
        filter((message) => !this.#leavesOut(own, message)),
        concatMap((message) => defer(() => this.#delay()).pipe(tap(() => this.#handle(own, message)))),
      ),
    ).pipe(retry({ delay: (error) => (mayRetry(error) ? nextTurn() : throwError(() => error)) }));
  }

  /** Each call is checked for erased texts, however long its message has waited. */
  #managed(store: Store, messages: Observable<AnyMessage>): Observable<unknown> {
    const handle = async (given: AnyMessage, { signal }: MessageContext): Promise<void> => {
      const message = copyOf(given);
      const hasStalled = this.allowance === 0;
      this.#noteTexts(store, message);
      await this.#delay();
      const fate = this.#random.below(hasStalled ? 4 : 40);
      if (signal.aborted || fate === 0) throw new TargetFailure();
      this.allowance = Math.max(0, this.allowance - 1);
      this.#apply(message);
      // A call that fails after it has saved the position is not repeated.
      if (fate > 1 || this.habits.keepsPosition) this.#attempt.unacked.delete(message.ack);
      if (fate === 1) throw new TargetFailure();
    };
    const onError = (error: unknown): void => {
      if (!mayRetry(error)) throw error;
    };
    const attempts = this.#attempts(messages, () => tap(copyOf)) as Observable<AnyMessage>;
    return attempts.pipe(handleMessages(handle, { retry: { firstMs: 0 }, onError }));
  }

  unsubscribe(): void {
    clearTimeout(this.#stall);
    this.#subscription?.unsubscribe();
    this.store = undefined;
  }

  allow(count: number): void {
    this.allowance = count;
    this.#resume?.();
  }

  /** If it stalls, it continues when a handover no longer waits for its backlog. */
  resumeInHandover(): void {
    this.#stall = setTimeout(() => this.allow(Infinity), BACKLOG_MS);
  }

  /** Forgets the error with which a handover has dropped its backlog. */
  acceptHandover(): void {
    if (this.#error instanceof MemoirError && this.#error.code === 'StoreClosed') this.#error = undefined;
  }

  /** Returns the error with which the store has ended the subscription. @throws what else has ended it */
  takeError(): MemoirError | undefined {
    const error = this.#error;
    this.#error = undefined;
    if (error === undefined || error instanceof MemoirError) return error;
    throw error;
  }

  /** Waits until it has caught up, stalls or has failed. @param isWaiting true if the store emits no more */
  async settle(isWaiting = (): boolean => false): Promise<void> {
    const isStalled = (): boolean => this.allowance === 0 || (isWaiting() && this.#attempt.unacked.size === 0);
    const isSettled = (): boolean => this.#error !== undefined || isStalled() || this.isCaughtUp;
    do {
      await until('a subscriber catches up', isSettled);
      await idle();
    } while (!isSettled());
  }

  get isCaughtUp(): boolean {
    const { unacked, last, hasCaughtUp } = this.#attempt;
    if (hasCaughtUp !== true || unacked.size > 0) return false;
    if (last!.load !== undefined && last!.marker !== 'loaded') return false;
    return last!.lineage === this.store!.lineage && readCheckpoint(last!.position).offset === this.store!.head;
  }

  /** The tables of which it has rows. */
  get tables(): string[] {
    return [...this.#copy].filter(([, rows]) => rows.size > 0).map(([table]) => table);
  }

  expectRows(table: string, rows: readonly Row[]): void {
    expectTrue('a load has no end mark', !this.#incomplete.has(table), table);
    const found = [...(this.#copy.get(table)?.values() ?? [])];
    expectMatch(`the copy of ${table}`, found.toSorted(), rows.map(textOf).toSorted());
  }

  /** Checks the messages that were emitted since the last call, and since the newest erasure. */
  expectErased({ lastErasure }: Store, erased: () => readonly string[]): void {
    const texts = this.#emitted.splice(0).flatMap((one) => (one.lastErasure === lastErasure ? [one.text] : []));
    const left = texts.length === 0 ? [] : erased().filter((one) => texts.some((text) => text.includes(one)));
    expectTrue('a message has an erased text', left.length === 0, { left, texts });
  }

  #receive(attempt: Attempt, message: AnyMessage): void {
    // `caughtUp` needs no `ack`.
    const markers = [...attempt.unacked.set(message.ack, message.marker).values()].filter((one) => one !== 'caughtUp');
    expectTrue('a reset or an end mark does not come alone', !markers.some(standsAlone) || markers.length < 2, markers);
    expectTrue('too many messages are not acknowledged', markers.length <= this.habits.maxUnacked, markers);
    attempt.last = message;
    if (message.marker === 'caughtUp') attempt.hasCaughtUp = true;
  }

  #noteTexts({ lastErasure }: Store, { changes, events, meta }: AnyMessage): void {
    // An erasure gives the keys of the rows that it deletes.
    const shown = changes.map(({ isErased, key, before, after }) =>
      isErased === true
        ? [Object.values(before!).filter((value) => !textOf(key).includes(textOf(value))), after]
        : [key, before, after],
    );
    this.#emitted.push({ text: textOf([shown, events, meta]), lastErasure });
  }

  /** It acknowledges what it has no use for at once, before the earlier messages are applied. */
  #leavesOut({ unacked }: Attempt, message: AnyMessage): boolean {
    if (message.marker !== 'progress' || this.habits.keepsPosition) return false;
    unacked.delete(message.ack);
    message.ack();
    return true;
  }

  async #delay(): Promise<void> {
    while (this.allowance === 0) await new Promise<void>((resolve) => (this.#resume = resolve));
    if (this.#random.bool(0.3)) await nextTurn();
  }

  /** It fails before or after it has applied a message. A late `ack` is overtaken, and can come after a failure. */
  #handle(attempt: Attempt, message: AnyMessage): void {
    const ack = (): void => {
      const isLate = attempt !== this.#attempt || this.store === undefined;
      if (isLate && this.habits.seed % 4 > 0) return;
      this.hasAckedLate ||= isLate;
      attempt.unacked.delete(message.ack);
      message.ack();
    };
    const fate = this.#random.below(40);
    this.allowance = Math.max(0, this.allowance - 1);
    if (fate > 0) this.#apply(message);
    if (fate < 2) throw new TargetFailure();
    if (fate < 20) void nextTurn().then(ack);
    else ack();
  }

  #apply({ marker, tables, load, offset, changes, events, position }: AnyMessage): void {
    for (const table of marker === 'reset' ? tables : []) {
      this.resets.push(table);
      this.#copy.delete(table);
      this.#incomplete.add(table);
    }
    for (const table of marker === 'loaded' ? tables : []) this.#incomplete.delete(table);
    for (const { table, key, after } of changes) {
      const isLoading = this.#incomplete.has(table);
      expectTrue('a chunk comes outside a load, or a batch inside', isLoading === (load !== undefined), table);
      const rows = this.#copy.get(table) ?? new Map<string, string>();
      if (after === undefined) rows.delete(textOf(key));
      else this.#copy.set(table, rows.set(textOf(key), textOf(after)));
    }
    const isRepeated = events.length > 0 && offset <= (this.events.at(-1)?.offset ?? 0);
    expectTrue('events come twice despite `after`', !isRepeated || !this.habits.keepsPosition, offset);
    if (!isRepeated) this.events.push(...events.map((event) => ({ ...(event as Event), offset })));
    this.#position = position;
  }
}
