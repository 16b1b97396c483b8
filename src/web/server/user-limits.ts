import { platform } from '../../core/facade.js';
import { limitExceeded } from './http/problems.js';
import type { Limits } from './limits.js';

type Rate = 'requestsPerSecond' | 'commandsPerSecond';

/** For each rate limit, the user's theoretical arrival time, as in the generic cell rate algorithm (GCRA). */
type Usage = Record<Rate, number> & { connections: number };

/** The burst allowance: a user may consume this many ms of a rate limit in advance. */
const BURST_MS = 5000;

const SWEEP_MIN = 1024;

/** Counts the connections and rates of users. */
export class UserLimits {
  readonly #limits: Limits;
  readonly #users = new Map<string, Usage>();
  /** The number of users at which idle ones are removed. */
  #sweepAt = SWEEP_MIN;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Counts a request, until `disconnect`. */
  connect(user: string): void {
    const usage = this.#users.get(user) ?? this.#add(user);
    if (usage.connections >= this.#limits.connectionsPerUser)
      throw limitExceeded(this.#limits, 'connectionsPerUser', 1);
    this.charge(user, 'requestsPerSecond', 1);
    usage.connections++;
  }

  disconnect(user: string): void {
    this.#users.get(user)!.connections--;
  }

  /**
   * Counts towards a rate limit. Any `count` passes while some burst allowance is left, so large requests can succeed.
   */
  charge(user: string, rate: Rate, count: number): void {
    const usage = this.#users.get(user)!;
    const now = platform.elapsed();
    const waitMs = usage[rate] - BURST_MS - now;
    if (waitMs >= 0) throw limitExceeded(this.#limits, rate, Math.floor(waitMs / 1000) + 1);
    usage[rate] = Math.max(usage[rate], now) + (count * 1000) / this.#limits[rate];
  }

  #add(user: string): Usage {
    if (this.#users.size >= this.#sweepAt) {
      const now = platform.elapsed();
      for (const [name, { connections, requestsPerSecond, commandsPerSecond }] of this.#users)
        if (connections === 0 && Math.max(requestsPerSecond, commandsPerSecond) <= now) this.#users.delete(name);
      this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#users.size);
    }
    const usage = { connections: 0, requestsPerSecond: 0, commandsPerSecond: 0 };
    this.#users.set(user, usage);
    return usage;
  }
}
