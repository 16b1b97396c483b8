import type { BodyStart, OutsideCheck } from '../../core/body-reads.js';
import type { StoreSettings } from '../../core/store-settings.js';
import { AsyncScope } from '../../platform/async/async-context.js';

/** Finds the calls through the store in the body of `transactAsync`, which would look as if they were part of it. */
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
}
