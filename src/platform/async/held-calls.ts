/**
 * Makes the writes of an asynchronous store wait while a projection is repaired or the claim of its log is renewed, and
 * then runs them in order.
 */
export class HeldCalls {
  /** The projection that is being repaired. */
  projection: string | undefined;
  #ended: Promise<unknown> | undefined;
  #waiting = 0;

  /** Stays true until the last waiting call has run, so that no later one overtakes it. */
  get isHolding(): boolean {
    return this.projection !== undefined || this.#waiting > 0;
  }

  get hasCalls(): boolean {
    return this.#waiting > 0;
  }

  /** Holds calls until a repair has ended, whether it succeeds or not. Repairs run one at a time. */
  async during(projection: string, repair: () => Promise<void>): Promise<void> {
    while (this.isHolding) await this.add(() => undefined);
    this.projection = projection;
    const running = repair().finally(() => (this.projection = undefined));
    this.#ended = running.catch(() => undefined);
    return running;
  }

  /** Makes the calls that are added from now on wait for a promise, too. It must not reject. */
  holdUntil(end: Promise<void>): void {
    this.#ended = Promise.resolve(this.#ended).then(() => end);
  }

  async add<A>(call: () => A): Promise<Awaited<A>> {
    this.#waiting++;
    await this.#ended;
    this.#waiting--;
    return await call();
  }
}
