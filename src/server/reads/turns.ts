import { platform } from '../../entries/internal.js';
import { host } from '../host.js';
import type { RequestContext } from '../request-context.js';

/** After this time, the event loop gets a turn. */
const SLICE_MS = 8;

/** Tells a loop when to let the rest of the process go on. */
export class Slice {
  #end = platform.elapsed() + SLICE_MS;

  async pauseIfOver(): Promise<void> {
    if (platform.elapsed() < this.#end) return;
    await host.pause();
    this.#end = platform.elapsed() + SLICE_MS;
  }
}

/** Runs the queries of all users in rotation, so that one user's many queries delay another's by only one of them. */
export class Turns {
  /** The users who wait, in the order of their turns. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #slice = new Slice();
  #isRunning = false;

  /** Rejects without calling `work` if the request has ended meanwhile. */
  run<A>({ user, signal }: Pick<RequestContext, 'user' | 'signal'>, work: () => A): Promise<A> {
    return new Promise((resolve, reject) => {
      const task = (): void => {
        try {
          signal.throwIfAborted();
          resolve(work());
        } catch (error) {
          reject(error);
        }
      };
      const id = String(user.id);
      if (this.#waiting.get(id)?.push(task) === undefined) this.#waiting.set(id, [task]);
      if (!this.#isRunning) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isRunning = true;
    for (const [id, tasks] of this.#waiting) {
      await this.#slice.pauseIfOver();
      tasks.shift()!();
      // Before the user lines up again, so that those who have come meanwhile are first.
      await this.#slice.pauseIfOver();
      this.#waiting.delete(id);
      if (tasks.length > 0) this.#waiting.set(id, tasks);
    }
    this.#isRunning = false;
  }
}
