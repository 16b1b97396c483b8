import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import type { Feed, Listener } from '../../log/memory/feed.js';
import { MemoirError } from '../../platform/errors.js';

/**
 * Ends a fork when its parent erases values, is replaced, or closes and so no longer learns of erasures.
 *
 * An erasure cannot correct a fork, because the fork may have copied the values anywhere, under other definitions.
 */
export class ForkLifetime implements Listener {
  /** Called once, when the fork ends. */
  onEnd: (() => void) | undefined;
  readonly #stopListening: () => void;
  /** The message that says why the fork has ended. Undefined while it is open. */
  #message: string | undefined;

  constructor(parent: Feed) {
    this.#stopListening = parent.add(this);
  }

  /** @throws `StoreClosed` */
  check(): void {
    if (this.#message !== undefined) throw new MemoirError('StoreClosed', this.#message);
  }

  deliver(batch: AnyBatch): void {
    if (erasesOf(batch) !== undefined) this.close('the fork is closed, because its parent erased values: fork again');
  }

  reset(): void {
    this.close(
      'the fork is closed, because its parent was restored, or reloaded its log, as after an erasure: fork again',
    );
  }

  end(): void {
    this.close('the fork is closed, because its parent is: keep that open while you use the fork');
  }

  close(message = 'the fork is closed, and its data are discarded'): void {
    if (this.#message !== undefined) return;
    this.#message = message;
    this.#stopListening();
    this.onEnd?.();
  }
}
