import type { Position } from '../../log/position.js';
import type { SafeSink } from '../../log/streams/safe-sink.js';
import type { Steps } from '../../platform/async/steps.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import type { ConsumerClaim, ConsumerRegistry, ConsumerTerm } from '../consumers/consumer-registry.js';
import { temporaryClaim } from '../consumers/local-claim.js';
import type { Readers } from '../consumers/named-consumer.js';
import type { Content, Mark } from './delivery/ack-window.js';
import { firstStale } from './positions/copy-validity.js';
import { Delivery } from './delivery/delivery.js';
import type { Attempts, DurableSubscribers } from './durable-subscribers.js';
import { Emitter } from './delivery/emitter.js';
import { findStart, type Remembered, type StartParts, type SubscribedStore } from './positions/find-start.js';
import type { StoredSource } from './required-environment.js';
import type { SubscriptionParts } from './subscription-parts.js';
import { closedEarlyError, leaseLostError } from './subscription-reports.js';
import { firstPosition, locateStart, type SubscriptionSettings } from './subscription-settings.js';
import type { AnyMessage } from './subscription-types.js';

/** Delays a repeated error or completion, so that `retry()` and `repeat()` without a delay do not spin. */
const REPEAT_MS = 100;

/** How long `close` waits for an ack on a shared log, in ms. It is longer because another process takes over next. */
const SHARED_PAUSE_MS = 5000;

export interface SubscriptionHost {
  readonly parts: SubscriptionParts;
  readonly store: SubscribedStore;
  /** True if other processes write the store's batches. */
  readonly canLag: boolean;
  /** Undefined if the batches are only in memory. */
  readonly stored: StoredSource | undefined;
  /** Set only if the store writes to a log. */
  readonly durable?: DurableSubscribers;
  /** Stores the position. Set only for a named subscription on a store that writes to a log. */
  readonly registry?: Pick<ConsumerRegistry, 'claim' | 'isShared'>;
}

/** State shared by the subscribers of one Observable. It holds the position of an unnamed subscription. */
export interface Source extends SubscriptionHost, Attempts {
  readonly settings: SubscriptionSettings;
  readonly readers: Readers;
  /** The newest subscriber. Undefined unless each subscriber resumes from the previous one's position. */
  latest?: ChangeSubscriber;
  /** The position at which the first subscriber started. */
  first?: Position;
  remembered?: Remembered;
}

/** One RxJS subscription: it claims the position, and runs a `Delivery` in each term. */
export class ChangeSubscriber {
  isEnded = false;
  readonly #source: Source;
  readonly #sink: SafeSink<AnyMessage>;
  readonly #isAfterFailure: boolean;
  #claim: ConsumerClaim | undefined;
  #emitter: Emitter | undefined;
  #isClosing = false;
  /** True once a handover has ended the stream. `close` keeps the claim while handlers may still run. */
  #isQueueDropped = false;

  constructor(source: Source, sink: SafeSink<AnyMessage>) {
    this.#source = source;
    this.#sink = sink;
    this.#isAfterFailure = source.parts.feed.failure !== undefined;
  }

  get isWorking(): boolean {
    return this.#emitter?.isWorking === true;
  }

  async run(): Promise<void> {
    const { parts, settings, durable, reports, readers } = this.#source;
    // On a closed store, complete the stream to end `retry`. Only a first, non-durable subscriber still gets batches.
    if (settings.isDurable ? this.#isStoreClosing : !parts.streams.isOpen && readers.epoch > 0) {
      if (!settings.isDurable)
        reports.stuck('completes without the rest, since its store has closed before this attempt');
      await platform.wait(REPEAT_MS);
      return this.#sink.complete();
    }
    try {
      reports.onSubscribed();
      if (settings.stream.from instanceof Date) {
        await locateStart(parts, settings, settings.stream.from);
        if (this.#isOver) return;
      }
      const claim = (this.#claim = this.#claimPosition());
      if (settings.isDurable) durable?.add(this);
      for (let term = await claim.nextTerm(); term !== undefined && !this.#isOver; term = await claim.nextTerm()) {
        if (!term.ending.aborted) await this.#deliver(term);
        // A new term would discard the acknowledgements that `close` waits for.
        if (this.#isClosing) return;
      }
      if (!this.#isClosing && this.#end()) this.#sink.complete();
    } catch (error) {
      if (this.#isOver) return;
      this.#end();
      await (reports.onFailed(error) ? platform.wait(REPEAT_MS) : platform.pause());
      this.#sink.error(this.#storeFailure ?? error);
    }
  }

  unsubscribe(): void {
    if (this.#isQueueDropped) return;
    if (this.#end() && this.isWorking) this.#source.reports.onAbandoned(this.#emitter!.oldestUnacked!);
  }

  /** Stops emitting, and ends the stream. If `isWorking`, it first waits for the outstanding acknowledgements. */
  async close(isHandover: boolean): Promise<void> {
    this.#isClosing = true;
    this.#emitter?.waiting.onClosing(isHandover);
    if (this.isWorking) await this.#waitForHandlers(this.#emitter!, isHandover);
    if (this.#end() && !this.#isQueueDropped) this.#endStream();
    this.#emitter?.waiting.onClosed();
  }

  #waitForHandlers(emitter: Emitter, isHandover: boolean): Promise<void> {
    if (this.isEnded) return emitter.drain();
    const pauseMs = this.#isShared ? SHARED_PAUSE_MS : undefined;
    if (!isHandover) return emitter.drain(pauseMs);
    return emitter.handOver(() => {
      this.#isQueueDropped = true;
      this.#endStream();
    }, pauseMs);
  }

  #endStream(): void {
    const unacked = this.#emitter?.unacked ?? 0;
    // A node does not pass the error on, since the stream continues on its next store.
    if (unacked > 0) this.#emitter!.waiting.revoke();
    if (this.#storeFailure !== undefined) return this.#sink.error(this.#storeFailure);
    // The next owner gets the unacknowledged messages, and only an error makes RxJS operators drop them here.
    if (unacked > 0) this.#sink.error(closedEarlyError(this.#source.settings, unacked));
    else this.#sink.complete();
  }

  /** The store's failure, unless it predates this subscriber, which then completes so that `retry` ends. */
  get #storeFailure(): MemoirError | undefined {
    return this.#isAfterFailure ? undefined : this.#source.parts.feed.failure;
  }

  get #isStoreClosing(): boolean {
    return this.#source.durable?.isClosed === true || !this.#source.parts.streams.isOpen;
  }

  /** True if the next subscriber may be in another process. */
  get #isShared(): boolean {
    const { store, registry, settings } = this.#source;
    return store.sync !== undefined || registry?.isShared?.(settings.label) === true;
  }

  get #isOver(): boolean {
    return this.isEnded || this.#isClosing;
  }

  #claimPosition(): ConsumerClaim {
    const source = this.#source;
    const { parts, settings, registry } = source;
    const { label: name, limit, needsBatches, hasStart, hasAfter, stream } = settings;
    if (registry !== undefined) return registry.claim({ name, limit, stream, hasStart, hasAfter });
    const first = source.first ?? firstPosition(parts.log, settings);
    if (needsBatches || hasAfter) {
      if (source.latest?.isEnded === false)
        throw new MemoirError('OptionInvalid', 'this Observable has a subscriber already: call `changes` for each');
      source.latest = this;
      source.first = first;
    }
    return temporaryClaim(parts, { name, ...first, ...limit }, source.readers);
  }

  /** Returns when the term has ended, or everything is emitted. */
  async #deliver(term: ConsumerTerm): Promise<void> {
    const source = this.#source;
    const { parts, settings, remembered } = source;
    let stamp = parts.log.stamp();
    const onProgress = ({ offset, position }: Mark): void => {
      // An offset from a replaced history must not be saved.
      if (stamp.hasDiverged) return;
      term.advance(offset, position);
      source.reports.position = offset;
      if (source.latest === this) source.remembered = { position, stamp };
    };
    const moveTo = (mark: Mark): void => {
      stamp = parts.log.stamp();
      onProgress(mark);
    };
    const onLateAck = (content: Content): void => this.#onLateAck(term, content);
    const onLeaseLost = (): void => {
      if (!this.#end()) return;
      const error = this.#storeFailure ?? leaseLostError(settings);
      source.reports.status.onError(error);
      emitter.waiting.revoke();
      this.#sink.error(error);
    };
    const emitter: Emitter = new Emitter({ ...source, term, sink: this.#sink, onProgress, onLateAck, onLeaseLost });
    this.#emitter = emitter;
    source.owner.emitter = emitter;
    const endTerm = source.reports.status.beginTerm(emitter);
    try {
      await emitter.drive(this.#steps({ ...source, remembered, term, emitter, moveTo }));
    } finally {
      endTerm();
    }
  }

  *#steps(parts: StartParts): Steps<void> {
    yield* new Delivery(parts, yield* findStart(parts)).run();
    if (this.#storeFailure !== undefined) throw this.#storeFailure;
  }

  /** Reports a late ack if its handler may have overwritten rows that the next subscriber wrote. */
  #onLateAck(term: ConsumerTerm, { marker, changes }: Content): void {
    const { parts, settings, reports, owner } = this.#source;
    // A successor in another process may have newer rows than this store, or another release.
    const isSuccessorHere = !this.#isShared || (owner.emitter !== this.#emitter && owner.emitter!.isOwning);
    const isHarmless = changes.length === 0 || (isSuccessorHere && firstStale(parts, changes) === undefined);
    if (isHarmless && marker !== 'reset') return;
    if (settings.name === undefined || parts.streams.isOpen) term.reportLateAck();
    else if (settings.initial && !settings.hasAfter && this.#isShared) reports.onAckAfterClose();
  }

  /** Returns false if the subscriber had already ended. */
  #end(): boolean {
    if (this.isEnded) return false;
    this.isEnded = true;
    this.#emitter?.stop();
    this.#claim?.release();
    return true;
  }
}
