import { platform, type Platform } from '../../../src/platform/platform.js';

/** Replaces the timers of expiry by ones that fire when a step says so, so that a program does the same each time. */
export class Timers {
  readonly #usual = platform.after;
  readonly #set = new Set<() => void>();

  constructor() {
    const after: Platform['after'] = (_, target, act) => {
      const fire = (): void => act(target);
      this.#set.add(fire);
      return () => this.#set.delete(fire);
    };
    Object.assign(platform, { after });
  }

  fire(): void {
    for (const fire of Array.from(this.#set)) if (this.#set.delete(fire)) fire();
  }

  dispose(): void {
    Object.assign(platform, { after: this.#usual });
  }
}
