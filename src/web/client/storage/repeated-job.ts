/** Runs a job one time after the other. The calls that come while it runs share the next run. */
export class RepeatedJob {
  readonly #job: () => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #isDue = false;

  /** @param job never rejects */
  constructor(job: () => Promise<void>) {
    this.#job = job;
  }

  /** Resolves after a run that has begun after this call. */
  run(): Promise<void> {
    if (this.#isDue) return this.#last;
    this.#isDue = true;
    return (this.#last = this.#last.then(() => {
      this.#isDue = false;
      return this.#job();
    }));
  }
}
