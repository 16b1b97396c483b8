import type { SessionTables } from '../../../features/commands/session-tables.js';
import type { HistoryStamp } from '../../../core/facade.js';
import { type Steps, type View } from '../../../core/facade.js';
import type { StateListener } from '../resources/store-states.js';
import type { ServerParts } from '../route.js';
import { OutcomeTally } from './outcome-tally.js';

/** Expiry times are rounded to the retention period of ids divided by this number. */
const EXPIRY_STEPS = 256;

/**
 * Keeps a tally of the session tables. It reads them before the first command, and again after an erasure or a restore,
 * whose changes are in no batch. In between, it follows the batches, whichever process has written them.
 */
export class OutcomeCounter {
  readonly #parts: ServerParts;
  readonly #stepMs: number;
  readonly #listener: StateListener = { deliver: (batch) => this.#tally?.addBatch(batch), reset: () => undefined };
  #tally: OutcomeTally | undefined;
  /** Set if the tally is complete. */
  #countedAt: HistoryStamp | undefined;
  #counting: Promise<void> | undefined;

  constructor(parts: ServerParts, idMs: number) {
    this.#parts = parts;
    this.#stepMs = Math.ceil(idMs / EXPIRY_STEPS);
    parts.closed.addEventListener('abort', () => {
      if (this.#tally !== undefined) parts.reader.states.listeners.delete(this.#listener);
    });
  }

  /** The tally of the current state. While it is still being counted, returns a promise: await it and call again. */
  current(): OutcomeTally | Promise<void> {
    const { reader, scheduler, memory, closed } = this.#parts;
    if (this.#counting !== undefined) return this.#counting;
    if (this.#countedAt?.isValid === true) return this.#tally!;
    this.#countedAt = undefined;
    reader.states.listeners.add(this.#listener);
    const nobody = { signal: closed, charge: () => memory.charge() };
    const steps = reader.present(nobody, (view) => this.#count(view as unknown as View<SessionTables>));
    if (steps.next().done === true) return this.#tally!;
    this.#counting = scheduler.run(this, steps).finally(() => (this.#counting = undefined));
    return this.#counting;
  }

  *#count(view: View<SessionTables>): Steps<void> {
    this.#tally = new OutcomeTally(view.offset, this.#stepMs);
    yield* this.#tally.addState(view);
    this.#countedAt = this.#parts.reader.stamp();
  }
}
