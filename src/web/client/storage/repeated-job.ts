/** Runs a job serially. All calls made during a run are coalesced into one further run. */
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
