/** The number of heartbeat checks within the timeout after which a process counts as silent. */
const CHECKS = 6;

/** A round of checks that takes this many intervals shows that this process was paused. */
const PAUSE_INTERVALS = 4;

/**
 * Tells when the heartbeat of another process has stopped changing. It counts checks, so it compares no clocks of
 * different machines. It can be wrong: a takeover must also fence the other process.
 */
export class SilenceDetector {
  /** The wait between two checks, in ms. */
  readonly intervalMs: number;
  readonly #seen = new Map<string, { readonly heartbeat: string; readonly repeats: number }>();

  constructor(takeoverMs: number) {
    this.intervalMs = takeoverMs / CHECKS;
  }

  /** Call once per interval with the heartbeat of the process that holds `role`. True if the heartbeat has stopped. */
  check(role: string, heartbeat: string): boolean {
    const last = this.#seen.get(role);
    const repeats = last?.heartbeat === heartbeat ? last.repeats + 1 : 0;
    this.#seen.set(role, { heartbeat, repeats });
    return repeats >= CHECKS;
  }

  /** Call with the time of each round, including its wait. After a pause, earlier checks are discarded. */
  noteRound(ms: number): void {
    if (ms > PAUSE_INTERVALS * this.intervalMs) this.forget();
  }

  /** Resets the count for a role after its takeover, or for all roles when the database does not respond. */
  forget(role?: string): void {
    if (role === undefined) this.#seen.clear();
    else this.#seen.delete(role);
  }
}
