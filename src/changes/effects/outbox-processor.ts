import { recordsEnvironment } from '../../log/system-catalog/environment.js';
import { MemoirError, show } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import type { AnyBatch } from '../../log/batch.js';
import type { Listener } from '../../log/memory/feed.js';
import type { LogClaim } from '../../log/stored/claimed-plan.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import { CrashGuard } from './crash-guard.js';
import { DeliveryRecorder } from './delivery-recorder.js';
import { EffectCatchUp } from './effect-catch-up.js';
import { EffectHealth } from './effect-health.js';
import { EffectRunner } from './effect-runner.js';
import type { EffectParts } from './effects-feature.js';
import { OutboxControl } from './outbox-control.js';
import type { OutboxReader } from './outbox-reader.js';
import { OutboxWriter, type OutboxLog } from './outbox-writer.js';

/** What differs between the effects of a store and those of a node. */
export interface OutboxHost {
  /** The name, in messages, of the object that has the property `effects`. */
  readonly owner: 'store' | 'node';
  readonly writer: OutboxLog;
  /** No handler runs while this claim is not valid. */
  readonly claim?: LogClaim | undefined;
}

/** How long `close` waits for running handlers before it tells them to stop, and how long after that, in ms. */
const FINISH_MS = 5000;
const STOP_MS = 1000;

/** How long `close` waits for the release of its effect leases to be written to the log, in ms. */
const HANDOVER_MS = 5000;

/** Decides which process runs an effect. */
interface EffectLease {
  /** @param onClaim called before this process claims an effect */
  start(onClaim: (effect: string, isAfterCrash: boolean) => void): void;
  stop(): void;
  close(): Promise<void>;
}

interface Effect {
  readonly name: string;
  readonly runner: EffectRunner;
  readonly recorder: DeliveryRecorder;
  readonly catchUp: EffectCatchUp;
  readonly health: EffectHealth;
  readonly guard: CrashGuard;
}

/** Runs the effects of a store. */
export class OutboxProcessor implements Listener {
  readonly control: OutboxControl;
  readonly #parts: EffectParts;
  readonly #reader: OutboxReader;
  readonly #host: OutboxHost;
  readonly #effects: readonly Effect[];
  /** Only if several processes write to the log. */
  #lease: EffectLease | undefined;
  /** Whether this process runs the effects. */
  #isActive = false;
  #isClosing = false;
  #closing: Promise<void> | undefined;
  #isClosed = false;
  /** Called when a delivery ends, and when the outbox has changed. */
  #waiting = new Set<() => void>();

  constructor(parts: EffectParts, reader: OutboxReader, host: OutboxHost) {
    this.#parts = parts;
    this.#reader = reader;
    this.#host = host;
    const { owner, writer, claim } = host;
    const mayWrite = (): boolean => writer.hasFailed !== true && claim?.refusal() === undefined;
    if (claim !== undefined) claim.onChange = () => (mayWrite() ? this.#wake() : this.#stop());
    const { erasures } = parts;
    const { onError, warn } = parts.settings;
    const direct = writer instanceof OutboxWriter ? writer : undefined;
    this.control = new OutboxControl({ reader, writer, feed: parts.feed, warn, idle: async () => this.#idle() });
    this.#effects = reader.outbox.effects.map((definition): Effect => {
      const { name } = definition;
      const isActive = (): boolean => this.#isActive;
      const recorder = new DeliveryRecorder({ effect: name, writer, isActive, onError });
      const mayRun = (): boolean =>
        !this.#isClosing && mayWrite() && reader.isRunning(name) && reader.formerLog(name) === undefined;
      const onEnd = (): void => this.#advanced();
      const catchUp = new EffectCatchUp({ parts, outbox: reader.outbox, definition, writer: direct, isActive });
      const missedFrom = (): number => catchUp.missedFrom;
      const health = new EffectHealth(definition, parts.settings);
      const guard = new CrashGuard({ definition, reader, recorder, writer, wake: () => runner.wake() });
      const shared = { definition, reader, erasures, owner, onError, onEnd };
      const runner: EffectRunner = new EffectRunner({ ...shared, recorder, health, guard, mayRun, missedFrom });
      return { name, recorder, catchUp, health, guard, runner };
    });
    reader.lastErrorOf = (effect) => this.#effects.find(({ name }) => name === effect)?.health.lastError;
    reader.isRunning = (effect) =>
      this.#isActive && !reader.isElsewhere(effect) && this.#effects.some(({ name }) => name === effect);
    parts.feed.add(this);
  }

  get isDelivering(): boolean {
    return this.#effects.some(({ runner }) => runner.isDelivering);
  }

  /** Whether there are deliveries that need no operator: those that are not parked, and do not wait for `resume`. */
  get hasWork(): boolean {
    return this.#effects.some(({ name, catchUp }) => {
      const { isIdle, left } = this.#reader.queueOf(name);
      return (!isIdle || left > 0 || catchUp.missedFrom < Infinity) && this.#reader.formerLog(name) === undefined;
    });
  }

  /** Whether deliveries are due that only a process of the log's environment may run. */
  get hasForeignWork(): boolean {
    return this.#reader.isForeign && this.#effects.some(({ name }) => !this.#reader.queueOf(name).isIdle);
  }

  /** The time of the oldest delivery that waits for `resume`; Infinity if there is none. */
  get oldestWaitingAt(): number {
    const waiting = this.#effects.filter(({ name }) => this.#reader.formerLog(name) !== undefined);
    return Math.min(...waiting.map(({ name }) => this.#reader.queueOf(name).oldest ?? Infinity));
  }

  /**
   * Starts or stops running the effects in this process.
   *
   * @param isAfterCrash true unless the process that ran them before is known to have stopped cleanly
   */
  setActive(isActive: boolean, isAfterCrash = false): void {
    if (isActive === this.#isActive || this.#parts.settings.importing) return;
    this.#isActive = isActive;
    if (!isActive) return this.#stop();
    for (const { guard } of this.#effects) guard.takeOver(isAfterCrash);
    // Report asynchronously: `onError` may use the store, which the application has only after opening.
    void platform.pause().then(() => this.#reportWaiting());
    this.#wake();
  }

  /** Runs an effect only while this process has the lease for it. */
  useLease(lease: EffectLease): void {
    this.#lease = lease;
    lease.start((effect, isAfterCrash) =>
      this.#effects.find(({ name }) => name === effect)!.guard.takeOver(isAfterCrash),
    );
  }

  deliver(batch: AnyBatch): void {
    if (recordsEnvironment(batch.sequences)) this.#onEnvironmentRecorded();
    const { changes } = batch;
    const isErasure = erasesOf(batch) !== undefined;
    if (isErasure) for (const { health } of this.#effects) health.erase();
    const { tables } = this.#reader.outbox;
    const hasRows = changes.some(({ table }) => tables.has(table));
    if (!hasRows && !this.#effects.some(({ catchUp }) => catchUp.concerns(batch))) return;
    if (isErasure) {
      const keys = new Set(changes.filter(({ table }) => tables.has(table)).map(({ key }) => key));
      for (const { runner } of this.#effects) runner.stopErased(keys);
    }
    for (const { name, runner } of this.#effects) if (this.#reader.isElsewhere(name)) runner.stop();
    this.#wake();
    this.#advanced();
  }

  reset(): void {
    for (const { runner, health } of this.#effects) {
      // Redact the last error: the restored state may include an erasure whose batch this process never gets.
      health.erase();
      runner.reset();
    }
    this.#wake();
    this.#reportWaiting();
    this.#advanced();
  }

  end(): void {
    this.#isClosing = true;
    this.#lease?.stop();
    this.#stop();
    for (const { recorder, catchUp, health } of this.#effects) {
      health.close();
      recorder.stop();
      catchUp.stop();
    }
    this.#advanced();
  }

  /** Lets running handlers finish, and records their outcomes. No new delivery starts. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#isClosing = true;
    for (const { recorder, catchUp } of this.#effects) {
      recorder.finish();
      catchUp.stop();
    }
    const finished = Promise.all(this.#effects.map(async ({ runner }) => runner.finish()));
    await settlesWithin(FINISH_MS, finished);
    this.#stop();
    await settlesWithin(STOP_MS, finished);
    if (this.#lease !== undefined) await settlesWithin(HANDOVER_MS, this.#lease.close());
    for (const { recorder } of this.#effects) recorder.stop();
    this.#isClosed = true;
    this.#advanced();
  }

  #onEnvironmentRecorded(): void {
    this.#advanced();
    // Report only an environment mismatch: a caller of `confirmEnvironment` knows that effects are paused.
    if (this.#reader.isForeign) this.#reportWaiting();
  }

  #wake(): void {
    for (const { runner, catchUp } of this.#effects) {
      catchUp.wake();
      runner.wake();
    }
  }

  #stop(): void {
    for (const { runner } of this.#effects) runner.stop();
  }

  /** Implements `idle`. */
  async #idle(): Promise<void> {
    for (;;) {
      this.#parts.streams.checkOpen();
      const busy = this.#effects.filter(
        ({ name, catchUp }) => !this.#reader.queueOf(name).isIdle || catchUp.missedFrom < Infinity,
      );
      if (busy.length === 0) return;
      if (this.#isClosed) throw new MemoirError('StoreClosed', 'the store is closed');
      const waiting = busy.find(({ name }) => this.#reader.formerLog(name) !== undefined);
      if (waiting !== undefined) throw this.#waitingError(waiting.name);
      await new Promise<void>((resolve) => void this.#waiting.add(resolve));
    }
  }

  #advanced(): void {
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const resolve of waiting) resolve();
  }

  #reportWaiting(): void {
    if (!this.#isActive || this.#isClosing) return;
    const mismatch = this.#reader.environmentMismatch();
    if (mismatch !== undefined) return this.#parts.settings.warn('EnvironmentDiffers', {}, () => mismatch);
    for (const { name } of this.#effects)
      if (this.#reader.formerLog(name) !== undefined) this.#parts.settings.onError(this.#waitingError(name));
  }

  #waitingError(effect: string): MemoirError {
    const { lineage } = this.#parts.log;
    const message =
      this.#reader.environmentMismatch() ??
      `the effect ${effect} waits, because the store was restored or copied: call ` +
        `${this.#host.owner}.effects.resume(${show(effect)}, { from }) to say which events it should deliver`;
    return new MemoirError('LineageChanged', message, {
      lineage,
      requested: this.#reader.formerLog(effect) ?? lineage,
    });
  }
}
