import type { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';

/** A problem is reported again if it returns after it was absent for this long, in ms. */
const FORGOTTEN_MS = 2 * 3_600_000;

/** The warnings of a block store. Each is passed on once while its cause lasts, and kept until somebody listens. */
export class Warnings {
  /** When each warning last occurred, keyed by its message with the digits removed. */
  readonly #seenAt = new Map<string, number>();
  readonly #waiting: MemoirError[] = [];
  #tell = (warning: MemoirError): void => void this.#waiting.push(warning);

  readonly add = (warning: MemoirError): void => {
    const now = platform.elapsed();
    const kind = warning.message.replaceAll(/\d+/g, '');
    const isNew = now - (this.#seenAt.get(kind) ?? -Infinity) > FORGOTTEN_MS;
    this.#seenAt.set(kind, now);
    if (isNew) this.#tell(warning);
  };

  sendTo(tell: (warning: MemoirError) => void): void {
    this.#tell = tell;
    for (const warning of this.#waiting.splice(0)) tell(warning);
  }
}
