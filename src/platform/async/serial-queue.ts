/** Runs asynchronous tasks one at a time, in order. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  /** The number of tasks that are running or waiting. */
  get size(): number {
    return this.#waiting;
  }

  /** Runs a task after all earlier ones have ended, whether they succeeded or not. */
  async run<A>(work: () => Promise<A>): Promise<A> {
    this.#waiting++;
    const done = this.#last.then(work).finally(() => this.#waiting--);
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Resolves when all tasks added so far have ended. */
  async whenIdle(): Promise<void> {
    await this.#last;
  }
}
