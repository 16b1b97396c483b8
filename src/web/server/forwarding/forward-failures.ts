import { platform } from '../../../core/facade.js';
import { startBackgroundTimer } from '../timer.js';

/** A failure is remembered for this long, in ms. Further ones of the address are not reported meanwhile. */
const REMEMBER_MS = 30_000;

/** Remembers the addresses to which forwarding has failed, and reports each at most twice a minute. */
export class ForwardFailures {
  readonly #onError: (error: unknown) => void;
  /** By address, the time of the last failure. */
  readonly #times = new Map<string, number>();

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** The time since the last failure; `Infinity` if none is remembered. */
  msSince(address: string): number {
    return platform.elapsed() - (this.#times.get(address) ?? -Infinity);
  }

  add(address: string, cause: unknown): void {
    if (!this.#times.has(address)) {
      startBackgroundTimer(REMEMBER_MS, () => this.#times.delete(address));
      const advice = 'that process has stopped, or the address is not the URL at which its handler is mounted';
      this.#onError(new Error(`requests cannot be forwarded to ${address}: ${advice}`, { cause }));
    }
    this.#times.set(address, platform.elapsed());
  }
}
