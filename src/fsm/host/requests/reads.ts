// Linearizable reads that wait together share one request for the leader's index. A read joins only a request that has
// not been sent: the answer to an earlier one could lack a command that was acknowledged before the read began.

import { Cancellation, detached, onAbort, type Abort } from '../../../core/facade.js';
import { Deadline, sleep, type Runtime } from '../runtime.js';
import type { NodeMachines } from '../state/node-machines.js';
import type { NodeState } from '../state/node-state.js';
import { noLeader } from './proposals.js';
import { NO_ANSWER, RETRY_MS, type LeaderClient, type LogPosition } from './requests.js';

export interface ReadsParts {
  readonly client: LeaderClient;
  readonly machines: NodeMachines;
  readonly state: NodeState;
  readonly runtime: Runtime;
}

/** How long new reads queue behind an unanswered request, in ms. The wait is limited because requests get lost. */
const GATHER_MS_MAX = 20;

/** How long a read waits for the lineage that the leader has named, before it asks again, in ms. */
const LINEAGE_MS = 200;

/** Reads that share their requests. Each keeps its own deadline. */
class Group {
  /** Aborts when the group has ended, or when all its reads have given up. */
  readonly finished = new Cancellation();
  /** Why the leader has not returned a read index yet; undefined once it has. */
  waitReason: unknown = NO_ANSWER;
  readonly #reads = new Set<{ resolve(): void; reject(error: unknown): void; stopListening(): void }>();

  join(deadline: Abort, what: string, { activation }: NodeState): Promise<void> {
    return new Promise((resolve, reject) => {
      const stopListening = onAbort(deadline, () => {
        this.#reads.delete(read);
        if (this.#reads.size === 0) this.finished.abort();
        reject(noLeader(what, activation.refusal ?? this.waitReason));
      });
      const read = { resolve, reject, stopListening };
      this.#reads.add(read);
    });
  }

  end(error?: unknown): void {
    for (const read of this.#reads) {
      read.stopListening();
      if (error === undefined) read.resolve();
      else read.reject(error);
    }
    this.#reads.clear();
    this.finished.abort();
  }
}

/** Brings a node up to date with its leader, for linearizable reads. */
export class Reads {
  readonly #parts: ReadsParts;
  #unsent: Group | undefined;
  #lastSent: Group | undefined;

  constructor(parts: ReadsParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when this node has applied all entries that were committed before the call.
   * @throws (rejects) `LogRefused`, `StoreClosed`
   */
  catchUp(deadline: Abort, what = 'the read has failed'): Promise<void> {
    if (deadline.aborted) return Promise.reject(noLeader(what, undefined));
    if (this.#unsent === undefined || this.#unsent.finished.aborted) {
      const group = new Group();
      this.#unsent = group;
      void detached(() => this.#serve(group));
    }
    return this.#unsent.join(deadline, what, this.#parts.state);
  }

  async #serve(group: Group): Promise<void> {
    // This `await` yields even if there is no earlier request, so that reads of the same tick join the group.
    await (this.#lastSent && sleep(this.#parts.runtime, GATHER_MS_MAX, this.#lastSent.finished));
    if (this.#unsent === group) this.#unsent = undefined;
    this.#lastSent = group;
    try {
      while (!group.finished.aborted) {
        const position = await this.#askLeader(group);
        if (position !== undefined && (await this.#reach(position, group.finished))) group.end();
      }
    } catch (error) {
      group.end(error);
    }
  }

  async #askLeader(group: Group): Promise<LogPosition | undefined> {
    const { client, state } = this.#parts;
    const pause = state.askAgain.fromNow();
    const outcome = await client.attempt({ kind: 'read' }, group.finished);
    if (outcome?.status === 'fulfilled') {
      group.waitReason = undefined;
      return outcome.value;
    }
    if (outcome !== undefined) {
      group.waitReason = outcome.reason;
      await pause(group.finished, RETRY_MS);
    }
    return undefined;
  }

  /** Resolves with false if the signal aborts first, or if this node has another lineage. */
  async #reach({ lineage, index }: LogPosition, signal: Abort): Promise<boolean> {
    const { state, machines, runtime } = this.#parts;
    const isSameLog = (): boolean => machines.current.fsm.store.lineage === lineage;
    const isApplied = (): boolean => machines.current.fsm.appliedIndex >= index;
    // Wait briefly for the lineages to match: after a restore, either node may get the new state first.
    using lineageDeadline = new Deadline(runtime, { timeoutMs: LINEAGE_MS });
    await state.until(isSameLog, lineageDeadline);
    await state.until(() => !isSameLog() || isApplied(), signal);
    if (state.isReplacing || !isSameLog() || !isApplied()) return false;
    const wasStarting = !state.freshness.hasStarted;
    state.freshness.confirm();
    if (wasStarting) state.changed.notify();
    return true;
  }
}
