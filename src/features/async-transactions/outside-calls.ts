import { AsyncScope } from '../../platform/async/async-context.js';
import type { Warn } from '../../platform/warnings.js';

/** Warns of calls through the store in the body of `transactAsync`, which look as if they were part of it. */
export class OutsideCalls {
  readonly #warn: Warn;
  readonly #bodies = new AsyncScope();

  constructor(warn: Warn) {
    this.#warn = warn;
  }

  /** Calls a body, and watches what it starts until it has settled. */
  watch(body: () => unknown): Promise<unknown> {
    return this.#bodies.run(body);
  }

  /** Gets each call of the store that writes, or that reads the newest state. */
  readonly check = (method: string): void => {
    if (!this.#bodies.isInside) return;
    const message = (): string =>
      `\`${method}\` was called on the store in the body of \`transactAsync\`, but is not part of that transaction: ` +
      'its writes are not rolled back with it, and its reads are not checked for conflicts. Use `tx`, and pass ' +
      'it to the functions that the body calls. Make a call that is meant to be separate before or after the body';
    this.#warn('CallOutsideTransaction', { path: method }, message);
  };
}
