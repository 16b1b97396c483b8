// Reads that wait together share one request. A read joins only a request that has not been sent: the answer to an
// earlier one could lack a command that was acknowledged before the read began.

import { Cancellation, detached, unlessAborted, type Abort } from '../../../core/facade.js';
import type { NodeState } from '../node-state.js';
import { NO_ANSWER, noLeader } from '../refusals.js';
import type { FolderFollower } from '../replication/folder-follower.js';
import { sleep } from '../runtime.js';
import { askLeader, type RequestHost } from './requests.js';

type ReadsHost = RequestHost &
  Pick<NodeState, 'askAgain' | 'checkRunning' | 'onCaughtUp' | 'runtime' | 'state' | 'until'> & {
    readonly folder: Pick<FolderFollower, 'isCurrent' | 'problem'>;
  };

/** How long new reads queue behind an unanswered request, in ms. The wait is limited because requests get lost. */
const GATHER_MS_MAX = 20;

const RETRY_MS = 50;

interface Wait {
  readonly deadline: Abort;
  readonly what: string;
  readonly request: Promise<number> | undefined;
  readonly ended: Promise<void>;
}

/** Brings a node up to date with its leader, for linearizable reads. */
export class ConfirmedReads {
  readonly #host: ReadsHost;
  #unsent: Promise<number> | undefined;
  /** Calls that share a deadline and a request also share their wait. */
  #last: Wait | undefined;
  /** Aborts when the last request that was sent has ended. */
  #lastEnded: Abort | undefined;

  constructor(host: ReadsHost) {
    this.#host = host;
  }

  /**
   * Resolves when the folder and the store have all batches that were committed before the call.
   *
   * @throws (rejects) `LogRefused`, `StoreClosed`
   */
  catchUp(deadline: Abort, what = 'the read has failed'): Promise<void> {
    const last = this.#last;
    const isUnsent = this.#unsent !== undefined && last?.request === this.#unsent;
    if (isUnsent && last.deadline === deadline && last.what === what) return last.ended;
    const ended = this.#catchUp(deadline, what);
    this.#last = { deadline, what, request: this.#unsent, ended };
    return ended;
  }

  async #catchUp(deadline: Abort, what: string): Promise<void> {
    const host = this.#host;
    const entry = await this.#readIndex(deadline, what);
    // Having caught up, the store may begin to load the folder, which the call must also wait for.
    do {
      if (!(await host.until(() => host.state.entry >= entry && host.folder.isCurrent, deadline)))
        throw noLeader(what, host.folder.problem);
      host.onCaughtUp();
    } while (!host.folder.isCurrent);
    host.checkRunning();
  }

  async #readIndex(deadline: Abort, what: string): Promise<number> {
    const host = this.#host;
    const isOver = (): boolean => deadline.aborted;
    let failure: unknown = NO_ANSWER;
    for (;;) {
      host.checkRunning();
      if (isOver()) throw noLeader(what, failure);
      const pause = host.askAgain.fromNow();
      try {
        this.#unsent ??= detached(() => this.#ask());
        return await unlessAborted(this.#unsent, deadline, () => noLeader(what, failure));
      } catch (error) {
        if (!isOver()) failure = error;
      }
      await pause(deadline, RETRY_MS);
    }
  }

  async #ask(): Promise<number> {
    const host = this.#host;
    // This `await` yields even if there is no earlier request, so that reads of the same tick join.
    await (this.#lastEnded && sleep(host.runtime, GATHER_MS_MAX, this.#lastEnded));
    this.#unsent = undefined;
    const ended = (this.#lastEnded = new Cancellation());
    try {
      return await askLeader(host, 'read', {});
    } finally {
      ended.abort();
    }
  }
}
