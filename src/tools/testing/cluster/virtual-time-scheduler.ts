interface ScheduledEvent {
  readonly at: number;
  readonly run: () => void | Promise<void>;
}

/** Runs events in virtual time, which jumps from one to the next. Events due together run in schedule order. */
export class VirtualTimeScheduler {
  /** Virtual time since the start, in ms. */
  now = 0;
  /** The number of events that have run. */
  executed = 0;
  /** In the order in which they run. */
  readonly #events: ScheduledEvent[] = [];

  /** Returns a function that cancels the event. */
  schedule(ms: number, run: () => void | Promise<void>): () => void {
    const event = { at: this.now + ms, run };
    this.#events.splice(this.#events.findLastIndex(({ at }) => at <= event.at) + 1, 0, event);
    return () => {
      const index = this.#events.lastIndexOf(event);
      if (index >= 0) this.#events.splice(index, 1);
    };
  }

  /** Runs the next event if it is due by `until`; otherwise advances the time to `until` and returns false. */
  async step(until: number): Promise<boolean> {
    const [next] = this.#events;
    if (next === undefined || next.at > until) {
      this.now = Math.max(this.now, until);
      return false;
    }
    this.#events.shift();
    this.now = next.at;
    this.executed++;
    await next.run();
    return true;
  }
}
