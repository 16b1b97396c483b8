import { Cancellation, onAbort, type Abort } from '../../platform/async/abort.js';
import { platform } from '../../platform/platform.js';

/** A request that no other attempt begin for some time. */
export interface TurnRequest {
  readonly ms: number;
  /** Called if the time is over and another attempt wants to begin, which waits for the promise. Must not reject. */
  readonly onOvertaken: () => Promise<unknown>;
}

interface Turn extends TurnRequest {
  /** When the turn is over, by the monotonic clock. */
  readonly until: number;
  readonly ended: Cancellation;
  overtaking?: Promise<unknown>;
}

/** Call when the attempt is over. Further calls do nothing. */
export type Leave = () => void;

/** Counts the running attempts, and lets one at a time have a turn, during which no other begins. */
class AttemptGate {
  #running = 0;
  #turn: Turn | undefined;
  /** Aborted when at most one attempt is left. */
  #alone: Cancellation | undefined;

  /** True if only the caller's attempt is running. */
  get isAlone(): boolean {
    return this.#running <= 1;
  }

  /** Begins an attempt, unless another one has a turn. */
  tryEnter(): Leave | undefined {
    return this.#turn === undefined ? this.#add(undefined) : undefined;
  }

  /**
   * Begins an attempt as soon as no other one has a turn. Resolves with undefined if the signal aborts first.
   *
   * @param request called at that moment; returns the turn that this attempt needs, if any
   */
  async enter(signal: Abort, request?: () => TurnRequest | undefined): Promise<Leave | undefined> {
    // The timers belong to those who wait, so that a store which is abandoned during its turn blocks nobody for long.
    for (let turn = this.#turn; turn !== undefined && !signal.aborted; turn = this.#turn) {
      if (await abortsWithin(timeLeft(turn), turn.ended, signal)) continue;
      await (turn.overtaking ??= turn.onOvertaken());
      this.#end(turn);
    }
    if (signal.aborted) return undefined;
    const wanted = request?.();
    this.#turn = wanted && { ...wanted, until: platform.elapsed() + wanted.ms, ended: new Cancellation() };
    return this.#add(this.#turn);
  }

  /** Waits until the other attempts have ended, or the caller's turn is over. */
  async waitForOthers(signal: Abort): Promise<void> {
    const turn = this.#turn;
    if (turn === undefined || this.isAlone) return;
    this.#alone = new Cancellation();
    await abortsWithin(timeLeft(turn), this.#alone, signal);
  }

  #add(turn: Turn | undefined): Leave {
    let hasLeft = false;
    this.#running++;
    return () => {
      if (hasLeft) return;
      hasLeft = true;
      this.#running--;
      if (turn !== undefined) this.#end(turn);
      if (this.isAlone) this.#alone?.abort();
    };
  }

  #end(turn: Turn): void {
    if (this.#turn === turn) this.#turn = undefined;
    turn.ended.abort();
  }
}

/** One for all effects, stores and tenants, because a crash ends them all. */
export const attemptGate = new AttemptGate();

function timeLeft({ ms, until }: Turn): number {
  return Math.max(0, Math.min(ms, until - platform.elapsed()));
}

async function abortsWithin(ms: number, ...signals: readonly Abort[]): Promise<boolean> {
  if (signals.some(({ aborted }) => aborted)) return true;
  const any = new Cancellation();
  const stops = signals.map((signal) => onAbort(signal, () => any.abort()));
  await platform.wait(ms, any);
  for (const stop of stops) stop();
  return any.aborted;
}
