import { runWithEvents } from '../commands/execute-call.js';
import type { EventParts } from '../events/events-feature.js';
import { oldEventsOf, type OldEvents } from '../events/old-events.js';

/** Loads the events that the commands of timers need, but only a shared log has, and has the timers fire again. */
export class MissedEvents {
  readonly #events: OldEvents | undefined;
  readonly #streams = new Set<string>();

  constructor(parts: EventParts) {
    this.#events = oldEventsOf(parts);
  }

  /** True if a command has missed events, so that no timer can fire before they are loaded. */
  exist(): boolean {
    return this.#streams.size > 0;
  }

  /** Runs a handler. @throws `Aborted` if it has missed events, even if it has caught that error */
  watch(tx: object, handler: () => void): void {
    if (this.#events === undefined) handler();
    else runWithEvents(tx, this.#events, this.#streams, handler);
  }

  /** Repeats `fire` until no command misses events, and returns all outcomes. */
  untilLoaded<A>(fire: () => A[] | Promise<A[]>): A[] | Promise<A[]> {
    const events = this.#events;
    return events === undefined ? fire() : this.#repeat(events, fire).finally(() => events.release());
  }

  async #repeat<A>(events: OldEvents, fire: () => A[] | Promise<A[]>): Promise<A[]> {
    const outcomes = await fire();
    while (this.exist()) {
      for (const stream of this.#streams) await events.load(stream, undefined, () => undefined);
      this.#streams.clear();
      outcomes.push(...(await fire()));
    }
    return outcomes;
  }
}
