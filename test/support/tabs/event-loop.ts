import { VirtualTimeScheduler } from '../../../src/tools/testing/cluster/virtual-time-scheduler.js';
import type { TestRandom } from '../random/test-random.js';

/** Runs the tasks of all pages and servers in virtual time. A task ends when no microtask is left, as in a browser. */
export class EventLoop {
  readonly #scheduler = new VirtualTimeScheduler();
  #afterTask: (() => void)[] = [];

  constructor(readonly random: TestRandom) {}

  /** Virtual time since the start, in ms. */
  get now(): number {
    return this.#scheduler.now;
  }

  /** @returns a function that cancels the task */
  post(ms: number, task: () => void): () => void {
    let isCancelled = false;
    this.#scheduler.schedule(ms, () => (isCancelled ? undefined : this.run(task)));
    return () => void (isCancelled = true);
  }

  /** Runs a task now. Call it only between tasks. */
  async run(task: () => void): Promise<void> {
    task();
    await new Promise((resolve) => setImmediate(resolve));
    const actions = this.#afterTask;
    this.#afterTask = [];
    for (const act of actions) act();
  }

  /** Calls `act` when the present task and its microtasks have ended. It must not call the code of a page. */
  afterTask(act: () => void): void {
    this.#afterTask.push(act);
  }

  async advance(ms: number): Promise<void> {
    const until = this.now + ms;
    while (await this.#scheduler.step(until));
  }

  /** Returns a function like `post` whose tasks keep their order, as the bytes of one connection do. */
  inOrder(): (ms: number, task: () => void) => void {
    let last = 0;
    return (ms, task) => {
      last = Math.max(last, this.now + ms);
      this.post(last - this.now, task);
    };
  }
}
