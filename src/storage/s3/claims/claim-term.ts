import type { LogClaim } from '../../../log/stored/claimed-plan.js';
import { detached } from '../../../platform/async/async-context.js';
import { settlesWithin } from '../../../platform/async/settles-within.js';
import { MemoirError } from '../../../platform/errors.js';
import type { Platform } from '../../../platform/platform.js';

export type Clocks = Pick<Platform, 'elapsed' | 'clock'>;

/** The share of `takeoverMs` for which a renewal is valid. The rest covers a tick of `Claim`, and drifting clocks. */
const VALID_SHARE = 0.8;

/** The longest time for which writes wait for a renewal, in ms. It leaves a command half of its default timeout. */
const RENEWAL_WAIT_MS = 5000;

/** A time on both clocks. It has passed as soon as one of them shows it. */
interface Deadline {
  readonly elapsed: number;
  readonly clock: number;
}

const PASSED: Deadline = { elapsed: -Infinity, clock: -Infinity };

/**
 * How long a claim is valid. It counts from before a write of the head was sent, while a successor counts from after it
 * has read that write. So the claim expires here first, however late the answer arrives.
 */
export class ClaimTerm implements LogClaim {
  onChange = (): void => {};
  /** Set while this process may renew the claim. It never rejects. */
  renew: (() => Promise<void>) | undefined;
  readonly #url: string;
  readonly #validMs: number;
  readonly #clocks: Clocks;
  /** The ends of the terms that unconfirmed writes would give, by `beat`. */
  readonly #sent = new Map<number, Deadline>();
  #end = PASSED;
  #renewal: Promise<void> | undefined;
  /** After a failed wait, writes are refused immediately until this time, so that an outage delays few of them. */
  #nextWait = PASSED;

  constructor(url: string, takeoverMs: number, clocks: Clocks) {
    this.#url = url;
    this.#validMs = VALID_SHARE * takeoverMs;
    this.#clocks = clocks;
  }

  /**
   * The wall clock can only shorten a term. It notices a suspended machine, whose monotonic clock stands still. Nothing
   * notices a virtual machine that resumes with both clocks frozen.
   */
  get isValid(): boolean {
    return this.#isBefore(this.#end);
  }

  refusal(): MemoirError | undefined {
    if (this.isValid) return undefined;
    const message = `the claim on ${this.#url} has not been renewed in time, so writes are refused until it is`;
    return new MemoirError('LogRefused', message, { reason: 'ClaimExpired' });
  }

  renewal(): Promise<void> | undefined {
    const { renew } = this;
    if (renew === undefined || this.isValid || this.#isBefore(this.#nextWait)) return undefined;
    return (this.#renewal ??= detached(async () => {
      await settlesWithin(RENEWAL_WAIT_MS, renew());
      this.#renewal = undefined;
      if (!this.isValid) this.#nextWait = this.#afterTerm();
    }));
  }

  /** Call before the head is written with this `beat`. */
  send(beat: number): void {
    this.#sent.set(beat, this.#afterTerm());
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

  #afterTerm(): Deadline {
    const { elapsed, clock } = this.#clocks;
    return { elapsed: elapsed() + this.#validMs, clock: clock() + this.#validMs };
  }

  #isBefore({ elapsed, clock }: Deadline): boolean {
    return this.#clocks.elapsed() < elapsed && this.#clocks.clock() < clock;
  }
}
