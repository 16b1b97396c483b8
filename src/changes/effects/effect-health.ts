import { HangWatch, showDuration } from '../../platform/scheduling/hang-watch.js';
import { platform } from '../../platform/platform.js';
import type { Warn } from '../../platform/warnings.js';
import { isDue, type QueuedDelivery } from './delivery-queue.js';
import type { EffectDefinition } from './effect.js';
import type { EffectStats } from './outbox-reader.js';

/** Keeps the last error of an effect, and warns if its handlers keep failing or do not end. */
export class EffectHealth {
  /** The running handlers, by the keys of their deliveries. */
  readonly handlers: HangWatch<string>;
  lastError: EffectStats['lastError'];
  readonly #definition: EffectDefinition;
  readonly #settings: { readonly warn: Warn; readonly clock: () => number };
  /** The time of the first failure since the last success, by the monotonic clock. */
  #failingSince: number | undefined;
  /** The oldest delivery that has failed, and is to be tried again. */
  #oldestFailed: QueuedDelivery | undefined;

  constructor(definition: EffectDefinition, settings: { readonly warn: Warn; readonly clock: () => number }) {
    this.#definition = definition;
    this.#settings = settings;
    this.handlers = new HangWatch(definition.warnAfter.ms, (key, ms) => this.#warnOfHang(key, ms));
  }

  /** Call after a success, and when this process stops running the effect. */
  endFailures(): void {
    this.#failingSince = undefined;
  }

  noteError(message: string): void {
    this.lastError = { at: this.#settings.clock(), message };
  }

  /** Call after `noteError`, if the delivery is not parked. */
  noteRetry(delivery: QueuedDelivery, cause: unknown): void {
    const { warnAfter } = this.#definition;
    if (!isDue(this.#oldestFailed)) this.endFailures();
    if (!isDue(this.#oldestFailed) || delivery.at < this.#oldestFailed.at) this.#oldestFailed = delivery;
    const now = platform.elapsed();
    this.#failingSince ??= now;
    const ms = now - this.#failingSince;
    if (delivery.attempts >= warnAfter.attempts)
      this.#warnOfFailure(`has failed ${delivery.attempts} times for one delivery`, delivery, cause);
    // Also warn by elapsed time: in a long queue of slow failures, no delivery gets a second attempt for hours.
    else if (ms >= warnAfter.ms) this.#warnOfFailure(`has had no success for ${showDuration(ms)}`, delivery, cause);
  }

  /** Redacts the last error's whole message, since it may quote an erased value in any form. */
  erase(): void {
    this.lastError &&= { at: this.lastError.at, message: 'erased' };
    this.#oldestFailed = undefined;
  }

  /** Warns if an old delivery still fails. A tenant that is only opened briefly never reaches `noteRetry`'s limits. */
  close(): void {
    this.handlers.stop();
    const delivery = this.#oldestFailed;
    if (!isDue(delivery)) return;
    const ms = this.#settings.clock() - delivery.at;
    if (ms >= this.#definition.warnAfter.ms)
      this.#warnOfFailure(`still fails for an event that is ${showDuration(ms)} old`, delivery, undefined);
  }

  #warnOfFailure(what: string, { key }: QueuedDelivery, cause: unknown): void {
    const { name: effect } = this.#definition;
    const message = (): string =>
      `the effect ${effect} ${what}, and will try again. Its last error: ${this.lastError!.message}. Remove the ` +
      'cause, or raise `warnAfter` of the effect if such failures are expected';
    this.#settings.warn('EffectFailing', { effect, id: key, ...(cause !== undefined && { cause }) }, message);
  }

  #warnOfHang(key: string, ms: number): void {
    const { name: effect } = this.#definition;
    const message = (): string =>
      `a handler of the effect ${effect} has been running for ${showDuration(ms)}, and other deliveries may wait ` +
      'for it. Give its calls a timeout, or raise `warnAfter.ms` of the effect if it needs that long';
    this.#settings.warn('EffectHanging', { effect, id: key }, message);
  }
}
