import { onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';

/**
 * Tracks the period from a restore of a store until a projection that follows it has been built again. Meanwhile the
 * head of the projection is an offset of the old log, and says nothing about the new one.
 */
export class Restart {
  #isPending = false;
  #isClosed = false;
  readonly #waiters = new Set<() => void>();

  get isPending(): boolean {
    return this.#isPending;
  }

  begin(): void {
    this.#isPending = true;
  }

  end(): void {
    this.#isPending = false;
    this.#wake();
  }

  /** Call when the projection closes. Waits for a pending restart then reject. */
  close(): void {
    this.#isClosed = true;
    this.#wake();
  }

  /** @throws (rejects) `WaitAborted`, `StoreClosed` */
  async ended(signal: Abort | undefined): Promise<void> {
    while (this.#isPending) {
      if (this.#isClosed) throw new MemoirError('StoreClosed', 'the projection closed before it was built again');
      if (signal?.aborted === true) throw new MemoirError('WaitAborted', 'the wait for the projection was aborted');
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          this.#waiters.delete(wake);
          ignoreSignal();
          resolve();
        };
        const ignoreSignal = onAbort(signal, wake);
        this.#waiters.add(wake);
      });
    }
  }

  #wake(): void {
    for (const wake of Array.from(this.#waiters)) wake();
  }
}
