// All work that readers cause runs here, in time slices. A job is a generator: it asks `isDue()` between small steps,
// and yields if its slice is over. It may also yield a promise, and is resumed with its value.
//
// Invariants:
// - Jobs wait in queues, such as one for the requests of each user. A queue runs one job at a time, in order, also
//   while that job waits for a promise. So a user has at most one request that holds a state or a partial result.
// - Queues take turns, one slice each. A new job waits for one slice of each other queue, however long those are.
// - No job runs within the call that adds it, or within a commit. Commands are not queued: the event loop gets a turn
//   after each few milliseconds, in which they run.
// - Jobs run outside the async context of any request.
// - A job that has started always runs to its end or gets an exception, so its `finally` blocks run.

import { detached, platform, TimeSlice, type Steps } from '../../../core/facade.js';
import { host } from '../host.js';

/** Length of a time slice, in ms. */
const SLICE_MS = 3;
const SLICE = { dueMs: SLICE_MS, strideMax: 16, slowMs: 0.05 };

/** The longest turn for jobs, in ms. Below it, they get half as much time as the event loop's other work took. */
const TURN_MAX_MS = 10;

interface Job {
  readonly steps: Steps<unknown>;
  /** Starts the steps, or continues them after a pause. If the job is aborted, it throws the reason in them. */
  readonly proceed: () => IteratorResult<unknown>;
  /** What the next turn calls. Undefined while the steps wait for a promise, whose value they always get. */
  resume: (() => IteratorResult<unknown>) | undefined;
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
}

interface Queue {
  readonly key: unknown;
  readonly jobs: Job[];
}

export class Scheduler {
  readonly #queues = new Map<unknown, Queue>();
  /** The queues that can go on, in the order of their turns. */
  readonly #ready = new Set<Queue>();
  #isRunning = false;
  #turnEnd = 0;
  #slice = new TimeSlice(platform, SLICE);

  /** When the present slice began, by `platform.elapsed`. */
  get sliceStart(): number {
    return this.#slice.start;
  }

  /**
   * Adds a job to the queue with this key, and resolves with its result.
   *
   * @param signal rejects the promise at once, and throws its reason in the job
   */
  run<A>(key: unknown, steps: Steps<A>, signal?: AbortSignal): Promise<A> {
    const result = new Promise<A>((resolve, reject) => {
      signal?.throwIfAborted();
      const queue = this.#queues.get(key) ?? { key, jobs: [] };
      this.#queues.set(key, queue);
      const proceed = () => (signal?.aborted === true ? steps.throw(signal.reason) : steps.next());
      if (queue.jobs.push({ steps, proceed, resume: proceed, resolve, reject }) === 1) this.#wake(queue);
    });
    return signal === undefined ? result : untilAborted(result, signal);
  }

  /** Calls a function as a job, in a queue for short work that belongs to no user. */
  defer(act: () => void): Promise<void> {
    return this.run(this, call(act));
  }

  /** Called by a job between its steps: true if it must yield. @param isLong as in `TimeSlice` */
  isDue(isLong = false): boolean {
    return this.#slice.isDue(isLong);
  }

  #wake(queue: Queue): void {
    this.#ready.add(queue);
    if (!this.#isRunning) void detached(() => this.#drain());
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    await this.#pause();
    for (const queue of this.#ready) {
      this.#slice = new TimeSlice(platform, SLICE);
      do {
        this.#step(queue);
        // Let promise callbacks run now, such as socket writes, so that their time counts towards this job's slice.
        await Promise.resolve();
      } while (canGoOn(queue) && platform.elapsed() - this.sliceStart < SLICE_MS);
      // Pause before this queue rejoins the line, so that queues which become ready meanwhile go first.
      if (platform.elapsed() >= this.#turnEnd) await this.#pause();
      this.#ready.delete(queue);
      if (canGoOn(queue)) this.#ready.add(queue);
      else if (queue.jobs.length === 0) this.#queues.delete(queue.key);
    }
    this.#isRunning = false;
  }

  async #pause(): Promise<void> {
    const start = platform.elapsed();
    await host.pause();
    const now = platform.elapsed();
    this.#turnEnd = now + Math.min(Math.max(SLICE_MS, (now - start) / 2), TURN_MAX_MS);
  }

  #step(queue: Queue): void {
    const job = queue.jobs[0]!;
    try {
      const step = job.resume!();
      if (step.done !== true) return this.#suspend(queue, job, step.value);
      job.resolve(step.value as never);
    } catch (error) {
      job.reject(error);
    }
    queue.jobs.shift();
  }

  #suspend(queue: Queue, job: Job, yielded: unknown): void {
    const { steps, proceed } = job;
    job.resume = yielded instanceof Promise ? undefined : proceed;
    if (!(yielded instanceof Promise)) return;
    const resumeWith = (resume: Job['resume']): void => {
      job.resume = resume;
      this.#wake(queue);
    };
    yielded.then(
      (value) => resumeWith(() => steps.next(value)),
      (error: unknown) => resumeWith(() => steps.throw(error)),
    );
  }
}

// oxlint-disable-next-line require-yield
function* call(act: () => void): Steps<void> {
  act();
}

function canGoOn({ jobs }: Queue): boolean {
  return jobs[0]?.resume !== undefined;
}

function untilAborted<A>(promise: Promise<A>, signal: AbortSignal): Promise<A> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    signal.addEventListener('abort', abort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
