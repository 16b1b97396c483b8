import type { BodyStart, OutsideCheck } from '../../core/body-reads.js';
import type { StoreSettings } from '../../core/store-settings.js';
import { AsyncScope } from '../../platform/async/async-context.js';

/** Finds the calls through the store in the body of `transactAsync`, which look as if they were part of it. */
export class OutsideCalls implements OutsideCheck {
  readonly #settings: StoreSettings;
  readonly #bodies = new AsyncScope<BodyStart>();

  constructor(settings: StoreSettings) {
    this.#settings = settings;
  }

  /** Calls a body, and watches what it starts until it has settled. */
  watch(body: () => unknown): Promise<unknown> {
    return this.#bodies.run({ at: Math.trunc(this.#settings.clock()) }, body);
  }

  get body(): BodyStart | undefined {
    return this.#bodies.value;
  }

  /** A separate write can be intended, for example to record an attempt, so it is not refused. */
  noteWrite(method: string): void {
    if (this.body === undefined) return;
    const message = (): string =>
      `\`${method}\` was called on the store in the body of \`transactAsync\`, but is not part of that transaction: ` +
      'its writes are not rolled back with it, and are repeated if it runs again. Use `tx`, and pass it to the ' +
      'functions that the body calls. Make a call that is meant to be separate before or after the body';
    this.#settings.warn('CallOutsideTransaction', { path: method }, message);
  }
}
