import { platform, type Platform } from '../../../../src/platform/platform.js';

/** Replaces the timers of expiry by ones that fire when a step says so, so that a program does the same each time. */
export class Timers {
  readonly #usual = platform.after;
  readonly #set = new Map<() => void, object>();

  constructor() {
    const after: Platform['after'] = (_, target, act) => {
      const fire = (): void => act(target);
      this.#set.set(fire, target);
      return () => this.#set.delete(fire);
    };
    Object.assign(platform, { after });
  }

  /** @param only fires just the timers that objects of this class have set */
  fire(only: new (...args: never[]) => object = Object): void {
    for (const [fire, target] of Array.from(this.#set)) if (target instanceof only && this.#set.delete(fire)) fire();
  }

  dispose(): void {
    Object.assign(platform, { after: this.#usual });
  }
}
