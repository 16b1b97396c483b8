import type { LogClaim } from '../../../log/stored/claimed-plan.js';
import { MemoirError } from '../../../platform/errors.js';
import type { Platform } from '../../../platform/platform.js';

export type Clocks = Pick<Platform, 'elapsed' | 'clock'>;

/** The share of `takeoverMs` for which a renewal is valid. The rest covers a tick of `Claim`, and drifting clocks. */
const VALID_SHARE = 0.8;

/**
 * How long a claim is valid. It counts from before a write of the head was sent, while a successor counts from after it
 * has read that write. So the claim expires here first, however late the answer arrives.
 */
export class ClaimTerm implements LogClaim {
  onChange = (): void => {};
  readonly #url: string;
  readonly #validMs: number;
  readonly #clocks: Clocks;
  /** The ends of the terms that unconfirmed writes would give, by `beat`. */
  readonly #sent = new Map<number, { readonly elapsed: number; readonly clock: number }>();
  #end = { elapsed: -Infinity, clock: -Infinity };

  constructor(url: string, takeoverMs: number, clocks: Clocks) {
    this.#url = url;
    this.#validMs = VALID_SHARE * takeoverMs;
    this.#clocks = clocks;
  }

  /** The wall clock can only shorten a term. It notices a suspended machine, whose monotonic clock stands still. */
  get isValid(): boolean {
    return this.#clocks.elapsed() < this.#end.elapsed && this.#clocks.clock() < this.#end.clock;
  }

  refusal(): MemoirError | undefined {
    if (this.isValid) return undefined;
    const message = `the claim on ${this.#url} has not been renewed in time, so writes are refused until it is`;
    return new MemoirError('LogRefused', message, { reason: 'ClaimExpired' });
  }

  /** Call before the head is written with this `beat`. */
  send(beat: number): void {
    const { elapsed, clock } = this.#clocks;
    this.#sent.set(beat, { elapsed: elapsed() + this.#validMs, clock: clock() + this.#validMs });
  }

  /** Call when the head is known to have this `beat`. Reading an earlier renewal again extends nothing. */
  confirm(beat: number): void {
    this.#end = this.#sent.get(beat) ?? this.#end;
    this.#sent.clear();
    this.onChange();
  }

  /** For a restart of a folder whose claim does not lapse. */
  resume(): void {
    this.#end = { elapsed: Infinity, clock: Infinity };
  }
}
