import { detached } from '../../../platform/async/async-context.js';
import { platform } from '../../../platform/platform.js';

interface Tick {
  readonly timer: ReturnType<typeof setTimeout>;
  readonly acts: Set<() => void>;
}

/** Wakes the periodic work of many logs at the same moments, so that its calls can share statements. */
export class Ticker {
  /** By the time at which they are due. */
  readonly #ticks = new Map<number, Tick>();
  /** The due time of the last tick. A timer may fire slightly early, so the clock may still be before this time. */
  #reached = 0;

  /** Calls `act` when the clock reaches the next multiple of a period. Returns a function that cancels the call. */
  schedule(periodMs: number, act: () => void): () => void {
    const ms = Math.ceil(periodMs);
    const due = (Math.floor(Math.max(platform.elapsed(), this.#reached) / ms) + 1) * ms;
    const { timer, acts } = this.#ticks.get(due) ?? this.#start(due);
    acts.add(act);
    return () => {
      if (!acts.delete(act) || acts.size > 0) return;
      clearTimeout(timer);
      this.#ticks.delete(due);
    };
  }

  #start(due: number): Tick {
    const acts = new Set<() => void>();
    const fire = (): void => {
      this.#reached = Math.max(this.#reached, due);
      this.#ticks.delete(due);
      const all = [...acts];
      acts.clear();
      for (const act of all) act();
    };
    const tick = { acts, timer: detached(() => setTimeout(fire, Math.max(1, Math.ceil(due - platform.elapsed())))) };
    this.#ticks.set(due, tick);
    return tick;
  }
}
